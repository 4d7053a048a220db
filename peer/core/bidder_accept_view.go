package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file collects the facts from which a node decides whether to accept an awarded task.

// slotView collects what this node knows about a task that it has won: the job, the current assignment, and any local
// containers. jobRecord is the version of the job that the auctioneer sent. The job may be nil.
func (bd *Bidder) slotView(w *world.World, job *record.Job, key record.SlotKey, jobRecord gossip.Record) bidding.SlotView {
	view := bidding.SlotView{Incarnation: key.Incarnation}

	if job != nil {
		view.Job = bd.machine.withAddresses(job.Spec)

		// If the job's latest record is unreadable, the index holds an older version.
		view.SameJob = job.Stamp.Compare(jobRecord.Stamp) == 0 && bd.index.CanRead(key.Job)
		view.Wanted = matchesIncarnation(job, key) && w.WantsSlot(job, key.Slot)
		view.Frozen = w.IsFrozen(job, key.Slot)
		view.NotPrepared = bd.prefetcher.pullRefusal(job, w.Now)
	}

	assignment := bd.index.Slot(key)
	if assignment != nil {
		bd.addAssignmentToView(w, &view, job, assignment)
	}

	bd.addContainersToView(&view, key, hashOf(job))
	if job.Lifecycle().AtMostOnce { // false for a nil job
		bd.addPastRunsToView(&view, assignment)
		view.MayHaveRun = view.MayHaveRun || job.WouldRunTwice()
	}
	return view
}

// addAssignmentToView records in the view which node a task is assigned to, and whether that node is reachable. The job
// may be nil.
func (bd *Bidder) addAssignmentToView(
	w *world.World, view *bidding.SlotView, job *record.Job, assignment *record.Assignment,
) {
	view.HasRecord = true
	view.Epoch = assignment.Epoch()
	view.Owner = assignment.Owner()

	// A service's task may have finished while the auction for its replacement was under way.
	finished := job != nil && assignment.WillNotRestart(job)
	view.Complete = finished || assignment.State == api.Complete

	// A task that must not run twice serves the slot until it is gone.
	view.Served = assignment.State.Live() || assignment.State == api.Stopping

	owner := w.Nodes[assignment.Owner()]
	if owner == nil {
		return
	}
	if !owner.Up() {
		view.OwnerUnreachable = owner.IsMember()
		return
	}

	// A task that is stuck on a node that only gossip reaches would never report its outcome, so it is placed elsewhere.
	unchangedFor := w.Now.Sub(bd.index.ChangedAt(assignment.Key))
	stuck := owner.GossipOnly && job != nil && !view.Frozen && assignment.Stuck(job.Spec, unchangedFor)
	fencedOut := job != nil && w.IsFencedOut(job, assignment)
	view.OwnerAlive = !stuck && !fencedOut
}

// addContainersToView adds the state of this node's containers for the slot to the view.
func (bd *Bidder) addContainersToView(view *bidding.SlotView, key record.SlotKey, wantedHash string) {
	assignment := bd.index.Slot(key)
	ownsSlot := assignment != nil && assignment.Owner() == bd.cfg.ID

	for _, container := range bd.machine.byJob[key.Job] {
		if container.Key() != key {
			continue
		}

		view.LabelEpoch = max(view.LabelEpoch, container.Labels.Epoch)
		if container.State == runtime.Exited {
			continue
		}

		view.RunsOldInstance = true
		if ownsSlot && mustStopFirst(view.Job, &container) {
			view.Job.Update.Order = api.StopFirst
		}
		if container.KeepsRunning() && container.Labels.TemplateHash == wantedHash {
			view.CanReuseContainer = true
		}
	}
}

// addPastRunsToView records in the view whether an at-most-once task may already have run. The assignment may be nil.
func (bd *Bidder) addPastRunsToView(view *bidding.SlotView, assignment *record.Assignment) {
	var rerunAfter uint64 // the attempts before a user's rerun do not count
	if assignment != nil {
		rerunAfter = assignment.RerunAfter
	}

	hasContainer := view.LabelEpoch > rerunAfter
	if bd.isPendingAward(assignment) {
		// The record only announces this award, so its epoch must not count as already used.
		view.Epoch--
		view.MayHaveRun = hasContainer
		return
	}

	wasAssigned := assignment != nil && !assignment.Declined
	view.MayHaveRun = hasContainer || wasAssigned
}

// isPendingAward reports whether the assignment, which may be nil, announces an award that this node has not decided on
// yet.
func (bd *Bidder) isPendingAward(assignment *record.Assignment) bool {
	return assignment != nil && assignment.State == record.Awarded && assignment.Owner() == bd.cfg.ID
}
