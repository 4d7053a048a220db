package status

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Pending is the explanation that a job's coordinator gives other nodes for a slot that is unplaced, or that stays on its node because no
// other node accepts it.
type Pending struct {
	Why         string `json:"why"`             // why the slot is unserved, or stays
	AuctionID   string `json:"sheet"`           // the id of the auction in which no node took the slot
	Epoch       uint64 `json:"epoch,omitempty"` // the epoch of the attempt that stays; 0 if the slot is unserved
	Preparation string `json:"soon,omitempty"`  // in place of Why: what is being done before the attempt is replaced
	// Code is the code of Preparation, or of Why if the slot is unserved.
	Code api.ReasonCode `json:"code,omitempty"`
	// Stale is set if the slot is waiting because the coordinator's view of the cluster is out of date.
	Stale bool `json:"stale,omitempty"`
}

// Sentence formats the explanation as a sentence about the named task, for use in the job's status. It returns "" if
// Why is empty.
func (p Pending) Sentence(task string) string {
	switch {
	case p.Why == "":
		return ""
	case p.Epoch != 0:
		return task + " " + p.Why
	}
	return task + ": " + p.Why
}

// maxPending is the most slots that a coordinator reports in one response.
const maxPending = 1000

// PendingOf explains, by task index, why tasks of a job have not been placed, moved or updated. Only the node that
// schedules the job knows this. The incarnation tells the job apart from earlier ones with the same name. The result has
// at most maxPending entries.
func PendingOf(w *world.World, jobName string, incarnation int64) map[int]Pending {
	bySlot := map[int]Pending{}
	job := w.Index.Job(jobName)
	if job == nil || job.Incarnation() != incarnation {
		return bySlot
	}

	for slot := range w.DesiredSlots(job) {
		if len(bySlot) >= maxPending {
			break
		}
		if pending, ok := explainPending(w, job, job.Slot(slot)); ok {
			bySlot[slot] = pending
		}
	}
	return bySlot
}

// explainPending explains why a task has not been placed or replaced, from what this node remembers of trying. It returns
// false if there is nothing to report.
func explainPending(w *world.World, job *record.Job, key record.SlotKey) (Pending, bool) {
	memory := w.Memory[key]
	if memory == nil {
		return Pending{}, false
	}

	// A Vacancy describes a task that has no node.
	if vacancy := memory.Vacancy; vacancy != nil {
		placementFailed := vacancy.AuctionID != "" || vacancy.Why != "" || vacancy.WhyPaused != ""
		stale := w.WhySlotStale(job, key) != nil
		if placementFailed || stale {
			why := WhyWaits(w, job, key)
			return Pending{Why: why.String(), Code: why.Kind().Public(), AuctionID: vacancy.AuctionID, Stale: stale}, true
		}
	}

	// A BlockedMove describes a running task that is waiting to be replaced.
	if memory.BlockedMove == (world.BlockedMove{}) {
		return Pending{}, false
	}
	if why := whyNotReplaced(w, job, key); why != nil {
		return Pending{Why: why.String(), Epoch: w.AssignmentOf(key).Epoch()}, true
	}
	if why := whyReplacementWaits(w, job, key); why != nil {
		return Pending{Preparation: why.String(), Code: why.Kind().Public(), Epoch: w.AssignmentOf(key).Epoch()}, true
	}
	return Pending{}, false
}

// PendingReason returns the reason to show for a job: the coordinator's explanation for the lowest slot that has one.
// Slots with only Preparation are skipped. It returns "" if no slot has a reason.
func PendingReason(job string, pending map[int]Pending) string {
	for _, slot := range slices.Sorted(maps.Keys(pending)) {
		if pending[slot].Why == "" {
			continue
		}
		taskName := api.TaskID{Job: job, Index: slot}.Slot()
		return pending[slot].Sentence(taskName)
	}
	return ""
}
