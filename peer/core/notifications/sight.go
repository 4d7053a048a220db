package notifications

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// requestCountWarmup is how long a restarted agent needs to count requests before it can detect that most of them fail.
const requestCountWarmup = 5 * time.Minute

// missingFor returns how long an alert has been absent, in order to decide whether it is resolved. Time during which this
// node could not have seen the alert does not count.
func (v *watch) missingFor(w *world.World, notice record.Notice) time.Duration {
	if v.mayStillBeActive(w, notice) {
		return 0
	}

	// Exclude the time when this node's view was stale.
	alert := notice.Alert
	start := later(v.absentSince(alert.ID), v.lastStale)

	// Exclude the time when the affected node was unreachable.
	downAt, wasDown := v.lastDown[alert.Node]
	if wasDown && needsItsNode(alert) {
		start = later(start, downAt)
	}

	// A relay may only be idle because the nodes behind it have failed.
	if alert.Kind == api.AlertOnlyRelay {
		start = later(start, v.lastRelayedDown)
	}
	return v.lastCheck.Sub(start)
}

// mayStillBeActive reports whether an alert may have disappeared only because this node cannot observe the problem at the
// moment.
func (v *watch) mayStillBeActive(w *world.World, notice record.Notice) bool {
	// If this node and the node that saw the alert cannot query each other, both act as senders, and the other may still see it.
	observer := w.Node(notice.SeenBy)
	disconnected := observer.Unsynced || observer.GossipOnly
	if notice.SeenBy != w.Self && observer.Alive && disconnected {
		return true
	}

	// A restarted agent needs time to detect failing requests again.
	if notice.Alert.Kind == api.AlertDomainFailing && v.lastCheck.Sub(v.lastBoot) < requestCountWarmup {
		return true
	}
	return isTaskStillRecovering(w, notice.Alert) || lacksPrimary(w, notice.Alert) || v.isAboutOwnLink(notice)
}

// absentSince returns the time from which the absence of an alert with an open notice is counted.
func (v *watch) absentSince(id string) time.Time {
	learnedAt := v.learnedAt(id)
	sighting := v.sightings[id]
	if sighting != nil && learnedAt.Sub(sighting.lastSeen) <= v.times.Hold+v.times.Clear {
		return sighting.lastSeen
	}

	// There is no recent sighting. The other side of a partition may have seen the alert until this node learned of the notice.
	return learnedAt
}

// learnedAt returns when this node learned of the alert's open notice. For a new notice, that is the last check.
func (v *watch) learnedAt(id string) time.Time {
	return cmp.Or(v.openSince[id], v.lastCheck)
}

// isTaskStillRecovering reports whether the alert is about a task that should run but is not known to work yet. It is then
// too early to report the alert as resolved.
func isTaskStillRecovering(w *world.World, alert api.Alert) bool {
	if alert.Dismissible {
		return false // the alert is about a past event
	}
	task := wantedTask(w, alert.Task)
	if task == nil {
		return false
	}

	// A task that was unhealthy must pass a health check first.
	running := task.State == api.Running
	if alert.Kind == api.AlertTaskUnhealthy {
		healthy := running && task.WhyUnhealthy() == nil
		if !healthy {
			return true
		}
	}

	if task.State.Final() {
		return false
	}

	// The task is unproven while it is starting or its node is unreachable.
	return !running || !w.Node(task.Owner()).Up()
}

// wantedTask looks up a task by its id. It returns nil if the task does not exist or should not be running.
func wantedTask(w *world.World, taskID string) *record.Assignment {
	id, err := api.ParseTaskID(taskID)
	if err != nil {
		return nil
	}

	job := w.Job(id.Job)
	if job == nil || job.Removed || !w.WantsSlot(job, id.Index) {
		return nil
	}

	task := w.AssignmentOf(job.Slot(id.Index))
	if task == nil || task.WillNotRestart(job) {
		return nil
	}
	return task
}

// lacksPrimary reports whether the alert is about missing or outdated copies of a volume whose primary is unreachable. The copies cannot
// have been repaired without the primary.
func lacksPrimary(w *world.World, a api.Alert) bool {
	if a.Kind != api.AlertCopyOld && a.Kind != api.AlertCopyMissing {
		return false
	}
	primary := w.PrimaryOf(a.Volume)
	if primary == nil {
		return false
	}
	n := w.Node(w.NodeOfVolume(primary))
	return n.IsMember() && !n.Up()
}

// needsItsNode reports whether the alert's resolution can be observed only while the node that it names is up. Other alerts about jobs and
// data can also be resolved by another node taking over.
func needsItsNode(alert api.Alert) bool {
	switch alert.Kind {
	case api.AlertPortClosed, api.AlertDomainFailing, api.AlertCopyDamaged, api.AlertCopyBlocked, api.AlertDeleteFailed:
		return true
	}
	return section(alert) == aboutNodes
}
