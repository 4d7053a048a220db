package notifications

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file damps alerts that keep coming back. Package alerts lists such an alert for five minutes after each spell. DampedClear
// uses up most of the rest of the ten minutes within which its end has to be said. DampedHold exceeds those five minutes by Hold, so
// that a spell of seconds does not make two more messages.

// dampedAfter is the relapse after which an alert is damped.
const dampedAfter = 3

// clearOf returns for how long the alert of n has to be missing to be over.
func (t Times) clearOf(n record.Notice) time.Duration {
	if n.Relapses >= dampedAfter {
		return t.DampedClear
	}
	return t.Clear
}

// holdsBack reports whether the alert of n is damped, and has come back too soon and too briefly to be said again.
func (v *watch) holdsBack(n record.Notice) bool {
	s := v.seen[n.Alert.ID]
	if s == nil || n.Open || n.Relapses < dampedAfter || isUrgent(n.Alert) || isListedLate(n.Alert) {
		return false
	}
	return v.looked.Sub(n.SaidAt) < v.times.Memory && s.last.Sub(s.since) < v.times.DampedHold
}

// isListedLate reports whether users have felt the fault for minutes when a begins.
func isListedLate(a api.Alert) bool {
	return a.Kind == api.AlertServiceDown || a.Kind == api.AlertDomainFailing
}

// coveredIDs returns the ids of the alerts for which no notice is to be opened: they have an open one, are held back, or are left
// to the other side.
func (v *watch) coveredIDs(notices []record.Notice) map[string]bool {
	covered := openIDs(notices)
	for _, n := range notices {
		if v.holdsBack(n) {
			covered[n.Alert.ID] = true
		}
	}
	if v.leavesLineToOthers(notices) {
		covered[v.flaky.alert.ID] = true
	}
	return covered
}

// leavesLineToOthers reports whether this node's line comes and goes, and the other members have said so, or still may.
func (v *watch) leavesLineToOthers(notices []record.Notice) bool {
	if v.flaky == nil {
		return false
	}
	return v.looked.Sub(v.flaky.since) < 2*v.times.Hold || slices.ContainsFunc(notices, v.isOfOwnLine)
}
