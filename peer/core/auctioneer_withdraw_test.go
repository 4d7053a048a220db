package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// An auction began with attempt 1 of a task, got no response for attempt 2, and is about to award attempt 3 to the node "next".
func TestAwardOmitsPlacedSlots(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct {
		epoch         uint64
		owner         string
		state         api.TaskState
		wantWithdrawn bool
	}{
		"the attempt to replace runs":   {1, "slow", api.Running, false},
		"the winner has accepted":       {2, "slow", api.Accepted, true},
		"the winner runs the task":      {2, "slow", api.Running, true},
		"the winner's task has failed":  {2, "slow", api.Failed, false},
		"the winner has died":           {2, "dead", api.Running, false},
		"another auction has placed it": {3, "slow", api.Running, true},
		"the award is a repeat":         {3, "next", api.Running, false},
	} {
		t.Run(name, func(t *testing.T) {
			c, table, job := nodetest.NewCore(t, now, &[]members.Member{
				{ID: "slow", Status: members.Alive}, {ID: "next", Status: members.Alive}, {ID: "dead", Status: members.Failed, Since: now},
			})
			attempt := func(epoch uint64, owner string, state api.TaskState) gossip.Record {
				return gossip.Record{
					Key:   record.SlotKey{Job: "web", Incarnation: int64(job.Stamp.Major)}.TableKey(),
					Stamp: gossip.Stamp{Major: epoch, Mid: owner, Minor: 1, Writer: owner + ".1"},
					Value: fmt.Appendf(nil, `{"state":%q,"template_hash":"x"}`, state),
				}
			}
			c.Table.Apply(now, table.Load(now, attempt(tt.epoch, tt.owner, tt.state)).Changed, nil)

			slot := bidding.AwardSlot{Epoch: 3, Record: record.Marshal(attempt(1, "slow", api.Running))}
			award := bidding.Award{Job: record.Marshal(job), Slots: []bidding.AwardSlot{slot}}
			if _, refusal := c.Auctioneer.AwardToSend("next", award); (refusal != nil) != tt.wantWithdrawn {
				t.Errorf("got the refusal %v, want one: %t", refusal, tt.wantWithdrawn)
			}

			// Another slot of the same award is sent in any case, and both get an outcome.
			award.Slots = append(award.Slots, bidding.AwardSlot{Slot: 1, Epoch: 1})
			sent, refusal := c.Auctioneer.AwardToSend("next", award)
			if refusal != nil || (sent.Slots[0].Slot == 1) != tt.wantWithdrawn {
				t.Errorf("got the slots %+v and the refusal %v; want slot 0 withdrawn: %t", sent.Slots, refusal, tt.wantWithdrawn)
			}
			if got := c.Auctioneer.Outcomes("next", sent, bidding.Answer{}, now); len(got) != 2 {
				t.Errorf("got the outcomes %+v, want two", got)
			}
		})
	}
}
