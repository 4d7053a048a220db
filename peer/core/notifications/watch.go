package notifications

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A watch tracks how long this node has observed each alert. It uses only the local clock and ignores the alerts' Since fields, which may
// come from other nodes' clocks.
type watch struct {
	times         Times
	began         time.Time             // the start of the current uninterrupted series of checks
	looked        time.Time             // the time of the last check
	stale         time.Time             // the last check at which this node's view was stale
	seen          map[string]*sighting  // by alert id; includes recently ended alerts
	listed        []*sighting           // the values of seen in list order, followed by the ended alerts
	awayAt        map[string]time.Time  // when each member was last unreachable or starting, by name
	relayedAwayAt time.Time             // when a member behind NAT was last unreachable
	openAt        map[string]time.Time  // when this node learned of each open notice, by alert id
	boots         map[api.NodeID]string // the boot id of each node
	booted        time.Time             // when a new boot id was last seen
	cutOff        string                // the id of the alert that this node cannot reach most members, or ""
	cutAt         time.Time             // when the current cutOff began
	cutTo         time.Time             // the last check at which cutOff was set
	flaky         *sighting             // the cut-off alert if it is still listed although the members are back, or nil
}

// A sighting records when this node observed one alert.
type sighting struct {
	alert api.Alert
	since time.Time // the start of the alert's latest uninterrupted occurrence
	last  time.Time // the last check that saw the alert
	// lasted is the start of an occurrence that has lasted for Hold and should be announced. It is reset to zero once the notices of all
	// receivers cover that occurrence.
	lasted time.Time
}

// observe records the current alerts, tracks how long each one has been continuously active, and marks the alerts that have lasted long
// enough to be announced. After a long gap between calls, it starts from scratch.
func (v *watch) observe(w *world.World, alerts []api.Alert) {
	now := w.Now
	if v.readiness(now) == Idle {
		*v = watch{times: v.times, began: now, seen: map[string]*sighting{}, awayAt: map[string]time.Time{}}
	}
	if !w.IsCurrent() {
		v.stale = now
	}

	listed := make([]*sighting, 0, len(v.listed))
	for _, a := range alerts {
		s := v.seen[a.ID]
		switch {
		case s == nil:
			s = &sighting{since: now}
			v.seen[a.ID] = s
		case s.last.Equal(now):
			continue // the list has the id twice
		case !s.last.Equal(v.looked):
			// The alert was absent at the previous check, so a new occurrence starts.
			s.since = now
		}

		s.alert = a
		s.last = now
		listed = append(listed, s)

		// Mark the alert as ready to be announced. Only the simulator sets the planted bug.
		if isUrgent(a) || v.isOldEnough(s) && w.IsCurrent() || w.Bug == planted.SaysAlertsAtOnce {
			s.lasted = s.since
		}
	}

	// Remember ended alerts for a while.
	for _, s := range v.listed {
		// Drop the pending announcement. If the sender had died, this node would have taken over by now.
		if now.Sub(s.last) > v.times.Hold+v.times.Clear {
			s.lasted = time.Time{}
		}
		if now.Sub(s.last) > v.times.Memory {
			delete(v.seen, s.alert.ID)
		} else if !s.last.Equal(now) {
			listed = append(listed, s)
		}
	}

	v.looked, v.listed = now, listed
	v.noteMembers(w, alerts)
}

// noteMembers records which members are unreachable or have restarted, and whether this node is cut off from the majority.
func (v *watch) noteMembers(w *world.World, alerts []api.Alert) {
	if v.cutOff == "" {
		v.cutAt = w.Now
	}

	v.cutOff = ""
	v.flaky = nil
	for _, a := range alerts {
		switch {
		case a.Kind != api.AlertNodeCutOff || a.Node != w.NameOf(w.Self):
			// The alert is not about this node being cut off.
		case w.SeesHalfOfMembers():
			// The members are reachable but the alert is still listed, so the connection counts as unstable.
			v.flaky = v.seen[a.ID]
		default:
			v.cutOff = a.ID
			v.cutTo = w.Now
		}
	}

	maps.DeleteFunc(v.awayAt, func(_ string, at time.Time) bool { return w.Now.Sub(at) > v.times.Memory })

	before := v.boots
	v.boots = map[api.NodeID]string{}
	for id, n := range w.Nodes {
		if boot, known := before[id]; !known || boot != n.Boot {
			v.booted = w.Now
		}
		v.boots[id] = n.Boot
		if n.IsMember() && (!n.Up() || n.State == world.StateStarting) {
			v.awayAt[w.NameOf(id)] = w.Now
			if n.Undialable || n.Via != "" {
				v.relayedAwayAt = w.Now
			}
		}
	}
}

// noteOpen takes one set of alert ids per receiver: the alerts that have an open notice or are suppressed. It records when this node first
// saw each id, and clears the pending announcement of every alert that is in all of the sets.
func (v *watch) noteOpen(opens []map[string]bool) {
	openAt := map[string]time.Time{}
	for _, open := range opens {
		for id := range open {
			openAt[id] = cmp.Or(v.openAt[id], v.looked)
		}
	}
	v.openAt = openAt

	for _, s := range v.listed {
		if !slices.ContainsFunc(opens, func(open map[string]bool) bool { return !open[s.alert.ID] }) {
			s.lasted = time.Time{}
		}
	}
}

// readiness returns how well prepared this node is to send. It is Idle if it has not checked the alerts recently. It is Cold if it has
// watched for less than Hold, has a stale view, or was cut off less than Hold ago. Otherwise it is Warm.
func (v *watch) readiness(now time.Time) Readiness {
	switch {
	case v.looked.IsZero() || now.Sub(v.looked) > v.times.Clear:
		return Idle
	case now.Sub(v.began) < v.times.Hold, v.stale.Equal(v.looked):
		return Cold
	case v.cutOff != "" && v.looked.Sub(v.cutAt) < v.times.Hold:
		return Cold
	}
	return Warm
}

// isAboutOwnLink reports whether the notice is the other members' open report that this node is unreachable, while this node's connection
// is still unstable.
func (v *watch) isAboutOwnLink(n record.Notice) bool {
	return v.flaky != nil && n.Open && n.Alert.Kind == api.AlertNodeAway && n.Alert.Node == v.flaky.alert.Node
}

// isOldEnough reports whether an alert is old enough to be announced: its latest occurrence has lasted for Hold, or it is urgent.
func (v *watch) isOldEnough(s *sighting) bool {
	return isUrgent(s.alert) || s.last.Sub(s.since) >= v.times.Hold
}

// isUrgent reports whether the alert is announced immediately, even by a Cold node. Agent crashes are urgent, because agents that keep
// crashing never become Warm.
func isUrgent(a api.Alert) bool { return a.Kind == api.AlertAgentCrashed }

// seesUrgent reports whether the node has lately seen an urgent alert.
func (v *watch) seesUrgent() bool {
	return slices.ContainsFunc(v.listed, func(s *sighting) bool { return isUrgent(s.alert) })
}

// present returns the sighting of the alert with the given id, or nil if the alert was not active at the last check.
func (v *watch) present(id string) *sighting {
	if s := v.seen[id]; s != nil && s.last.Equal(v.looked) {
		return s
	}
	return nil
}

// begun returns the alerts that have lasted long enough and have no open notice. To batch notifications, it returns nothing while an
// alert that began at about the same time is still too young, unless some alert is urgent.
func (v *watch) begun(open map[string]bool) (alerts []api.Alert) {
	var oldest time.Time
	for _, s := range v.listed {
		if !s.lasted.IsZero() && !open[s.alert.ID] {
			alerts = append(alerts, s.alert)
			if oldest.IsZero() || s.lasted.Before(oldest) {
				oldest = s.lasted
			}
		}
	}

	if slices.ContainsFunc(alerts, isUrgent) {
		return alerts
	}

	for _, s := range v.listed {
		if s.last.Equal(v.looked) && !v.isOldEnough(s) && !open[s.alert.ID] && s.since.Sub(oldest) <= v.times.Gather {
			return nil
		}
	}
	return alerts
}

// recentSubjects returns the subjects (the About fields) of the active alerts that have no open notice and are still too recent to be
// announced.
func (v *watch) recentSubjects(open map[string]bool) map[string]bool {
	about := map[string]bool{}
	for _, s := range v.listed {
		if s.last.Equal(v.looked) && !v.isOldEnough(s) && !open[s.alert.ID] {
			about[s.alert.About] = true
		}
	}
	return about
}
