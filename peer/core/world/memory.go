package world

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// SlotMemory is a node's local scheduling state for one slot. It is neither replicated nor stored, and is lost when the agent exits.
type SlotMemory struct {
	Vacancy      *Vacancy       // nil unless the slot is wanted and nobody serves it
	Turn         Turn           // zero unless the slot's task waits for a planned replacement
	Overlap      Overlap        // whether an update still tries to start the new task before it stops the old one
	MoveRetryAt  time.Time      // the slot is not moved before this time, since no node took it in the last auction
	SpareRetryAt time.Time      // when to try again to place a spare
	BlockedMove  BlockedMove    // why the slot has not moved
	Release      ReleaseRequest // this node's last request that the owner stop the slot's task
	// UnansweredEpoch is the highest epoch that this node awarded without receiving a response, or without receiving the record that the
	// response referred to. The next award needs a higher epoch.
	UnansweredEpoch uint64

	Rebalancing Rebalancing // the last request to move the slot
}

// SlotMemoryOf returns a shallow copy of this node's local state for the slot, or the zero SlotMemory.
func (w *World) SlotMemoryOf(key record.SlotKey) SlotMemory {
	if m := w.Memory[key]; m != nil {
		return *m
	}
	return SlotMemory{}
}

// A Vacancy is a node's local state for a slot that should be running but has no node.
type Vacancy struct {
	Since       time.Time     // when the slot was first seen unserved, or when this node last failed to place it
	StepInDelay time.Duration // how long after Since the slot is left to the nodes that rank higher

	// This node's auctions in which no node took the slot.
	Tries            int       // how many auctions failed since the slot last got a seat
	QuickTries       int       // the auctions that only waited for a bidder to miss the old node; Tries omits them
	Why              string    // why the last auction failed
	FreeingCapacity  bool      // Why says which node is freeing capacity for the slot
	AwaitsNode       bool      // a node missed the last auction, because it was starting or did not respond
	AuctionID        string    // the id of the last auction
	RetryAt          time.Time // no auction before this time, unless the job changes, or a node changes so that it may take the slot
	WaitsForCapacity bool      // a node that gains free resources may be able to take the slot
	CapacityRetryAt  time.Time // from this time on, a node that seems to have capacity ends the pause; zero if more was lacking
	AwaitRecordUntil time.Time // no auction at all before this time: the record of a node that has the slot may be on its way
	WhyPaused        string    // replaces Why until AwaitRecordUntil, unless it is ""

	// The slot's seat: the capacity that the queue in package capacity has set aside for it.
	ReadyOn       api.NodeID // the node that had capacity for the slot at the last tick, or ""
	ReservedSince time.Time  // when the slot first had a seat that was not free; zero if it never had
	UnusedSince   time.Time  // since when its seat has been free; zero if it is not
	SkippedUntil  time.Time  // the queue skips the slot's job until then
	Skips         int        // how often the job was skipped

	Room Room // the capacity that moves of other tasks can free for the slot

	// Before it steps in, this node asks the higher-ranked nodes whether one of them is placing the slot.
	NextQueryAt     time.Time // no request before this time
	QueryCount      int       // how often the higher ranks were asked
	QueryInProgress bool      // a request is in progress
	StepIn          bool      // no higher rank said that it takes care of the slot
	StepInSince     time.Time // since when StepIn is true; zero if it is false
}

// VacancyOf returns this node's local state for an unserved slot, or nil.
func (w *World) VacancyOf(key record.SlotKey) *Vacancy {
	if m := w.Memory[key]; m != nil {
		return m.Vacancy
	}
	return nil
}

// VacancyFor returns the vacancy that explains why a wanted slot waits, or nil. In a large job, only the first slots that were never placed
// have vacancies, and the later ones wait for the same reason.
func (w *World) VacancyFor(job *record.Job, key record.SlotKey) *Vacancy {
	if vacancy := w.VacancyOf(key); vacancy != nil || w.AssignmentOf(key) != nil || job.Lifecycle().Global {
		return vacancy
	}
	return w.VacancyOf(job.Slot(w.firstUnplacedSlot(job)))
}

// firstUnplacedSlot returns the lowest number of a slot without a record. The job must not be global.
func (w *World) firstUnplacedSlot(job *record.Job) int {
	if slot, known := w.firstUnplaced[job]; known {
		return slot
	}
	if w.firstUnplaced == nil {
		w.firstUnplaced = map[*record.Job]int{}
	}

	slot := 0
	for job.WantsSlot(slot) && w.AssignmentOf(job.Slot(slot)) != nil {
		slot++
	}
	w.firstUnplaced[job] = slot
	return slot
}

// A BlockedMove explains why a task that should be moved or replaced is still in place: no node accepted it in the last auction. Only the job's
// coordinator has this information.
type BlockedMove struct {
	Epoch       uint64 // the epoch of the attempt that stays
	Hash        string // the template hash of the job at that auction
	Why         string // why no node took the slot
	Tries       int    // how many auctions in a row failed
	Preparation string // what a node that will take the slot has to do first; Why is empty then

	LacksImage     bool // Why says that a node has failed to pull the image
	AwaitsCapacity bool // Preparation says that capacity is expected, so no other slot is tried meanwhile
}

// A ReleaseRequest notes that the owner of a slot was asked to stop its task, so that the slot can be placed again. The slot
// counts as moving until its record shows the stop, or the request may have been lost.
type ReleaseRequest struct {
	Epoch uint64    // the epoch of the attempt that is to stop
	Until time.Time // when the request counts as lost

	// The next auction offers a single worker only to the node that has won it and has its image.
	To     api.NodeID // "" for any other task, and once that node has refused
	Reason string     // of the auction that the node has won
}
