package world

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file decides which node replaces the awarder of an at-most-once job. See [record.Awarder].

// awarderGrace is the least time for which an unreachable awarder keeps its role, so that its last awards can spread.
const awarderGrace = 10 * time.Second

// MayReplaceAwarder reports whether this node may take the role of the job's awarder now.
func (w *World) MayReplaceAwarder(job *record.Job) bool {
	if !w.lacksAwarder(job) || w.AwarderSuccessor(job) != w.Self {
		return false
	}
	if !w.IsCaughtUp() && w.outlivesAwarder(job) {
		return false
	}

	// Any member may hold the record of an earlier award.
	for id, node := range w.Nodes {
		if id != w.Self && node.IsMember() && node.Alive && node.Unsynced {
			return false
		}
	}
	return true
}

// lacksAwarder reports whether the job needs an awarder, and has none that is worth waiting for.
func (w *World) lacksAwarder(job *record.Job) bool {
	if !job.Lifecycle().AtMostOnce {
		return job.Spec.Once() // the record names no awarder yet
	}
	if !w.AwarderRemains(job) {
		return true
	}

	awarder := w.Node(job.Awarder.Node)
	isLost := awarder.IsMember() && !awarder.Alive && awarder.PresenceAt(w.Now, awarderGrace) == Gone
	return isLost && w.outlivesAwarder(job)
}

// outlivesAwarder reports whether an unreachable awarder of the job may be replaced. A schedule has to continue. A job with one run
// qualifies only if all its waiting tasks are reruns, because an awarder that returns would offer any other task without syncing first.
func (w *World) outlivesAwarder(job *record.Job) bool {
	if job.Lifecycle().Scheduled {
		return true
	}

	hasRerun := false
	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		hasStarted := task != nil && task.Accepted() && (task.State.Final() || !task.StartedAt.IsZero())
		if !hasStarted && task.Reruns() == 0 {
			return false
		}
		hasRerun = hasRerun || !hasStarted
	}
	return hasRerun
}

// AwarderSuccessor returns the live member that joined first, or "" if that is unknown or too many members are unreachable.
//
// A job with one run needs all members. A schedule or a rerun continues without a minority of up to two, which is too small to record an
// award. The old awarder then cannot start a task, and some live member has every award that it has made.
func (w *World) AwarderSuccessor(job *record.Job) api.NodeID {
	var oldest *Node
	var members, unreachable int
	for _, node := range w.Nodes {
		if !node.IsMember() {
			continue
		}

		members++
		switch {
		case node.Joined == 0:
			return "" // a member whose join time is unknown could be the oldest
		case !node.Alive:
			unreachable++
		case oldest == nil, node.Joined < oldest.Joined, node.Joined == oldest.Joined && node.ID < oldest.ID:
			oldest = node
		}
	}

	if members == 0 {
		return w.Self // a first node that has yet to store its member record
	}

	tolerated := 0
	if w.outlivesAwarder(job) {
		tolerated = min(2, (members-1)/2)
	}
	if oldest == nil || unreachable > tolerated {
		return ""
	}
	return oldest.ID
}
