package notifications

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Size limits for the notices of one receiver, in bytes of JSON. A record can hold twice as much.
const (
	maxNotices    = 256 << 10
	maxJobNotices = 192 << 10 // lower, to reserve space for alerts about nodes and data
	maxSentence   = 400
)

// overflowAlert is a placeholder for all alerts that exceed the size limit of the notices.
var overflowAlert = api.Alert{
	ID:      "more",
	Kind:    "more",
	About:   "the cluster",
	Message: "too many alerts to report individually",
	Command: "orch status",
}

// update reconciles a receiver's notices with the alerts that this node has observed. It opens notices for new alerts, closes the notices
// of resolved alerts, and drops notices that are no longer needed. It modifies the slice in place and returns it.
func (v *watch) update(w *world.World, notices []record.Notice) []record.Notice {
	for i := range notices {
		notice := &notices[i]
		if notice.ReportedAt.Sub(w.Now) > record.MaxClockSkew { // written by a clock that was ahead
			notice.ReportedAt = recordTime(w.Now)
		}
		if sighting := v.activeSighting(notice.Alert.ID); sighting != nil {
			v.updateActiveNotice(notice, sighting)
		}
	}

	updated, overflows := v.openNotices(w, notices)
	v.closeNotices(w, updated, overflows)
	return slices.DeleteFunc(updated, func(notice record.Notice) bool { return v.canForget(notice, w.Now) })
}

// updateActiveNotice decides whether an active alert that already has a notice must be announced again. If so, it sets
// UnreportedCount, which puts the alert into the next message.
func (v *watch) updateActiveNotice(notice *record.Notice, current *sighting) {
	// Reopen the notice if the alert returned before its resolution was known to be delivered.
	resolutionPending := notice.ReportedActive || notice.UnreportedCount > 0
	if !notice.Active && resolutionPending {
		notice.Active = true
		notice.ReportUncertain = notice.ReportedActive
	}

	// Announce the alert again if its cause has changed.
	if hasNewCause(*notice, current.alert) {
		notice.Alert.Message = reason.Cut(current.alert.Message, maxSentence)
		notice.Alert.Command = current.alert.Command
		notice.UnreportedCount = 1
		notice.Relapses++
	}

	// Announce the alert again if the receiver may believe that it is resolved.
	if notice.Active && notice.ReportUncertain && v.isOldEnough(current) {
		notice.ReportUncertain = false
		notice.UnreportedCount = max(notice.UnreportedCount, 1)
	}
}

// canForget reports whether the record of a resolved alert can be deleted.
func (v *watch) canForget(notice record.Notice, now time.Time) bool {
	if !isFinished(notice) {
		return false
	}
	if notice.Relapses >= dampedAfter && v.sightings[notice.Alert.ID] != nil {
		return false // the notice still damps a flapping alert
	}
	if notice.ReportedAt.IsZero() {
		return true // the alert was never announced
	}

	// Keep the notice for a while to recognize a recurrence.
	lastActivity := later(notice.ReportedAt, notice.EndedAt)
	return now.Sub(lastActivity).Abs() >= v.times.Memory
}

// hasNewCause reports whether an alert about a missed run must be sent again, because it now suggests a different command.
func hasNewCause(notice record.Notice, alert api.Alert) bool {
	if alert.Kind != api.AlertRunMissed {
		return false
	}

	// Each change counts as a recurrence, so alternating causes produce only a few messages.
	if notice.Relapses >= dampedAfter {
		return false
	}

	announced := notice.Active && notice.ReportedActive && notice.UnreportedCount == 0
	return announced && alert.Command != notice.Alert.Command
}

// openNotices opens a notice for each alert that is ready to be announced, and returns the updated notices. It also reports whether any
// alert was left out because of the size limit.
func (v *watch) openNotices(w *world.World, notices []record.Notice) ([]record.Notice, bool) {
	covered := v.coveredIDs(notices)
	alerts := v.alertsToAnnounce(covered)
	if len(alerts) == 0 {
		return notices, false
	}

	list := newNoticeList(notices)
	overflows := false
	for _, alert := range alerts {
		if list.fits(alert) {
			v.openNotice(w, list, alert)
		} else {
			overflows = true
		}
	}

	// One placeholder, which is exempt from the limit, represents the alerts that were left out.
	if overflows && !covered[overflowAlert.ID] {
		placeholder := overflowAlert
		placeholder.Since = recordTime(w.Now)
		v.openNotice(w, list, placeholder)
	}
	return list.notices, overflows
}

// openNotice marks the alert as active in the list, so that the webhook's next message announces it.
func (v *watch) openNotice(w *world.World, list *noticeList, alert api.Alert) {
	alert.Message = reason.Cut(alert.Message, maxSentence)
	notice := list.findOrAdd(w, alert)
	notice.Alert = alert
	notice.SeenBy = w.Self
	notice.Active = true

	// Mark an alert that has been seen only during a partition, unless it is the alert about the partition itself.
	seenInPartition := v.cutOffID != "" && v.cutOffID != alert.ID
	seenWhileConnected := notice.UnreportedCount != 0 && !notice.SeenOnlyWhileCutOff
	notice.SeenOnlyWhileCutOff = seenInPartition && !seenWhileConnected

	notice.UnreportedCount++
}

// A noticeList holds a receiver's notices while new ones are added, and tracks their size.
type noticeList struct {
	notices   []record.Notice
	indexByID map[string]int // of the notices that the list started with
	size      int            // in bytes of JSON
}

// newNoticeList returns a list of the given notices. It may modify the slice.
func newNoticeList(notices []record.Notice) *noticeList {
	list := &noticeList{notices: notices, size: jsonSize(notices)}

	// Near the size limit, drop finished notices. Repeating a flapping alert is better than missing a new one.
	const nearlyFull = maxJobNotices - maxJobNotices/8
	if list.size > nearlyFull {
		list.notices = slices.DeleteFunc(list.notices, isFinished)
		list.size = jsonSize(list.notices)
	}

	list.indexByID = make(map[string]int, len(list.notices))
	for i, notice := range list.notices {
		list.indexByID[notice.Alert.ID] = i
	}
	return list
}

// fits reports whether the alert already has a notice, or the size limit allows a new one.
func (l *noticeList) fits(alert api.Alert) bool {
	if _, ok := l.indexByID[alert.ID]; ok {
		return true
	}
	if section(alert) == aboutJobs {
		return l.size < maxJobNotices
	}
	return l.size < maxNotices
}

// findOrAdd returns the notice that tracks what the webhook was told about the alert. If there is none, it appends an
// empty notice for the caller to fill in.
func (l *noticeList) findOrAdd(w *world.World, alert api.Alert) *record.Notice {
	if i, ok := l.indexByID[alert.ID]; ok {
		return &l.notices[i]
	}

	// Count the size of a filled-in notice toward the limit, because those fields are set later.
	filled := record.Notice{Alert: alert, SeenBy: w.Self, Active: true, ReportedActive: true, ReportUncertain: true, UnreportedCount: 1, ReportedAt: w.Now}
	l.size += jsonSize(filled)

	l.notices = append(l.notices, record.Notice{})
	return &l.notices[len(l.notices)-1]
}

// closeNotices marks the alerts that have disappeared as resolved. It waits until one alert has been absent for long
// enough. Alerts that are nearly due are then resolved too, so that they share one message.
func (v *watch) closeNotices(w *world.World, notices []record.Notice, overflows bool) {
	candidates := v.closableNotices(notices, overflows)
	isResolved := func(notice *record.Notice) bool { return v.missingFor(w, *notice) >= v.times.resolveDelay(*notice) }
	if !slices.ContainsFunc(candidates, isResolved) {
		return
	}

	for _, notice := range candidates {
		absence := v.missingFor(w, *notice)
		delay := v.times.resolveDelay(*notice)
		if absence >= delay-v.times.Gather {
			endedAgo := min(absence, delay) // the alert could not be observed before then
			closeNotice(notice, w.Now.Add(-endedAgo))
		}
	}
}

// closableNotices returns the open notices that may be marked as resolved once their alerts have disappeared. The
// overflows flag says that some alerts were left out because of the size limit.
func (v *watch) closableNotices(notices []record.Notice, overflows bool) []*record.Notice {
	unannounced := v.unannouncedSubjects(notices)
	closable := make([]*record.Notice, 0, len(notices))
	for i, notice := range notices {
		if !notice.Active {
			continue
		}
		if unannounced[notice.Alert.About] {
			continue // the subject has a new alert, so the fault may only have changed its kind
		}
		if overflows && notice.Alert.ID == overflowAlert.ID {
			continue // the placeholder stays open while alerts are left out
		}
		closable = append(closable, &notices[i])
	}
	return closable
}

// unannouncedSubjects returns the subjects of the active alerts that are too recent to be announced or are suppressed.
func (v *watch) unannouncedSubjects(notices []record.Notice) map[string]bool {
	subjects := v.recentSubjects(openIDs(notices))
	for _, notice := range notices {
		if v.suppresses(notice) && v.activeSighting(notice.Alert.ID) != nil {
			subjects[notice.Alert.About] = true
		}
	}
	return subjects
}

// closeNotice marks the notice's alert as resolved.
func closeNotice(notice *record.Notice, endedAt time.Time) {
	notice.Active = false
	notice.EndedAt = recordTime(endedAt)

	// Drop the pending announcement if the alert was an artifact of a partition, or another sender has already delivered it.
	alreadyDelivered := notice.ReportedActive && notice.UnreportedCount == 1
	if notice.SeenOnlyWhileCutOff || alreadyDelivered {
		notice.UnreportedCount = 0
	}
}

// openIDs returns the set of alert ids that have an open notice.
func openIDs(notices []record.Notice) map[string]bool {
	open := map[string]bool{}
	for _, n := range notices {
		if n.Active {
			open[n.Alert.ID] = true
		}
	}
	return open
}

// jsonSize returns the length of the value's JSON encoding.
func jsonSize(v any) int {
	b, _ := json.Marshal(v) // a value that cannot be encoded fails again as a record
	return len(b)
}

// recordTime converts a time to the form stored in records: UTC, in whole seconds.
func recordTime(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

// isFinished reports whether the notice's alert is resolved and nothing remains to be sent.
func isFinished(n record.Notice) bool {
	return !n.Active && !n.ReportedActive && n.UnreportedCount == 0
}
