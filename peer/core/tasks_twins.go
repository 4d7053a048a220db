package core

// This file keeps a project from running two database servers on the same files; see [policy.Twins]. A new task waits
// for its twin, unless the two have run together before. It takes nothing that the twin needs to keep running.

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// awaitedTwin returns the twin that a new task has to wait for, or nil. It prefers one that is serving.
func (m *Mounts) awaitedTwin(w *world.World, spec *api.Job, key record.SlotKey) *policy.Twin {
	if m.faults.Bug == planted.IgnoresRivals {
		return nil
	}

	// An update that adds a mount makes the next attempt a new one, which must not lose its files to a waiting twin.
	holdsData := func(task *record.Assignment) bool {
		stillRuns := slices.ContainsFunc(m.machine.byJob[task.Key.Job], func(container action.Container) bool {
			return container.Key() == task.Key && container.State != runtime.Exited
		})
		return stillRuns || task.Writers.KeepsDatabase || m.hasPassed(task)
	}
	own := m.index.Slot(key)
	goesFirst := own != nil && own.Writers.KeepsDatabase && !own.State.Final()

	twins := slices.DeleteFunc(policy.Twins(w, spec, key, holdsData), func(twin policy.Twin) bool {
		return goesFirst && !twin.Serving || slices.Contains(m.memory().Pairs, twin.Pair(key))
	})
	if len(twins) == 0 {
		return nil
	}
	serving := slices.IndexFunc(twins, func(twin policy.Twin) bool { return twin.Serving })
	return &twins[max(serving, 0)]
}

// checkTwins adds to the doubt the twin that the task has to wait for. It returns an [action.ElsewhereError] if the task
// has to give up its slot, so that its reservation does not block the twin's update.
func (f *taskFlow) checkTwins(spec *api.Job, attempt *record.Assignment, found *doubt) error {
	key := f.start.Key
	if attempt.AwaitsTwin() && f.tasks.ledger.hasOtherWork(key) {
		return errMustWait // a migration has locked the slot, and is stopping the twin
	}

	w := f.tasks.view(f.Now)
	twin := f.tasks.mounts.awaitedTwin(w, spec, key)
	if twin == nil {
		return nil
	}
	if twin.AwaitsUpdate(w) && attempt.AwaitsOverride() {
		return action.ElsewhereError{Why: reason.New(reason.TwinGoesFirst, twin.Task, twin.Data)}
	}

	found.add(twin.Explain(key))
	found.twin = twin.Task.String()
	return nil
}

// twinRefusal refuses a task that would only wait, while its twin needs a node or an update. The task could take the capacity or the port
// that the twin needs.
func (bd *Bidder) twinRefusal(w *world.World, job *record.Job, key record.SlotKey) *api.Refusal {
	previous := bd.index.Slot(key)
	hasWaited := previous != nil && previous.YieldsToTwins() && previous.Writers.Overridable
	if !bd.cfg.FindsWriters || previous != nil && !hasWaited {
		return nil
	}

	twin := bd.mounts.awaitedTwin(w, &job.VersionForSlot(key.Slot).Spec, key)
	if twin == nil || !twin.AwaitsUpdate(w) && !twin.AwaitsNode(w) {
		return nil
	}
	return refuseForNow(bidding.CodeDataElsewhere, reason.New(reason.TwinGoesFirst, twin.Task, twin.Data))
}

// runningTwins lists the database servers beside which a task runs.
func (t *Tasks) runningTwins(spec *api.Job, key record.SlotKey, now time.Time) []policy.Twin {
	if !spec.Writes() {
		return nil
	}
	return policy.OtherServers(t.view(now), spec, key, t.mounts.hasPassed)
}

// noteTwins remembers that a task has run together with the twins.
func (m *Mounts) noteTwins(key record.SlotKey, twins []policy.Twin) {
	memory := m.memory()
	for _, twin := range twins {
		memory.Pairs = withRemembered(memory.Pairs, twin.Pair(key))
	}
	m.set(NodeEntry, Mounted{NodeMemory: memory})
}
