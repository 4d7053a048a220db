package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// healing is a node whose task app.0@2 has been replaced on the other side of a partition. Tests change it before the two meet.
type healing struct {
	*nodetest.Node
	spec        api.Job
	held        action.Container
	mine, other record.Assignment
	before      func() // is called when the node has its own record
}

func newHealing(t *testing.T) *healing {
	here, there := nodetest.ID("n1"), nodetest.ID("n2")
	h := &healing{Node: &nodetest.Node{T: t, Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}, spec: api.NewJob(), before: func() {}}
	var all []members.Member
	h.Core, h.Replica, _ = nodetest.NewCoreOf(t, here, h.Now, &all)
	tags := h.Publisher.Tags()
	tags["synced"] = "yes"
	all = []members.Member{{ID: string(here), Boot: "b1", Status: members.Alive, Tags: tags}, {ID: string(there), Boot: "b2", Status: members.Alive, Tags: tags}}
	h.spec.Name, h.spec.Driver = "app", "fake"
	h.held = action.Container{Driver: "fake", ID: "c2", State: runtime.Running, PID: 5, StartedAt: h.Now}
	h.mine = record.Assignment{State: api.Running, ContainerID: "c2", PID: 5, StartedAt: h.Now, OwnedSinceEpoch: 2, Stamp: gossip.Stamp{Major: 2, Mid: string(here), Minor: 3, Writer: "w"}}
	h.other = record.Assignment{State: api.Running, ContainerID: "c3", OwnedSinceEpoch: 3, Stamp: gossip.Stamp{Major: 3, Mid: string(there), Minor: 3, Writer: "w"}}
	return h
}

// heal lets the node hear of the replacement, and reports whether it takes the slot again.
func (h *healing) heal() bool {
	h.T.Helper()
	h.prepare()
	return h.displace()
}

// prepare gives the node the job, its container and its own record.
func (h *healing) prepare() {
	h.T.Helper()
	nodetest.Put(h.T, h.Core, h.Replica, change.Replace(h.spec, api.WriteOptions{}), h.Now)
	j := h.Table.Job("app")
	for _, a := range []*record.Assignment{&h.mine, &h.other} {
		a.Key = j.Slot(0)
		if a.Hash == "" {
			a.Hash = j.Hash
		}
	}
	h.held.Labels = runtime.Labels{Job: "app", Incarnation: j.Incarnation(), Epoch: 2, Node: h.mine.Owner(), Boot: "b1", TemplateHash: h.mine.Hash}
	h.Machine.SetContainers([]action.Container{h.held}, nil, h.Now)
	nodetest.Learn(h.T, h.Core, h.Replica, &h.mine, h.Now)
	h.before()
}

// hearOther tells the node of h.other, and returns the actions of its next ticks.
func (h *healing) hearOther() []action.Action {
	h.T.Helper()
	nodetest.Learn(h.T, h.Core, h.Replica, &h.other, h.Now)
	var actions []action.Action
	for range 2 {
		h.Now = h.Now.Add(2 * time.Second)
		actions = append(actions, nodetest.Tick(h.Core, h.Now)...)
		h.Table.Apply(h.Now, h.Replica.Load(h.Now, h.Table.Outbox()...).Changed, nil)
	}
	return actions
}

// displace tells the node of h.other, and reports whether it takes the slot again. Then it must leave its task alone.
func (h *healing) displace() bool {
	h.T.Helper()
	actions := h.hearOther()
	a := h.Table.Slot(h.mine.Key)
	if a.Owner() != h.mine.Owner() {
		return false
	}
	if a.Epoch() != h.other.Epoch()+1 || a.State != api.Running || a.ContainerID != "c2" || a.OwnedSinceEpoch != h.mine.OwnedSinceEpoch {
		h.T.Errorf("the new record is %+v, want the next epoch, with the container and OwnedSinceEpoch as before", a)
	}
	for _, act := range actions {
		switch act.(type) {
		case action.Start, action.Stop:
			h.T.Errorf("the node takes the slot again, and does this: %v", act)
		}
	}
	return true
}

func TestOlderAttemptStays(t *testing.T) {
	amend := func(h *healing, change core.Amendment) {
		h.before = func() {
			m, _, err := h.Membership.Amend(change, h.Now)
			if err != nil {
				h.T.Fatal(err)
			}
			nodetest.Learn(h.T, h.Core, h.Replica, m, h.Now)
		}
	}
	for _, tt := range []struct {
		name   string
		change func(*healing)
		want   bool
	}{
		{"a service", func(*healing) {}, true},
		{"the replacement does not run yet", func(h *healing) { h.other.State = api.Starting }, true},
		{"the replacement has failed", func(h *healing) { h.other.State = api.Failed }, true},
		{"a user has rebalanced it", func(h *healing) { h.other.AuctionKind = reason.KindRebalanced }, false},
		{"a batch task", func(h *healing) { h.spec.Type, h.spec.Restart.Policy = api.BatchJob, "on-failure" }, true},
		{"a job that stops first", func(h *healing) { h.spec.Update.Order = api.StopFirst }, true},
		{"the replacement is in the form before", func(h *healing) {
			nodetest.Create(h.T, h.Core, h.Replica, h.spec, h.Now)
			h.other.Hash, h.spec.Command = h.Table.Job("app").Hash, []string{"new"}
		}, true},
		{"the successor of a spare", func(h *healing) {
			h.other.AuctionKind = reason.KindOwnerFailed("n3")
			h.other.OldInstance = &record.OldInstance{Epoch: 2, Node: h.mine.Owner(), ContainerID: "c2"}
		}, true},
		{"the node wins the slot back before it decides", func(h *healing) {
			h.before = func() {
				nodetest.Learn(h.T, h.Core, h.Replica, &h.other, h.Now)
				h.other = record.Assignment{Key: h.mine.Key, Hash: h.mine.Hash, State: api.Accepted, Stamp: h.mine.Stamp}
				h.other.Stamp.Major = 4
			}
		}, true},
		{"a cordoned node", func(h *healing) { amend(h, core.Cordon()) }, true},
		{"a directory on the network", func(h *healing) {
			h.spec.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}}
			h.before = func() {
				r, _ := h.Keep(h.mine.Key, 2, nil, []string{"/srv"}, h.Now)
				h.MustTake(&r)
			}
		}, true},

		{"the other attempt is older", func(h *healing) { h.other.OwnedSinceEpoch = 1 }, false},
		{"both are as old", func(h *healing) { h.other.OwnedSinceEpoch = 2 }, false},
		{"a planned move", func(h *healing) {
			h.other.OldInstance = &record.OldInstance{Epoch: 2, Node: h.mine.Owner(), ContainerID: "c2"}
		}, false},
		{"a node that drains", func(h *healing) { amend(h, core.Drain(api.Draining{})) }, false},
		{"a constraint that the node does not meet", func(h *healing) { h.spec.Constraints = []string{"node.labels.zone==eu"} }, false},
		{"an earlier form", func(h *healing) { h.mine.Hash = "earlier" }, false},
		{"an update that the node has yet to hear of", func(h *healing) { h.other.Hash = "later" }, false},
		{"a stopped job", func(h *healing) {
			h.before = func() { nodetest.Put(h.T, h.Core, h.Replica, change.Stop("app", api.WriteOptions{}), h.Now) }
		}, false},
		{"not healthy yet", func(h *healing) { h.mine.Health = runtime.HealthStarting }, false},
		{"not healthy any more", func(h *healing) { h.mine.Health, h.held.Health = runtime.Healthy, runtime.Unhealthy }, false},
		{"paused", func(h *healing) { h.held.Reason = runtime.Paused }, false},
		{"ended", func(h *healing) { h.held.State = runtime.Exited }, false},
		{"a complete run", func(h *healing) {
			h.spec.Type, h.spec.Restart.Policy = api.BatchJob, "on-failure"
			h.other.State, h.other.RanEpoch, h.other.Stamp.Major = api.Complete, 3, bidding.MaxEpoch
		}, false},
		{"a service that has ended by itself", func(h *healing) { h.other.State, h.other.NoRestart = api.Stopped, true }, false},
		{"a replacement that has used up its attempts", func(h *healing) {
			h.spec.Type = api.BatchJob
			h.spec.MaxAttempts = 1
			h.other.State, h.other.NoRestart = api.Failed, true
			h.other.UsedAttempts.Count = 1
			h.other.SetReason(reason.New(reason.OutOfAttempts, 1, "exited with code 1"))
		}, true},
		{"a frozen job", func(h *healing) { h.spec.OnPartition = "freeze" }, false},
		{"a directory, before the record of the move", func(h *healing) {
			h.spec.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}}
			h.before = func() {
				r, _ := h.Keep(h.mine.Key, 2, []string{"/srv"}, nil, h.Now)
				h.MustTake(&r)
			}
		}, false},
		{"a volume, before the record of the failover", func(h *healing) {
			h.spec.Volumes = []api.Volume{{Type: "volume", Source: "pg", Target: "/data"}}
		}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHealing(t)
			tt.change(h)
			if got := h.heal(); got != tt.want {
				t.Errorf("the node takes the slot again: got %v, want %v", got, tt.want)
			}
		})
	}
}

// A node whose task is replaced again and again, although it sees no partition, gives up.
func TestRetakesEnd(t *testing.T) {
	for pause, want := range map[time.Duration]int{10 * time.Second: 3, 2 * time.Minute: 10} {
		h, got := newHealing(t), 0
		for again := h.heal(); again && got < 10; again = h.displace() {
			got++
			h.Now, h.other.Stamp.Major = h.Now.Add(pause), h.other.Epoch()+2
		}
		if got != want {
			t.Errorf("replaced every %v, the node takes the slot again %d times, want %d", pause, got, want)
		}
	}
}
