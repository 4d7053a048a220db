package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
)

// An agent that has restarted cannot know that no task has written to a volume, so the contents are set aside.
func TestVolumeOfAFailedStartIsDeletedOnlyByTheAgentThatMadeIt(t *testing.T) {
	started := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for after, setAside := range map[time.Duration]bool{time.Minute: false, -time.Minute: true} {
		var others []members.Member
		c, table, _ := coreOf(t, nodeID("n1"), started, &others)
		c.SetEngine("engineofn1")
		spec := api.NewJob()
		spec.Name, spec.Driver, spec.Volumes = "db", "fake", []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
		v := &vault{Core: c, table: table, job: create(t, c, table, spec.Spec(), started), now: started.Add(after)}
		v.slot = v.Job("db").Slot(0)
		v.award(1)
		v.make(t, 1)
		c.Report(action.Report{Key: v.slot, Epoch: 1, State: api.Failed}, started.Add(time.Hour))
		c.Apply(started, table.Load(started, c.Outbox()...).Changed, nil)
		if got := c.Volumes().OwnRecord("data"); got == nil || !got.Removed || got.Unfinished != setAside {
			t.Errorf("a volume made %s after the agent started has the record %+v, want it removed, and its contents set aside: %t", after, got, setAside)
		}
	}
}
