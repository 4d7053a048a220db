package status_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A task that runs well does not show any more why it was started again, or why the attempt before it ended.
func TestAnOldFailureIsNoReason(t *testing.T) {
	const why = "attempt @1 failed: exited with code 1"
	for name, test := range map[string]struct {
		state api.TaskState
		ran   time.Duration
		own   string // the reason that the record has
		want  string
	}{
		"it has just started":          {api.Running, api.DefaultMonitor - time.Second, "", why},
		"it runs well":                 {api.Running, api.DefaultMonitor, "", ""},
		"it was restarted a while ago": {api.Running, api.DefaultMonitor, "restarted in place: exited with code 1", ""},
		"it could not be restarted": {api.Running, api.DefaultMonitor,
			api.NotRestarted + "no such image", api.NotRestarted + "no such image"},
		"it starts":                  {api.Starting, 0, "", why},
		"it is paused":               {api.Running, api.DefaultMonitor, "paused", "paused"},
		"it stops, after a long run": {api.Stopping, api.DefaultMonitor, "the job was stopped", "the job was stopped"},
	} {
		now := time.Now()
		others := []members.Member{{ID: "b", Boot: "b2", Status: members.Alive, Since: now.Add(-time.Hour),
			Tags: map[string]string{"s": world.StateReady, "r": "2", "synced": "yes"}}}
		c, table, _ := nodetest.NewCore(t, now.Add(-time.Hour), &others)
		j := c.Table.Job("web")
		a := &record.Assignment{
			State: test.state, Hash: j.Hash, AuctionReason: why, Reason: test.own, AcceptedAt: now.Add(-time.Hour), Key: j.Slot(0),
			StartedAt: now.Add(-test.ran), Stamp: gossip.Stamp{Major: 2, Mid: "b", Minor: 1, Writer: "b.b2"},
		}
		nodetest.Learn(t, c, table, a, now)
		nodetest.Tick(c, now)
		if got := status.Task(c.World(now), j, j.Slot(0)); got.State != test.state || got.Reason != test.want {
			t.Errorf("%s: got %s, reason %q, want %s, %q", name, got.State, got.Reason, test.state, test.want)
		}
	}
}
