package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// The containers of a dead node are left alone for a minute, or for as long as the configuration says.
func TestLeftoverWaits(t *testing.T) {
	started := time.UnixMilli(1763842000000)
	died := started.Add(time.Hour)
	left := runtime.Container{Labels: runtime.Labels{Job: "unknown", Incarnation: 7, Node: "dead"}}
	for set, wait := range map[time.Duration]time.Duration{0: time.Minute, 20 * time.Second: 20 * time.Second} {
		table, others := gossip.NewTable(record.Rules()),
			[]members.Member{{ID: "b", Status: members.Alive, Tags: map[string]string{"synced": "yes"}}}
		c := core.New(core.Config{Zones: time.LoadLocation, ID: "a", Boot: "b1", Name: "a", Fresh: true,
			Started: started, Leftover: set, Cluster: lone{table, &others}, Log: testkit.Quiet()})
		c.SetContainers(nil, nil, started)
		turn(c, started)
		others = append(others, members.Member{ID: "dead", Status: members.Failed, Since: died})
		for after, want := range map[time.Duration]string{wait - time.Millisecond: "", wait: "nobody knows its job"} {
			if got := c.WhyLeftover(left, died.Add(after)).String(); got != want {
				t.Errorf("with Leftover %s, %s after the death: WhyLeftover = %q, want %q", set, after, got, want)
			}
		}
	}
}
