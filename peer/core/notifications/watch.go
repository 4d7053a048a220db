package notifications

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A watch tracks how long this node has observed each alert. It uses only the local clock and ignores the alerts' Since fields, which may
// come from other nodes' clocks.
type watch struct {
	times           Times
	startedAt       time.Time             // the start of the current uninterrupted series of checks
	lastCheck       time.Time             // the time of the last check
	lastStale       time.Time             // the last check at which this node's view was stale
	sightings       map[string]*sighting  // by alert id; includes recently ended alerts
	inOrder         []*sighting           // the values of sightings in list order, followed by the ended alerts
	lastDown        map[string]time.Time  // when each member was last unreachable or starting, by name
	lastRelayedDown time.Time             // when a member behind NAT was last unreachable
	openSince       map[string]time.Time  // when this node learned of each open notice, by alert id
	boots           map[api.NodeID]string // the boot id of each node
	lastBoot        time.Time             // when a new boot id was last seen
	cutOffID        string                // the id of the alert that this node cannot reach most members, or ""
	cutOffSince     time.Time             // when the current partition began
	lastCutOff      time.Time             // the last check at which cutOffID was set
	unstableLink    *sighting             // the cut-off alert if it is still listed although the members are back, or nil
}

// A sighting records when this node observed one alert.
type sighting struct {
	alert    api.Alert
	since    time.Time // the start of the alert's latest uninterrupted occurrence
	lastSeen time.Time // the last check that saw the alert
	// pendingSince is the start of an occurrence that has lasted for Hold and should be announced. It is reset to zero once the notices
	// of all receivers cover that occurrence.
	pendingSince time.Time
}

// observe records the current alerts and the state of the members. After a long gap between calls, it starts from scratch.
func (v *watch) observe(w *world.World, alerts []api.Alert) {
	if v.readiness(w.Now) == Idle {
		*v = watch{
			times:     v.times,
			startedAt: w.Now,
			sightings: map[string]*sighting{},
			lastDown:  map[string]time.Time{},
		}
	}
	if !w.IsCaughtUp() {
		v.lastStale = w.Now
	}

	active := v.recordSightings(w, alerts)
	ended := v.expireSightings(w.Now)
	v.inOrder = slices.Concat(active, ended)
	v.lastCheck = w.Now

	v.noteOwnLink(w, alerts)
	v.noteBoots(w)
	v.noteMembers(w)
}

// recordSightings records that the alerts are active now, and marks the ones that should be announced. It returns each
// alert's sighting, which tracks how long this node has seen the alert.
func (v *watch) recordSightings(w *world.World, alerts []api.Alert) []*sighting {
	active := make([]*sighting, 0, len(alerts))
	for _, alert := range alerts {
		current := v.sightings[alert.ID]
		switch {
		case current == nil:
			current = &sighting{since: w.Now}
			v.sightings[alert.ID] = current
		case current.lastSeen.Equal(w.Now):
			continue // the list has the id twice
		case !current.lastSeen.Equal(v.lastCheck):
			// The alert was absent at the previous check, so a new occurrence starts.
			current.since = w.Now
		}

		current.alert = alert
		current.lastSeen = w.Now
		if v.shouldAnnounce(w, current) {
			current.pendingSince = current.since
		}
		active = append(active, current)
	}
	return active
}

// shouldAnnounce reports whether an active alert is urgent, or has lasted long enough and this node's view is current.
func (v *watch) shouldAnnounce(w *world.World, current *sighting) bool {
	if isUrgent(current.alert) {
		return true
	}
	return v.isOldEnough(current) && w.IsCaughtUp()
}

// expireSightings forgets the alerts that ended long ago, and returns the ones that ended recently.
func (v *watch) expireSightings(now time.Time) (ended []*sighting) {
	for _, sighting := range v.inOrder {
		if sighting.lastSeen.Equal(now) {
			continue // the alert is still active
		}

		absence := now.Sub(sighting.lastSeen)
		if absence > v.times.Memory {
			delete(v.sightings, sighting.alert.ID)
			continue
		}

		// Drop the pending announcement. If the sender had died, this node would have taken over by now.
		if absence > v.times.Hold+v.times.Clear {
			sighting.pendingSince = time.Time{}
		}
		ended = append(ended, sighting)
	}
	return ended
}

// noteOwnLink records whether this node is cut off from the majority or has an unstable connection.
func (v *watch) noteOwnLink(w *world.World, alerts []api.Alert) {
	// If the node was connected at the previous check, a partition found below begins now.
	wasConnected := v.cutOffID == ""
	if wasConnected {
		v.cutOffSince = w.Now
	}

	v.cutOffID = ""
	v.unstableLink = nil
	for _, alert := range alerts {
		if alert.Kind != api.AlertNodeCutOff || alert.Node != w.NameOf(w.Self) {
			continue
		}

		if w.SeesHalfOfMembers() {
			// The members are reachable but the alert is still listed, so the connection counts as unstable.
			v.unstableLink = v.sightings[alert.ID]
		} else {
			v.cutOffID = alert.ID
			v.lastCutOff = w.Now
		}
	}
}

// noteBoots records the boot id of each node, and the time if any node is new or has restarted.
func (v *watch) noteBoots(w *world.World) {
	boots := map[api.NodeID]string{}
	for id, node := range w.Nodes {
		previous, known := v.boots[id]
		if !known || previous != node.Boot {
			v.lastBoot = w.Now
		}
		boots[id] = node.Boot
	}
	v.boots = boots
}

// noteMembers records which members are unreachable or starting, and forgets old entries.
func (v *watch) noteMembers(w *world.World) {
	maps.DeleteFunc(v.lastDown, func(_ string, at time.Time) bool { return w.Now.Sub(at) > v.times.Memory })

	for id, node := range w.Nodes {
		if !node.IsMember() {
			continue
		}
		if node.Up() && node.State != world.StateStarting {
			continue
		}

		v.lastDown[w.NameOf(id)] = w.Now
		behindNAT := node.Undialable || node.Relay != ""
		if behindNAT {
			v.lastRelayedDown = w.Now
		}
	}
}

// noteOpen records which alerts need no new notification. It takes the result of [watch.coveredIDs] for each receiver.
func (v *watch) noteOpen(coveredByReceiver []map[string]bool) {
	openSince := map[string]time.Time{}
	for _, covered := range coveredByReceiver {
		for id := range covered {
			openSince[id] = v.learnedAt(id)
		}
	}
	v.openSince = openSince

	// An announcement is no longer pending once the notices of all receivers cover it.
	for _, sighting := range v.inOrder {
		if allContain(coveredByReceiver, sighting.alert.ID) {
			sighting.pendingSince = time.Time{}
		}
	}
}

func allContain(sets []map[string]bool, id string) bool {
	for _, set := range sets {
		if !set[id] {
			return false
		}
	}
	return true
}

// readiness returns whether this node may send all notifications (Warm), only urgent ones and heartbeats (Cold), or none
// (Idle).
func (v *watch) readiness(now time.Time) Readiness {
	if v.lastCheck.IsZero() || now.Sub(v.lastCheck) > v.times.Clear {
		return Idle // the alerts have not been checked recently
	}

	justStarted := now.Sub(v.startedAt) < v.times.Hold
	staleView := v.lastStale.Equal(v.lastCheck)
	justCutOff := v.cutOffID != "" && v.lastCheck.Sub(v.cutOffSince) < v.times.Hold
	if justStarted || staleView || justCutOff {
		return Cold
	}
	return Warm
}

// isAboutOwnLink reports whether the notice is the other members' open report that this node is unreachable, while this node's connection
// is still unstable.
func (v *watch) isAboutOwnLink(notice record.Notice) bool {
	if v.unstableLink == nil || !notice.Active {
		return false
	}
	return notice.Alert.Kind == api.AlertNodeAway && notice.Alert.Node == v.unstableLink.alert.Node
}

// isOldEnough reports whether an alert is old enough to be announced: its latest occurrence has lasted for Hold, or it is urgent.
func (v *watch) isOldEnough(s *sighting) bool {
	return isUrgent(s.alert) || s.lastSeen.Sub(s.since) >= v.times.Hold
}

// isUrgent reports whether the alert is announced immediately, even by a Cold node. Agent crashes are urgent, because agents that keep
// crashing never become Warm.
func isUrgent(a api.Alert) bool { return a.Kind == api.AlertAgentCrashed }

// seesUrgent reports whether the node has lately seen an urgent alert.
func (v *watch) seesUrgent() bool {
	return slices.ContainsFunc(v.inOrder, func(s *sighting) bool { return isUrgent(s.alert) })
}

// activeSighting returns the sighting of the alert with the given id, or nil if the alert was not active at the last check.
func (v *watch) activeSighting(id string) *sighting {
	if s := v.sightings[id]; s != nil && s.lastSeen.Equal(v.lastCheck) {
		return s
	}
	return nil
}

// alertsToAnnounce returns the alerts that have lasted long enough to be sent. It skips the ids in covered.
func (v *watch) alertsToAnnounce(covered map[string]bool) (alerts []api.Alert) {
	var oldest time.Time
	for _, sighting := range v.inOrder {
		if sighting.pendingSince.IsZero() || covered[sighting.alert.ID] {
			continue
		}

		alerts = append(alerts, sighting.alert)
		if oldest.IsZero() || sighting.pendingSince.Before(oldest) {
			oldest = sighting.pendingSince
		}
	}
	if slices.ContainsFunc(alerts, isUrgent) {
		return alerts
	}

	// To batch notifications, wait for any alert that began at about the same time and is still too recent.
	for _, sighting := range v.inOrder {
		if covered[sighting.alert.ID] {
			continue
		}
		if v.isTooRecent(sighting) && sighting.since.Sub(oldest) <= v.times.Gather {
			return nil
		}
	}
	return alerts
}

// isTooRecent reports whether an alert is active but not yet old enough to be announced.
func (v *watch) isTooRecent(s *sighting) bool {
	return s.lastSeen.Equal(v.lastCheck) && !v.isOldEnough(s)
}

// recentSubjects returns the subjects (the About fields) of the active alerts that have no open notice and are still too recent to be
// announced.
func (v *watch) recentSubjects(open map[string]bool) map[string]bool {
	subjects := map[string]bool{}
	for _, sighting := range v.inOrder {
		if v.isTooRecent(sighting) && !open[sighting.alert.ID] {
			subjects[sighting.alert.About] = true
		}
	}
	return subjects
}
