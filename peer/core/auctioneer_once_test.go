package core_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// onceCore returns a node with the job import, whose only task runs at most once, and the award of
// that task to node to. The node has written its note of the award, but not sent it.
func onceCore(t *testing.T, now time.Time, room api.Resources, to api.NodeID) (c *core.Core, job gossip.Record, aw bidding.Award) {
	t.Helper()
	c, table, _ := nodetest.NewCore(t, now, new([]members.Member))
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Type, spec.Restart.Policy, spec.Resources = "import", "fake", api.BatchJob, "no", room
	job = nodetest.Create(t, c, table, spec, now)
	value, err := json.Marshal(job)
	if err != nil {
		t.Fatal(err)
	}
	aw = bidding.Award{Wire: wire.MaxVersion, Boot: "b1", Seq: 1, Job: value, Slots: []bidding.AwardSlot{{Epoch: 1}}}
	aw, keys, refusal := c.Auctioneer.NoteAward(to, aw, now)
	if len(keys) != 1 || refusal != nil {
		t.Fatalf("the award is noted under keys %q, refusal %+v, want one key", keys, refusal)
	}
	return c, job, aw
}

// A node that is awarded a task which runs at most once records whether it accepts. Only if it
// declines may the task be awarded again.
func TestAwardAtMostOnceIsFinal(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	small, huge := api.Resources{CPUs: 100, Memory: 1 << 20}, api.Resources{CPUs: 64_000, Memory: 1 << 20}
	for _, test := range []struct {
		name  string
		room  api.Resources
		to    api.NodeID
		state api.TaskState
		code  string // of the refusal, or ""
		again string // the same for the next award
	}{
		{"accepted", small, "a", api.Accepted, "", bidding.CodeMayHaveRun},
		{"no room", huge, "a", api.Stopped, bidding.CodeNoRoom, bidding.CodeNoRoom},
		{"awarded to another node", small, "b", "awarded", bidding.CodeStaleEpoch, bidding.CodeMayHaveRun},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, job, aw := onceCore(t, now, test.room, test.to)
			code := func() string {
				_, refusals := c.Bidder.Accept("a", aw, job, nil, now)
				if refusals[0] == nil {
					return ""
				}
				return refusals[0].Code
			}
			if got := code(); got != test.code {
				t.Errorf("the award is refused with code %q, want %q", got, test.code)
			}
			k := record.SlotKey{Job: "import", Incarnation: int64(job.Stamp.Major)}
			if a := c.Table.Slot(k); a.State != test.state || a.Declined != (test.state == api.Stopped) {
				t.Errorf("the slot is %s, declined: %v; want %s", a.State, a.Declined, test.state)
			}
			aw.Seq, aw.Slots = 2, []bidding.AwardSlot{{Epoch: 2}}
			if got := code(); got != test.again {
				t.Errorf("the next award is refused with code %q, want %q", got, test.again)
			}
		})
	}
}

// The first release did not run tasks at most once. After an upgrade, a node takes over the batch
// jobs that forbid restarts, and a task that has failed before is not run again.
func TestJobOfTheFirstReleaseIsTakenOver(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, _ := nodetest.NewCore(t, now, new([]members.Member))
	life := uint64(now.UnixMilli())
	old := []gossip.Record{
		{Key: "j/import", Stamp: gossip.Stamp{Major: life, Minor: 1, Writer: "b.1"}, Value: []byte(
			`{"spec":{"name":"import","type":"batch","driver":"fake","command":["false"],"replicas":1,"restart":{"policy":"no","attempts":0}},"updated_at":"2026-01-01T00:00:00Z"}`)},
		{Key: fmt.Sprintf("a/import/%d/0", life), Stamp: gossip.Stamp{Major: 6, Mid: "b", Minor: 3, Writer: "b.1"}, Value: []byte(
			`{"state":"failed","template_hash":"x","failures":6,"exit_code":3}`)},
	}
	c.Table.Apply(now, table.Load(now, old...).Changed, nil)
	now = now.Add(time.Hour)
	i := slices.IndexFunc(nodetest.Tick(c, now), func(a action.Action) bool { return a.String() == "take over import" })
	if i < 0 {
		t.Fatal("the node does not take the job over")
	}
	r, err := nodetest.NextRecord(c, change.Of(action.BecomeAwarder{Job: "import", Incarnation: int64(life)}), now)
	if err != nil || r == nil {
		t.Fatalf("take the job over: %v, %v", r, err)
	}
	c.Table.Apply(now, table.Load(now, *r).Changed, nil)
	if got := nodetest.FormatOf(t, *r); got != api.FormatSix || int64(r.Stamp.Major) != int64(life) {
		t.Errorf("the job has format %d and life %d, want 6 and %d", got, r.Stamp.Major, life)
	}
	for _, a := range nodetest.Tick(c, now.Add(time.Hour)) {
		if auction, ok := a.(action.Auction); ok && auction.Job == "import" {
			t.Errorf("the task is run again: %s", a)
		}
	}
}
