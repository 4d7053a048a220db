package bidding

import (
	"errors"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Limits on the parts of a message. They bound how much a faulty peer can make this node store.
const (
	maxID    = 256
	maxTerms = 64
	maxNames = 1024
)

// ErrMalformed is wrapped by the errors about messages that break the protocol.
var ErrMalformed = errors.New("malformed message")

// Message is one of the four messages of an auction.
type Message interface {
	Call | Bid | Award | Answer
	// Check fails for a message that cannot be right, whatever the state of either side.
	Check() error
	version() int // of the protocol
}

// Check validates a message, and wraps any error in [ErrMalformed]. Messages of unsupported protocol versions pass unchecked, so that
// they can be answered with a refusal that names the versions.
func Check[M Message](m M) error {
	if CheckWire(m.version()) != nil {
		return nil
	}
	if err := m.Check(); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}

func (c Call) version() int   { return c.Wire }
func (b Bid) version() int    { return b.Wire }
func (a Award) version() int  { return a.Wire }
func (a Answer) version() int { return a.Wire }

// Check implements [Message].
func (c Call) Check() error {
	r := c.Job.Resources
	switch {
	case c.Auction == "" || len(c.Auction) > maxID:
		return fmt.Errorf("auction id of %d bytes (1 to %d are allowed)", len(c.Auction), maxID)
	case !api.ValidJobName(c.Job.Name):
		return fmt.Errorf("invalid job name %.80q", c.Job.Name)
	case r.CPUs < 0 || r.Memory < 0 || r.CPUs > 1e9 || r.Memory > 1<<50, c.Size < 0 || c.Size > 1<<50:
		return errors.New("resources out of range")
	case len(c.Job.Ports) > api.MaxPorts:
		return fmt.Errorf("%d ports (at most %d)", len(c.Job.Ports), api.MaxPorts)
	case len(c.Slots) == 0:
		return errors.New("no slots in the call for bids")
	}

	last := -1
	for _, slot := range c.Slots {
		if slot <= last || !api.ValidIndex(slot) {
			return fmt.Errorf("slot %d out of order or range", slot)
		}
		last = slot
	}
	return nil
}

// Check implements [Message].
func (b Bid) Check() error {
	last := 1.0
	for _, s := range b.Scores {
		if !(s >= 0 && s <= last) {
			return fmt.Errorf("invalid score %v: scores must be between 0 and 1 and must not increase", s)
		}
		last = s
	}

	seen := make(map[int]bool, len(b.StopFirst))
	for _, slot := range b.StopFirst {
		if !api.ValidIndex(slot) || seen[slot] {
			return fmt.Errorf("slot %d out of range or duplicated", slot)
		}
		seen[slot] = true
	}

	switch {
	case len(b.StopFirst) > len(b.Scores):
		return fmt.Errorf("%d scores for %d slots", len(b.Scores), len(b.StopFirst))
	case len(b.Preemptions) > maxPreemptions:
		return fmt.Errorf("%d offers to preempt (at most %d)", len(b.Preemptions), maxPreemptions)
	case slices.ContainsFunc(b.Preemptions, Preemption.isOutOfRange):
		return errors.New("an offer to preempt is out of range")
	case len(b.Terms) > maxTerms:
		return fmt.Errorf("%d terms (at most %d)", len(b.Terms), maxTerms)
	}
	return nil
}

func (p Preemption) isOutOfRange() bool {
	return p.Score < 0 || p.Score > 1 || len(p.Names) > maxNames || len(p.Terms) > maxTerms
}

// Check implements [Message].
func (a Award) Check() error {
	switch {
	case a.Auction == "" || len(a.Auction) > maxID:
		return fmt.Errorf("auction id of %d bytes (1 to %d are allowed)", len(a.Auction), maxID)
	case a.Boot == "" || len(a.Boot) > maxID:
		return fmt.Errorf("boot id of %d bytes (1 to %d are allowed)", len(a.Boot), maxID)
	case a.Seq == 0:
		return errors.New("award without a sequence number")
	case len(a.Job) == 0:
		return errors.New("award without the job's record")
	case len(a.Slots) == 0 || len(a.Slots) > MaxAwardSlots:
		return fmt.Errorf("%d slots (1 to %d are allowed)", len(a.Slots), MaxAwardSlots)
	}

	seen := make(map[int]bool, len(a.Slots))
	for _, s := range a.Slots {
		switch {
		case !api.ValidIndex(s.Slot) || seen[s.Slot]:
			return fmt.Errorf("slot %d out of range or duplicated", s.Slot)
		case s.Epoch == 0 || s.Epoch >= MaxEpoch:
			return fmt.Errorf("epoch %d (1 to %d are allowed)", s.Epoch, uint64(MaxEpoch-1))
		case s.Failures < 0:
			return fmt.Errorf("invalid failure count %d", s.Failures)
		}
		seen[s.Slot] = true
	}
	return nil
}

// Check implements [Message].
func (a Answer) Check() error {
	if len(a.Slots) > MaxAwardSlots {
		return fmt.Errorf("%d slots (at most %d)", len(a.Slots), MaxAwardSlots)
	}
	for _, s := range a.Slots {
		if !api.ValidIndex(s.Slot) {
			return fmt.Errorf("slot %d out of range", s.Slot)
		}
	}
	return nil
}

// Matches checks that the response lists the same slots as the award in the same order, and that this node can read its protocol
// version.
func (a Answer) Matches(aw Award) error {
	if len(a.Slots) != len(aw.Slots) {
		return fmt.Errorf("the response has %d slots, expected %d", len(a.Slots), len(aw.Slots))
	}
	for i, s := range a.Slots {
		if s.Slot != aw.Slots[i].Slot {
			return fmt.Errorf("the response has slot %d, expected slot %d", s.Slot, aw.Slots[i].Slot)
		}
	}
	if CheckWire(a.Wire) != nil && !refusesWire(a) {
		return fmt.Errorf("the response has unsupported protocol version %d", a.Wire)
	}
	return nil
}

// refusesWire reports whether the response refuses every slot because of the award's protocol version. This kind of refusal is readable
// in all versions.
func refusesWire(answer Answer) bool {
	for _, s := range answer.Slots {
		if s.Refusal == nil || s.Refusal.Code != CodeWire || s.Record != nil {
			return false
		}
	}
	return true
}
