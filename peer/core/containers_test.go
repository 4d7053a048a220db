package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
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
			Started: started, Leftover: set, Cluster: nodetest.Cluster{Replica: table, Others: &others}, Log: testkit.Quiet()})
		c.Machine.SetContainers(nil, nil, started)
		nodetest.Tick(c, started)
		others = append(others, members.Member{ID: "dead", Status: members.Failed, Since: died})
		for after, want := range map[time.Duration]string{wait - time.Millisecond: "", wait: "its job is unknown"} {
			if got := c.WhyLeftover(left, died.Add(after)).String(); got != want {
				t.Errorf("with Leftover %s, %s after the death: WhyLeftover = %q, want %q", set, after, got, want)
			}
		}
	}
}

// A node finds the container behind each attempt that others connect to. After a failed update, that can be the
// copy that it ran all the time.
func TestContainerOfAnAttempt(t *testing.T) {
	s := nodetest.NewServiceNode(t, time.Now())
	j := s.Table.Job("web")
	s.Runs(j, "a", func(a *record.Assignment) { a.Stamp.Major, a.ContainerID = 3, "c1" })
	held := func(id string, epoch uint64, state runtime.State) action.Container {
		return action.Container{Driver: "fake", ID: id, State: state,
			Labels: runtime.Labels{Job: "web", Incarnation: j.Incarnation(), Epoch: epoch, Node: "a"}}
	}
	removed := held("of a removed job of that name", 1, runtime.Running)
	removed.Labels.Incarnation--
	s.Machine.SetContainers([]action.Container{removed, held("c0", 0, runtime.Exited),
		held("c1", 1, runtime.Running), held("c2", 2, runtime.Exited)}, nil, s.Now)
	for epoch, want := range []string{"", "c1", "", "c1"} {
		got := ""
		if h := s.Machine.RunningContainer(api.TaskID{Job: "web", Epoch: uint64(epoch)}); h != nil {
			got = h.ID
		}
		if got != want {
			t.Errorf("web.0@%d runs in the container %q, want %q", epoch, got, want)
		}
	}
}
