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

// Check validates the call's ID, job and slots. It implements [Message].
func (c Call) Check() error {
	if !isValidID(c.Auction) {
		return fmt.Errorf("invalid auction ID: %d bytes long (must be 1 to %d)", len(c.Auction), maxID)
	}
	if !api.ValidJobName(c.Job.Name) {
		return fmt.Errorf("invalid job name %.80q", c.Job.Name)
	}
	if !c.hasValidResources() {
		return errors.New("resources out of range")
	}
	if len(c.Job.Ports) > api.MaxPorts {
		return fmt.Errorf("too many ports: %d (limit %d)", len(c.Job.Ports), api.MaxPorts)
	}
	if len(c.Slots) == 0 {
		return errors.New("the request for bids lists no tasks")
	}

	previous := -1
	for _, slot := range c.Slots {
		if slot <= previous || !api.ValidIndex(slot) {
			return fmt.Errorf("task index %d is out of order or out of range", slot)
		}
		previous = slot
	}
	return nil
}

// hasValidResources reports whether the task's reservation and expected size are within range.
func (c Call) hasValidResources() bool {
	const (
		maxCPUs   = 1e9
		maxMemory = 1 << 50
	)

	reserved := c.Job.Resources
	validCPUs := reserved.CPUs >= 0 && reserved.CPUs <= maxCPUs
	validMemory := reserved.Memory >= 0 && reserved.Memory <= maxMemory
	validSize := c.TaskSize >= 0 && c.TaskSize <= maxMemory
	return validCPUs && validMemory && validSize
}

func isValidID(id string) bool { return id != "" && len(id) <= maxID }

// Check validates the bid's scores, slots and preemption offers. It implements [Message].
func (b Bid) Check() error {
	if err := checkScores(b.Scores); err != nil {
		return err
	}

	seen := make(map[int]bool, len(b.StopFirst))
	for _, slot := range b.StopFirst {
		if !api.ValidIndex(slot) || seen[slot] {
			return fmt.Errorf("task index %d is out of range or duplicated", slot)
		}
		seen[slot] = true
	}
	if len(b.StopFirst) > len(b.Scores) {
		return fmt.Errorf("the bid has %d scores for %d tasks", len(b.Scores), len(b.StopFirst))
	}

	if len(b.Preemptions) > maxPreemptions {
		return fmt.Errorf("too many preemption offers: %d (limit %d)", len(b.Preemptions), maxPreemptions)
	}
	if slices.ContainsFunc(b.Preemptions, Preemption.isOutOfRange) {
		return errors.New("a preemption offer has a value that is out of range")
	}
	if len(b.Terms) > maxTerms {
		return fmt.Errorf("too many score terms: %d (limit %d)", len(b.Terms), maxTerms)
	}
	return nil
}

// checkScores returns an error unless the scores are between 0 and 1 and never increase.
func checkScores(scores []float64) error {
	limit := 1.0
	for _, value := range scores {
		inRange := value >= 0 && value <= limit // false for NaN
		if !inRange {
			return fmt.Errorf("invalid score %v: scores must be between 0 and 1 and must not increase", value)
		}
		limit = value
	}
	return nil
}

func (p Preemption) isOutOfRange() bool {
	if p.Score < 0 || p.Score > 1 {
		return true
	}
	return len(p.Names) > maxNames || len(p.Terms) > maxTerms
}

// Check validates the award's IDs, job record and slots. It implements [Message].
func (a Award) Check() error {
	if !isValidID(a.Auction) {
		return fmt.Errorf("invalid auction ID: %d bytes long (must be 1 to %d)", len(a.Auction), maxID)
	}
	if !isValidID(a.Boot) {
		return fmt.Errorf("invalid boot ID: %d bytes long (must be 1 to %d)", len(a.Boot), maxID)
	}
	if a.Seq == 0 {
		return errors.New("the task assignment has no sequence number")
	}
	if len(a.Job) == 0 {
		return errors.New("the task assignment does not include the job")
	}
	return checkAwardSlots(a.Slots)
}

// checkAwardSlots validates the number of slots in an award, and the index, epoch and failure count of each.
func checkAwardSlots(slots []AwardSlot) error {
	if len(slots) == 0 || len(slots) > MaxAwardSlots {
		return fmt.Errorf("invalid number of tasks: %d (must be 1 to %d)", len(slots), MaxAwardSlots)
	}

	seen := make(map[int]bool, len(slots))
	for _, slot := range slots {
		if !api.ValidIndex(slot.Slot) || seen[slot.Slot] {
			return fmt.Errorf("task index %d is out of range or duplicated", slot.Slot)
		}
		if slot.Epoch == 0 || slot.Epoch >= MaxEpoch {
			return fmt.Errorf("invalid attempt number %d (must be 1 to %d)", slot.Epoch, uint64(MaxEpoch-1))
		}
		if slot.Failures < 0 {
			return fmt.Errorf("invalid failure count %d", slot.Failures)
		}
		seen[slot.Slot] = true
	}
	return nil
}

// Check implements [Message].
func (a Answer) Check() error {
	if len(a.Slots) > MaxAwardSlots {
		return fmt.Errorf("too many tasks: %d (limit %d)", len(a.Slots), MaxAwardSlots)
	}
	for _, s := range a.Slots {
		if !api.ValidIndex(s.Slot) {
			return fmt.Errorf("task index %d is out of range", s.Slot)
		}
	}
	return nil
}

// CheckMatches returns an error if the response does not belong to the award: both must list the same slots in the same order.
// It also rejects a protocol version that this node cannot read.
func (a Answer) CheckMatches(award Award) error {
	if len(a.Slots) != len(award.Slots) {
		return fmt.Errorf("the response lists %d tasks, expected %d", len(a.Slots), len(award.Slots))
	}
	for i, answered := range a.Slots {
		if expected := award.Slots[i].Slot; answered.Slot != expected {
			return fmt.Errorf("the response has task index %d, expected %d", answered.Slot, expected)
		}
	}

	// A refusal of the award's protocol version is readable in all versions.
	readable := CheckWire(a.Wire) == nil || refusesWire(a)
	if !readable {
		return fmt.Errorf("the response has unsupported protocol version %d", a.Wire)
	}
	return nil
}

// refusesWire reports whether the response refuses every slot because of the award's protocol version, and has no slot records.
func refusesWire(answer Answer) bool {
	for _, slot := range answer.Slots {
		isVersionRefusal := slot.Refusal != nil && slot.Refusal.Code == CodeWire
		if !isVersionRefusal || slot.Record != nil {
			return false
		}
	}
	return true
}
