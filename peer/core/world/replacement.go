package world

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file has what a node remembers about the replacement of a running task. Package plan has the rules.

// A Cause is why a running task has to be replaced.
type Cause int

// The causes. Zero means that the task may stay.
const (
	CauseRepair    Cause = iota + 1 // it cannot work where it is: its driver, its data or the owner of its network is gone
	CauseEviction                   // its node is draining or leaving, or the job's placement rules exclude that node
	CauseMigration                  // as CauseEviction, but its node has to send its volumes ahead
	CauseUpdate                     // it runs an older version of the job
	CauseSpread                     // it shares its node or zone with a replica, and batch tasks compete for the unused one
)

// A Turn is the place of a planned replacement, first among those of its job, and then in the queue. Every node keeps
// it, so that bidders withhold capacity, and a new coordinator does not start the wait again.
type Turn struct {
	Cause Cause
	Epoch uint64     // the attempt to replace
	Hash  string     // the template hash of the replacement
	To    api.NodeID // the target, for CauseSpread

	Behind record.SlotKey // a task of the job that has to be ready first; zero once the replacement is in the queue
	Place  Vacancy        // since when the replacement is in the queue, its seat and its room. The other fields are unused
}

// IsQueued reports whether the replacement lacks only a node.
func (t *Turn) IsQueued() bool { return t.Cause != 0 && t.Behind == record.SlotKey{} }

// TurnOf returns the turn of the slot's current attempt, or nil. The caller must not modify it.
func (w *World) TurnOf(key record.SlotKey) *Turn {
	memory := w.Memory[key]
	if memory == nil || memory.Turn.Cause == 0 {
		return nil
	}
	if task := w.AssignmentOf(key); task == nil || task.Epoch() != memory.Turn.Epoch {
		return nil
	}
	return &memory.Turn
}

// Place returns the state of the slot's seat in the queue, or nil if it waits for none. The memory may be nil.
func (m *SlotMemory) Place() *Vacancy {
	if m == nil {
		return nil
	}
	if m.Vacancy == nil && m.Turn.IsQueued() {
		return &m.Turn.Place
	}
	return m.Vacancy
}

// An Overlap is a coordinator's progress in starting a task's new version beside the old one.
type Overlap struct {
	Epoch uint64 // the attempt to replace
	Hash  string // the template hash of the replacement
	State OverlapState

	InBatch    bool // the last auction was one of a batch that had grown by default
	WaitsAlone bool // such an auction has found no node, so the update replaces one task at a time until this one is done
}

// An OverlapState says whether an auction may stop the old instance first, and why.
type OverlapState int

// The states of an [Overlap]. Zero means that no auction has tried.
const (
	OverlapRequired      OverlapState = iota + 1 // the old instance keeps running
	OverlapLacksCapacity                         // it may stop, because no capacity became free
	OverlapRefused                               // it may stop, because more capacity would not help
)

// CanResumeOldInstance reports whether the slot's next attempt needs no capacity, because it adopts the old instance.
func (w *World) CanResumeOldInstance(job *record.Job, task *record.Assignment) bool {
	return oldInstanceHolder(w, job, task) != nil
}

// IsOverdue reports whether a task that others wait for is not expected to become ready soon: it has failed, or has
// made no progress for its start timeout.
func (w *World) IsOverdue(job *record.Job, task *record.Assignment) bool {
	if task.State == api.Failed || task.Failures > 0 && task.RestartPending() {
		return true
	}

	timeout := time.Duration(job.Spec.StartTimeout) + job.Spec.Monitor()
	return w.Now.Sub(w.SlotChangedAt(task.Key)) > timeout && !w.IsInHandover(task.Key)
}
