package volumes_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

func TestPickCopy(t *testing.T) {
	c := nodetest.NewPrimary(t, 2, nil)
	c.Pass(time.Minute)
	old, fresh := effect.CopyState{SnapshotTime: c.Now.Add(-time.Hour)}, effect.CopyState{SnapshotTime: c.Now}
	damaged := effect.CopyState{SnapshotTime: c.Now, Damaged: true}
	for _, tt := range []struct {
		name     string
		found    map[string]effect.CopyState
		to, want string // want is a node, or a part of the hint
	}{
		{"any node gets the newest", map[string]effect.CopyState{"n2": old, "n3": fresh}, "", "n3"},
		{"a node without a copy gets the newest", map[string]effect.CopyState{"n2": fresh, "n3": old}, "n4", "n2"},
		{"a node with a copy uses its own", map[string]effect.CopyState{"n2": old, "n3": fresh}, "n2", "n2"},
		{"a whole copy comes before a damaged one", map[string]effect.CopyState{"n2": damaged, "n3": old}, "n2", "n3"},
		{"a silent node may have a whole one", map[string]effect.CopyState{"n2": damaged}, "n2", "bring n3 back"},
		{"a damaged copy has to be named", map[string]effect.CopyState{"n2": damaged, "n3": {}},
			"n4", "to start with the remaining data, run: orch move db.0 n2"},
		{"a damaged copy that is named", map[string]effect.CopyState{"n2": damaged, "n3": damaged}, "n3", "n3"},
		{"none is whole", map[string]effect.CopyState{"n2": {}, "n3": {}}, "n2", "--without-data"},
	} {
		w, k, found := c.World(c.Now), c.Table.Job("db").Slot(0), map[api.NodeID]effect.CopyState{}
		for name, has := range tt.found {
			found[nodetest.ID(name)] = has
		}
		id, err := volumes.PickCopy(w, k, w.CopiesOf(k), found, nodetest.ID(tt.to))
		var refusal *api.Error
		if errors.As(err, &refusal) && len(tt.want) > 2 && strings.Contains(refusal.Hint, tt.want) {
			continue
		}
		if got := nodetest.Names[id]; err != nil || got != tt.want {
			t.Errorf("%s: got %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
}
