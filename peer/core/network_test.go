package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Two tasks in one network cannot listen on the same port. So the earlier copy of a task that uses the network of another
// one, or of the machine, ends first.
func TestGuestMakesRoom(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for network, want := range map[string]bool{"": false, "job:vpn": true, "host": true} {
		c, table, _ := aCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"}})
		runs := func(j *record.Job, hash string) {
			a := record.Assignment{State: api.Running, Hash: hash, ContainerID: j.Spec.Name,
				StartedAt: now, Key: j.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: "a", Writer: "a.b1"}}
			learn(t, c, table, &a, now)
		}
		vpn, app := api.NewJob(), api.NewJob()
		vpn.Name, vpn.Driver = "vpn", "fake"
		app.Name, app.Driver, app.NetworkMode = "app", "fake", network
		if network == "host" {
			app.NetworkMode, app.HostNamespaces = "", []string{"network"}
		}
		create(t, c, table, vpn, now)
		r := create(t, c, table, app, now)
		runs(c.Job("vpn"), c.Job("vpn").Hash)
		runs(c.Job("app"), "old")
		c.SetContainers([]action.Container{{Driver: "fake", Container: runtime.Container{
			ID: "app", State: runtime.Running, StartedAt: now,
			Labels: runtime.Labels{Job: "app", Incarnation: c.Job("app").Incarnation(),
				Epoch: 1, Node: "a", Boot: "b1", TemplateHash: "old"},
		}}}, nil, now)
		accepted, refusals := c.Accept("b",
			bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 2}}}, r, nil, now)
		if len(accepted) != 1 {
			t.Fatalf("with the network %q, the node refuses the slot: %+v", network, refusals[0])
		}
		if got := c.Slot(c.Job("app").Slot(0)).StopFirst; got != want {
			t.Errorf("with the network %q, the earlier copy stops first: %t, want %t", network, got, want)
		}
	}
}
