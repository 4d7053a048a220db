package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// stayPause is the longest pause between two tries to move a slot, unless there is more room.
const stayPause = time.Minute

// stays notes that no node takes a slot that should move, and puts off the next try. If a node
// will take it after it has fetched the image, or after the old copy has stopped, the slot does
// not stay.
func (c *Core) stays(k record.SlotKey, m *world.Memory, left bidding.UnplacedSlot, now time.Time) {
	m.MoveAt = now.Add(bidding.Backoff(3, c.cfg.Random()))
	a, j := c.index.Slot(k), c.index.Jobs[k.Job]
	if a == nil || j == nil {
		return
	}
	if left.Refused(bidding.CodeAfterStop) {
		m.Release = world.ReleaseRequest{Epoch: a.Epoch(), Until: m.MoveAt}
	}
	s := world.Stay{Epoch: a.Epoch(), Hash: j.Hash}
	if i := slices.IndexFunc(left.Refusals, func(r bidding.NodeRefusal) bool { return r.Refusal.Code == bidding.CodePreparing }); i >= 0 {
		r := left.Refusals[i]
		m.MoveAt = now.Add(max(time.Duration(r.Refusal.After), time.Second))
		s.Soon = c.view(now).NameOf(r.Node) + " " + r.Refusal.Reason
		m.Stay = s
	} else if a.State.Live() && !left.Refused(bidding.CodeAfterStop) {
		s.Why, s.Tries = left.Why, 1
		if m.Stay.Epoch == s.Epoch && m.Stay.Hash == s.Hash {
			s.Tries += m.Stay.Tries
		}
		m.Stay, m.MoveAt = s, now.Add(min(stayPause, bidding.Backoff(2+s.Tries, c.cfg.Random())))
	}
}
