package world_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

func TestNodesBarredFromSpare(t *testing.T) {
	shutDown := world.Node{HostDownSince: time.Unix(1, 0)}
	for name, tt := range map[string]struct {
		owner, other world.Node
		state        api.TaskState // of the sibling on the other node
		health       runtime.Health
		want         bool
	}{
		"running sibling":   {owner: shutDown, state: api.Running, want: true},
		"starting sibling":  {owner: shutDown, state: api.Accepted, want: true},
		"unhealthy sibling": {owner: shutDown, state: api.Running, health: runtime.Unhealthy},
		"stopping sibling":  {owner: shutDown, state: api.Stopping},
		"failed sibling":    {owner: shutDown, state: api.Failed},
		"no task network":   {owner: shutDown, other: world.Node{Fault: world.NetworkUnproven}, state: api.Failed, want: true},
		"silent owner":      {owner: world.Node{SilentSince: time.Unix(1, 0)}, state: api.Running},
	} {
		job := &record.Job{Spec: api.Job{Name: "web", Type: api.ServiceJob, Driver: "docker", Replicas: 2}}
		tasks := []*record.Assignment{
			{Stamp: gossip.Stamp{Mid: "owner"}, State: api.Running},
			{Stamp: gossip.Stamp{Mid: "other"}, State: tt.state, Health: tt.health},
		}
		w := &world.World{Nodes: map[api.NodeID]*world.Node{"owner": &tt.owner, "other": &tt.other}}
		w.AssignmentOf = func(key record.SlotKey) *record.Assignment { return tasks[key.Slot] }

		if got := w.NodesBarredFromSpare(job, job.Slot(0))["other"]; got != tt.want {
			t.Errorf("%s: got barred %t, want %t", name, got, tt.want)
		}
	}
}

func TestPredatesReboot(t *testing.T) {
	const stoppedAt, returnedAt = 10, 40
	for name, tt := range map[string]struct {
		hostStops      bool
		changedAt, now int64
		want           bool
	}{
		"no report yet":            {true, stoppedAt - 1, returnedAt + 1, true},
		"a report ahead of gossip": {true, returnedAt - 1, returnedAt + 1, false},
		"the task has survived":    {true, stoppedAt - 1, returnedAt + 15, false},
		"only the agent restarted": {false, stoppedAt - 1, returnedAt + 1, false},
	} {
		contact := world.Contact{HostStops: tt.hostStops, RestartAnnouncedAt: time.Unix(stoppedAt, 0)}
		contact.ActingSince = time.Unix(returnedAt, 0)
		w := &world.World{Now: time.Unix(tt.now, 0), Nodes: map[api.NodeID]*world.Node{"owner": {Contact: contact}}}
		w.SlotChangedAt = func(record.SlotKey) time.Time { return time.Unix(tt.changedAt, 0) }

		if got := w.PredatesReboot(&record.Assignment{Stamp: gossip.Stamp{Mid: "owner"}}); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
