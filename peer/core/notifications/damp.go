package notifications

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file damps flapping alerts. Package alerts keeps such an alert listed for five minutes after each occurrence. Its resolution must be
// announced within ten minutes, and DampedClear uses most of the remainder. DampedHold exceeds the five minutes by Hold, so that an
// occurrence of a few seconds does not cause two more messages.

// dampedAfter is the number of recurrences after which an alert is damped.
const dampedAfter = 3

// resolveDelay returns how long the notice's alert must be absent to count as resolved. The time is longer for a flapping alert.
func (t Times) resolveDelay(n record.Notice) time.Duration {
	if n.Relapses >= dampedAfter {
		return t.DampedClear
	}
	return t.Clear
}

// suppresses reports whether a recurrence of the alert should be muted, because the alert keeps coming and going.
func (v *watch) suppresses(notice record.Notice) bool {
	if notice.Active || notice.Relapses < dampedAfter {
		return false // only a closed notice that has recurred often is damped
	}
	if isUrgent(notice.Alert) || isRaisedAfterDelay(notice.Alert) {
		return false
	}
	sighting := v.sightings[notice.Alert.ID]
	if sighting == nil {
		return false
	}

	announcedRecently := v.lastCheck.Sub(notice.ReportedAt) < v.times.Memory
	brief := sighting.lastSeen.Sub(sighting.since) < v.times.DampedHold
	return announcedRecently && brief
}

// isRaisedAfterDelay reports whether the alert is of a kind that is raised only after the fault has affected users for
// minutes.
func isRaisedAfterDelay(a api.Alert) bool {
	return a.Kind == api.AlertServiceDown || a.Kind == api.AlertDomainFailing
}

// coveredIDs returns the ids of the alerts that must not start a new notification. An alert is covered if it is already
// being reported, or is muted because it flaps. An alert about this node's unstable connection is covered if other nodes
// report it.
func (v *watch) coveredIDs(notices []record.Notice) map[string]bool {
	covered := openIDs(notices)
	for _, notice := range notices {
		if v.suppresses(notice) {
			covered[notice.Alert.ID] = true
		}
	}
	if v.othersReportOwnLink(notices) {
		covered[v.unstableLink.alert.ID] = true
	}
	return covered
}

// othersReportOwnLink reports whether this node should keep quiet about its own unstable connection, because the other members have already
// reported it or still have time to do so.
func (v *watch) othersReportOwnLink(notices []record.Notice) bool {
	if v.unstableLink == nil {
		return false
	}
	return v.lastCheck.Sub(v.unstableLink.since) < 2*v.times.Hold || slices.ContainsFunc(notices, v.isAboutOwnLink)
}
