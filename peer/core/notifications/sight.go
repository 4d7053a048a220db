package notifications

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// recount is how long an agent that has started counts requests before it knows that most of them fail.
const recount = 5 * time.Minute

// missingFor returns for how long the alert of n has been missing although this node would have seen it.
func (v *watch) missingFor(w *world.World, n record.Notice) time.Duration {
	if by := w.Node(n.SeenBy); n.SeenBy != w.Self && by.Alive && (by.Unsynced || by.GossipOnly) {
		return 0 // neither node can ask the other, so both send, and that one may still see the alert
	}
	if isUnproven(w, n.Alert) || lacksPrimary(w, n.Alert) || v.isOfOwnLine(n) {
		return 0
	}
	if n.Alert.Kind == api.AlertDomainFailing && v.looked.Sub(v.booted) < recount {
		return 0
	}

	from := cmp.Or(v.openAt[n.Alert.ID], v.looked) // until then the other side of a partition may have seen it
	if s := v.seen[n.Alert.ID]; s != nil && from.Sub(s.last) <= v.times.Hold+v.times.Clear {
		from = s.last
	}

	missing := v.looked.Sub(later(from, v.stale))
	if at, ok := v.awayAt[n.Alert.Node]; ok && needsItsNode(n.Alert) {
		missing = min(missing, v.looked.Sub(at))
	}
	if n.Alert.Kind == api.AlertOnlyRelay { // the relay may only be idle because the nodes behind it have failed
		missing = min(missing, v.looked.Sub(v.relayedAwayAt))
	}
	return missing
}

// isUnproven reports whether a is about a task that is still wanted, and is not known to be well: it is only starting, its node is
// away, or it was unhealthy and has not passed a check since.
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

// lacksPrimary reports whether a is about the replicas of a volume whose primary is away, so that nothing can have mended them.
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

// needsItsNode reports whether the end of a can only be told while its node is up. Other alerts about jobs and data also end when
// another node takes the place of theirs.
func needsItsNode(a api.Alert) bool {
	ofCopy := a.Kind == api.AlertCopyDamaged || a.Kind == api.AlertCopyBlocked
	return section(a) == aboutNodes || a.Kind == api.AlertPortClosed || a.Kind == api.AlertDomainFailing || ofCopy
}
