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

// A watch is what one node has seen of the alerts. It goes by that node's clock alone, and not by their Since, which may come from
// any other.
type watch struct {
	times         Times
	began         time.Time             // the first look of those that have followed each other without a gap
	looked        time.Time             // the last look
	stale         time.Time             // the last look at which the view of this node was not current
	seen          map[string]*sighting  // by the id of the alert; also of those that have ended lately
	listed        []*sighting           // those of seen, in the order of the list of alerts, and then those that have ended
	awayAt        map[string]time.Time  // by name: when a member was last away or starting
	relayedAwayAt time.Time             // when a member behind NAT was last away
	openAt        map[string]time.Time  // by the id of the alert: since when this node has known of an open notice
	boots         map[api.NodeID]string // of all nodes
	booted        time.Time             // when one of these was last new
	cutOff        string                // the id of the alert that this node misses most members, or ""
	cutAt         time.Time             // since when there is a cutOff, if there is one
	cutTo         time.Time             // the last look with a cutOff
	flaky         *sighting             // of that alert, while it is listed although the members are back; or nil
}

// A sighting is what a node has seen of one alert.
type sighting struct {
	alert api.Alert
	since time.Time // the first look of the last row of looks that saw it
	last  time.Time // the last look that saw it
	// lasted is the since of a row that has reached Hold. It is zero again once the notices of all receivers have that row.
	lasted time.Time
}

// look notes the alerts that there are in w.
func (v *watch) look(w *world.World, alerts []api.Alert) {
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
			s.since = now
		}

		s.alert = a
		s.last = now
		listed = append(listed, s)
		if isUrgent(a) || v.ripe(s) && w.IsCurrent() || w.Bug == planted.SaysAlertsAtOnce {
			s.lasted = s.since
		}
	}

	for _, s := range v.listed {
		if now.Sub(s.last) > v.times.Hold+v.times.Clear { // by now this node would have taken over from a dead sender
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

// noteMembers notes which members are away or have restarted, and whether this node is cut off from most of them.
func (v *watch) noteMembers(w *world.World, alerts []api.Alert) {
	if v.cutOff == "" {
		v.cutAt = w.Now
	}

	v.cutOff = ""
	v.flaky = nil
	for _, a := range alerts {
		switch {
		case a.Kind != api.AlertNodeCutOff || a.Node != w.NameOf(w.Self):
		case w.SeesHalf():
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

// noteOpen takes in the ids of the open notices of each receiver, with those that are held back.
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

// readiness returns how fit the node is to send. After a long gap between two looks it starts anew.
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

// isOfOwnLine reports whether n is what the other members have seen of this node's line, which still comes and goes.
func (v *watch) isOfOwnLine(n record.Notice) bool {
	return v.flaky != nil && n.Open && n.Alert.Kind == api.AlertNodeAway && n.Alert.Node == v.flaky.alert.Node
}

// ripe reports whether the last row of looks that saw s has reached Hold, or need not.
func (v *watch) ripe(s *sighting) bool {
	return isUrgent(s.alert) || s.last.Sub(s.since) >= v.times.Hold
}

// isUrgent reports whether a is said without Hold, and by a Cold node too. Agents that keep crashing never become Warm.
func isUrgent(a api.Alert) bool { return a.Kind == api.AlertAgentCrashed }

// seesUrgent reports whether the node has lately seen an urgent alert.
func (v *watch) seesUrgent() bool {
	return slices.ContainsFunc(v.listed, func(s *sighting) bool { return isUrgent(s.alert) })
}

// present returns the sighting of the alert with that id if the last look saw it, and otherwise nil.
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
		if s.last.Equal(v.looked) && !v.ripe(s) && !open[s.alert.ID] && s.since.Sub(oldest) <= v.times.Gather {
			return nil
		}
	}
	return alerts
}

// young returns the About of each alert that is too young to be said, and not open.
func (v *watch) young(open map[string]bool) map[string]bool {
	about := map[string]bool{}
	for _, s := range v.listed {
		if s.last.Equal(v.looked) && !v.ripe(s) && !open[s.alert.ID] {
			about[s.alert.About] = true
		}
	}
	return about
}
