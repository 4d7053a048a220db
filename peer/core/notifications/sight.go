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

// missingFor returns how long the notice's alert has been absent, counting only time during which this node would have seen the alert. It
// returns 0 if the absence does not prove that the problem is resolved.
func (v *watch) missingFor(w *world.World, n record.Notice) time.Duration {
	// If this node and the node that saw the alert cannot query each other, both act as senders, and the other may still see it.
	if observer := w.Node(n.SeenBy); n.SeenBy != w.Self && observer.Alive && (observer.Unsynced || observer.GossipOnly) {
		return 0
	}
	if isUnproven(w, n.Alert) || lacksPrimary(w, n.Alert) || v.isAboutOwnLink(n) {
		return 0
	}

	// A restarted agent needs time to detect failing requests again.
	if n.Alert.Kind == api.AlertDomainFailing && v.looked.Sub(v.booted) < requestCountWarmup {
		return 0
	}

	// Count from the last sighting if it is recent enough. Otherwise count from when this node learned of the notice, because the other
	// side of a partition may have seen the alert until then.
	start := cmp.Or(v.openAt[n.Alert.ID], v.looked)
	if s := v.seen[n.Alert.ID]; s != nil && start.Sub(s.last) <= v.times.Hold+v.times.Clear {
		start = s.last
	}

	// Exclude the time when this node's view was stale or the affected node was unreachable.
	missing := v.looked.Sub(later(start, v.stale))
	if at, ok := v.awayAt[n.Alert.Node]; ok && needsItsNode(n.Alert) {
		missing = min(missing, v.looked.Sub(at))
	}
	if n.Alert.Kind == api.AlertOnlyRelay { // the relay may only be idle because the nodes behind it have failed
		missing = min(missing, v.looked.Sub(v.relayedAwayAt))
	}
	return missing
}

// isUnproven reports whether the alert is about a wanted task that has not yet proved to be healthy. The task is still starting, is on an
// unreachable node, or was unhealthy and has not passed a health check since.
func isUnproven(w *world.World, a api.Alert) bool {
	id, err := api.ParseTaskID(a.Task)
	if a.Dismissible || err != nil {
		return false
	}

	j := w.Job(id.Job)
	if j == nil || j.Removed || !w.Wants(j, id.Index) {
		return false
	}

	attempt := w.Slots(j.Slot(id.Index))
	switch {
	case attempt == nil, attempt.IsOver(j):
		return false
	case a.Kind == api.AlertTaskUnhealthy && (attempt.State != api.Running || attempt.WhyUnhealthy() != nil):
		return true
	}
	return !attempt.State.Final() && (attempt.State != api.Running || !w.Node(attempt.Owner()).Up())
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
func needsItsNode(a api.Alert) bool {
	ofCopy := a.Kind == api.AlertCopyDamaged || a.Kind == api.AlertCopyBlocked
	return section(a) == aboutNodes || a.Kind == api.AlertPortClosed || a.Kind == api.AlertDomainFailing || ofCopy
}
