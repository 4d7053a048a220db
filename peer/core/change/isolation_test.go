package change_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// In each case, the cluster already has the project shop.
func TestLimitedClusterRefusesJobsThatNeedIsolation(t *testing.T) {
	type labels = map[string]string
	limited := record.Isolation{IsDefault: true}
	blog := labels{api.LabelProject: "blog"}
	internal := labels{api.LabelProject: "shop", api.LabelNetworks: "back", api.LabelInternalNetworks: "back"}

	for name, tt := range map[string]struct {
		setting record.Isolation
		labels  labels
		want    api.Code
	}{
		"the same project":       {limited, labels{api.LabelProject: "shop"}, ""},
		"no project":             {limited, nil, ""},
		"a second project":       {limited, blog, api.NeedsIsolation},
		"only internal networks": {limited, internal, api.NeedsIsolation},
		"an opened cluster":      {record.Isolation{}, blog, ""},
		"an isolated cluster":    {record.Isolation{Isolated: true, IsDefault: true}, blog, ""},
	} {
		node := nodetest.NewServiceNode(t, nodetest.Now)
		node.AddJob("shop-web", "shop", nil)
		tt.setting.Stamp = gossip.Stamp{Major: 1, Minor: 1, Writer: "w"}
		nodetest.Learn(t, node.Core, node.Replica, &tt.setting, node.Now)

		spec := api.NewJob()
		spec.Name, spec.Image, spec.Labels = "app", "app:1", tt.labels
		_, err := nodetest.NextRecord(node.Core, change.Create(spec, api.WriteOptions{}), node.Now)
		if api.CodeOf(err) != tt.want {
			t.Errorf("%s: got the error %v, want %q", name, err, tt.want)
		}
	}
}
