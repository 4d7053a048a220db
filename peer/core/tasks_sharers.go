package core

// This file keeps a new task from starting beside a twin or a rival; see [policy.Sharer]. The task waits, unless the two have run
// together before. It takes nothing that a twin needs to keep running.

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// awaitedSharer returns the twin or rival that a new task has to wait for, or nil. It prefers a twin, and then one that is serving.
func (m *Mounts) awaitedSharer(w *world.World, spec *api.Job, key record.SlotKey) *policy.Sharer {
	own := m.index.Slot(key)
	goesFirst := own != nil && own.Writers.KeepsDatabase && !own.State.Final()
	yieldsToRivals := own != nil && own.YieldsToWriters()

	sharers := policy.Sharers(w, spec, key, func(task *record.Assignment) bool { return m.mayHoldData(w, task) })
	sharers = slices.DeleteFunc(sharers, func(s policy.Sharer) bool {
		return goesFirst && !s.Serving || slices.Contains(m.memory().Pairs, s.Pair(key))
	})

	for _, isAwaited := range []func(policy.Sharer) bool{
		func(s policy.Sharer) bool { return s.IsTwin() && s.Serving },
		policy.Sharer.IsTwin,
		func(s policy.Sharer) bool { return s.IsRival() && yieldsToRivals },
	} {
		if i := slices.IndexFunc(sharers, isAwaited); i >= 0 {
			return &sharers[i]
		}
	}
	return nil
}

// mayHoldData reports whether a new attempt has passed its check, may have passed it on another node, or takes over from a running one.
// An update that adds a mount makes the next attempt a new one, which must not lose its data to a waiting task.
func (m *Mounts) mayHoldData(w *world.World, task *record.Assignment) bool {
	stillRuns := slices.ContainsFunc(m.machine.byJob[task.Key.Job], func(container action.Container) bool {
		return container.Key() == task.Key && container.State != runtime.Exited
	})
	isStarting := (task.State == api.Pulling || task.State == api.Starting) && !task.AwaitsWriter()
	startsElsewhere := isStarting && task.Owner() != w.Self && w.Node(task.Owner()).IsMember()
	return stillRuns || startsElsewhere || task.Writers.KeepsDatabase || m.hasPassed(task)
}

// checkSharers adds to the doubt the twin or rival that the task has to wait for. It returns an [action.ElsewhereError] if the task
// has to give up its slot, so that its reservation does not block a twin's update.
func (f *taskFlow) checkSharers(spec *api.Job, attempt *record.Assignment, found *doubt) error {
	key := f.start.Key
	if attempt.AwaitsTwin() && f.tasks.ledger.hasOtherWork(key) {
		return errMustWait // a migration has locked the slot, and is stopping the twin
	}

	w := f.tasks.view(f.Now)
	sharer := f.tasks.mounts.awaitedSharer(w, spec, key)
	if sharer == nil {
		return nil
	}
	if sharer.IsTwin() {
		if sharer.AwaitsUpdate(w) && attempt.AwaitsOverride() {
			return action.ElsewhereError{Why: reason.New(reason.TwinGoesFirst, sharer.Task, sharer.Database)}
		}
		found.twin = sharer.Task.String()
	}

	if found.node != "" {
		found.add(sharer.Describe()) // the task probably has its own data, and is no replacement
	} else {
		found.add(sharer.Explain(spec, key.Slot))
	}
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

	spec := &job.VersionForSlot(key.Slot).Spec
	if _, isServer := sharing.DatabaseOf(*spec); !isServer {
		return nil
	}

	twin := bd.mounts.awaitedSharer(w, spec, key)
	if twin == nil || !twin.IsTwin() || !twin.AwaitsUpdate(w) && !twin.AwaitsNode(w) {
		return nil
	}
	return refuseForNow(bidding.CodeDataElsewhere, reason.New(reason.TwinGoesFirst, twin.Task, twin.Database))
}

// sharersOf lists the tasks that write to the data of a task, and that run or are about to.
func (t *Tasks) sharersOf(spec *api.Job, key record.SlotKey, now time.Time) []policy.Sharer {
	if !spec.Writes() {
		return nil
	}
	sharers := policy.Sharers(t.view(now), spec, key, t.mounts.hasPassed)
	return slices.DeleteFunc(sharers, func(sharer policy.Sharer) bool { return !sharer.Serving })
}
