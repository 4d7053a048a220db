package rebalance_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestPlanFollowsUse(t *testing.T) {
	for name, tt := range map[string]struct {
		other api.Bytes // on n1
		want  []string
	}{
		"the large task leaves":    {0, []string{"web.0 n0>n1"}},
		"no move overfills a node": {4 << 30, nil},
	} {
		c := newCluster(t, 2)
		c.Nodes["n0"].Record.OtherMemory = 2 << 30
		c.Nodes["n1"].Record.OtherMemory = tt.other
		web := c.run("web", nil, 0, 0, 1)
		c.AssignmentOf(web.Slot(0)).WorkingSet = 3 << 30
		if got, _ := c.plan(1); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
