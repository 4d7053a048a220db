package policy

// This file keeps track of which of two twins goes first, across their attempts and updates. See [Sharer].

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// hasWaitedFor reports whether an attempt, which may be nil, has been held back by the other task and has yet to start.
func hasWaitedFor(attempt *record.Assignment, other record.SlotKey) bool {
	return attempt != nil && attempt.StartedAt.IsZero() && attempt.Writers.Twin == other.String()
}

// WithTwinRole sets the fields NewServer, Twin and KeepsDatabase for a slot's next attempt.
func WithTwinRole(next record.Writers, w *world.World, job *record.Job, key record.SlotKey) record.Writers {
	own := sharing.Task(&job.VersionForSlot(key.Slot).Spec, key.Slot)
	if _, isServer := sharing.DatabaseOf(own); !isServer {
		return next
	}

	// Each attempt of a batch task or a one-off command is a new server.
	previous := w.Index.Slot(key)
	if previous == nil || !isService(&own) {
		next.NewServer = !next.ColdStart
		return next
	}

	// After an automatic rollback, the version of the previous attempt may be unknown.
	before := sharing.Task(job.SpecOfTask(previous), key.Slot)
	wasServer := sharing.Classify(before, own).Database != ""
	isKnown := job.SpecWithHash(previous.Hash) != nil
	next.NewServer = !next.ColdStart && (!wasServer || !isKnown || previous.YieldsToTwins())
	if previous.YieldsToTwins() {
		next.Twin = previous.Writers.Twin
	}

	isAwaited := func(other record.SlotKey) bool { return hasWaitedFor(w.Index.Slot(other), key) }
	keepsRunning := next.ColdStart && wasServer && previous.State == api.Running
	search := sharerSearch{w: w, own: own, key: key}
	next.KeepsDatabase = keepsRunning || next.NewServer && slices.ContainsFunc(search.candidates(), isAwaited)
	return next
}

// AwaitsUpdate reports whether the twin's task is about to be replaced, and may need more capacity for that.
func (s Sharer) AwaitsUpdate(w *world.World) bool {
	job, task := w.Index.Job(s.Task.Job), w.Index.Slot(s.Task)
	return s.Serving && isWanted(job, task) && !task.IsUpToDate(job) && !job.Spec.Update.Paused
}

// AwaitsNode reports whether the twin has had a task, and needs a node for its next one.
func (s Sharer) AwaitsNode(w *world.World) bool {
	job, task := w.Index.Job(s.Task.Job), w.Index.Slot(s.Task)
	return task != nil && isWanted(job, task) && w.Condition(job, s.Task) == world.Unserved
}
