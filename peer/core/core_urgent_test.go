package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A new job presses exactly the node that has to hold its auction.
func TestPressesForNewJobs(t *testing.T) {
	f := nodetest.NewFleet(t, 5, 0, 0)
	for range 5 { // until the node does not count as new
		look(f)
	}
	pressed := 0
	for i := range 30 {
		spec := api.NewJob()
		spec.Name, spec.Driver = fmt.Sprint("new-", i), "fake"
		got := f.IsUrgent(nodetest.Create(t, f.Core, f.Replica, spec, f.Now))
		want := slices.ContainsFunc(nodetest.Tick(f.Core, f.Now), func(a action.Action) bool {
			auction, ok := a.(action.Auction)
			return ok && auction.Job == spec.Name
		})
		if got != want {
			t.Errorf("%s presses: got %t, want %t", spec.Name, got, want)
		}
		if got {
			pressed++
		}
	}
	if pressed == 0 || pressed == 30 {
		t.Errorf("%d of 30 jobs press one node of five", pressed)
	}
}

func TestPressesForTasks(t *testing.T) {
	for _, tt := range []struct {
		name  string
		owner int // 0 is the node itself
		epoch uint64
		state api.TaskState
		had   bool // the node has a container of the job
		want  bool
	}{
		{"a first task runs elsewhere", 1, 1, api.Running, true, false},
		{"it has failed", 1, 1, api.Failed, true, true},
		{"a later one runs, so an old copy may have to stop", 1, 2, api.Running, true, true},
		{"a later one runs, and this node has no part in the job", 1, 2, api.Running, false, false},
		{"this node has it", 0, 1, api.Accepted, false, true},
	} {
		f := nodetest.NewFleet(t, 2, 1, 1)
		if tt.had {
			f.Machine.SetContainers([]action.Container{{Labels: runtime.Labels{Job: "job-0"}}}, nil, f.Now)
		}
		j, owner := f.Table.Job("job-0"), f.Nodes[tt.owner].ID
		a := record.Assignment{State: tt.state, Hash: j.Hash, Key: j.Slot(0),
			Stamp: gossip.Stamp{Major: tt.epoch, Mid: owner, Minor: 1, Writer: owner + ".b1"}}
		nodetest.Learn(t, f.Core, f.Replica, &a, f.Now)
		if got := f.IsUrgent(gossip.Record{Key: a.Key.TableKey()}); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}

// Only the news that a first attempt was accepted waits for the news that it runs.
func TestDelay(t *testing.T) {
	for _, tt := range []struct {
		epoch uint64
		state api.TaskState
		want  time.Duration
	}{{1, api.Accepted, 20 * time.Millisecond}, {2, api.Accepted, 0}, {1, api.Running, 0}, {1, api.Failed, 0}} {
		f := nodetest.NewFleet(t, 2, 1, 1)
		j, owner := f.Table.Job("job-0"), f.Nodes[0].ID
		a := record.Assignment{State: tt.state, Hash: j.Hash, Key: j.Slot(0),
			Stamp: gossip.Stamp{Major: tt.epoch, Mid: owner, Minor: 1, Writer: owner + ".b1"}}
		nodetest.Learn(t, f.Core, f.Replica, &a, f.Now)
		if got := f.SendDelay(gossip.Record{Key: a.Key.TableKey()}); got != tt.want {
			t.Errorf("attempt %d is %s: got %s, want %s", tt.epoch, tt.state, got, tt.want)
		}
	}
}
