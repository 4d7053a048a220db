package notifications

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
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

// tooMany is a placeholder for all alerts that exceed the size limit of the notices.
var tooMany = api.Alert{
	ID: "more", Kind: "more", About: "the cluster", Message: "too many alerts to report individually", Command: "orch status",
}

// update reconciles a receiver's notices with the alerts that this node has observed. It opens notices for new alerts, closes the notices
// of resolved alerts, and drops notices that are no longer needed. It modifies the slice in place and returns it.
func (v *watch) update(w *world.World, notices []record.Notice) []record.Notice {
	for i := range notices {
		n := &notices[i]
		if n.SaidAt.Sub(w.Now) > record.ClockLimit { // written by a clock that was ahead
			n.SaidAt = recordTime(w.Now)
		}

		// Reopen the notice if the alert returned before its resolution was known to be delivered.
		s := v.present(n.Alert.ID)
		if s != nil && !n.Open && (n.Told || n.Times > 0) {
			n.Open, n.Unsure = true, n.Told
		}

		// Announce the alert again if its cause has changed.
		if s != nil && hasNewCause(*n, s.alert) {
			n.Alert.Message = reason.Cut(s.alert.Message, maxSentence)
			n.Alert.Command = s.alert.Command
			n.Times = 1
			n.Relapses++
		}

		// Announce the alert again if the receiver may believe that it is resolved.
		if s != nil && n.Open && n.Unsure && v.isOldEnough(s) {
			n.Unsure, n.Times = false, max(n.Times, 1)
		}
	}

	notices, overflows := v.begin(w, notices)
	v.end(w, notices, overflows)

	// Keep a finished notice only while it is needed to recognize a recurrence or to damp flapping.
	return slices.DeleteFunc(notices, func(n record.Notice) bool {
		mayRelapse := !n.SaidAt.IsZero() && w.Now.Sub(later(n.SaidAt, n.EndedAt)).Abs() < v.times.Memory
		staysDamped := n.Relapses >= dampedAfter && v.seen[n.Alert.ID] != nil
		return settled(n) && !mayRelapse && !staysDamped
	})
}

// hasNewCause reports whether an announced run_missed alert now suggests a different command, which makes the advice sent earlier obsolete.
// Each change counts as a recurrence, so alternating causes produce only a few messages.
func hasNewCause(n record.Notice, a api.Alert) bool {
	told := n.Open && n.Told && n.Times == 0
	return told && a.Kind == api.AlertRunMissed && a.Command != n.Alert.Command && n.Relapses < dampedAfter
}

// begin opens a notice for each alert that is ready to be announced, and returns the updated notices. It also reports whether any alert was
// left out because of the size limit. A single placeholder notice represents such alerts.
func (v *watch) begin(w *world.World, notices []record.Notice) (_ []record.Notice, overflows bool) {
	covered := v.coveredIDs(notices)
	alerts := v.begun(covered)
	if len(alerts) == 0 {
		return notices, false
	}

	// Near the size limit, drop finished notices. Repeating a flapping alert is better than missing a new one.
	used := size(notices)
	if used > maxJobNotices-maxJobNotices/8 {
		notices = slices.DeleteFunc(notices, settled)
		used = size(notices)
	}

	indexByID := make(map[string]int, len(notices))
	for i, n := range notices {
		indexByID[n.Alert.ID] = i
	}

	// openNotice opens or reopens the alert's notice. It returns false if a new notice is needed and the limit is reached.
	openNotice := func(a api.Alert, limit int) bool {
		a.Message = reason.Cut(a.Message, maxSentence)
		i, known := indexByID[a.ID]
		if !known {
			if used >= limit {
				return false
			}
			used += size(record.Notice{Alert: a, SeenBy: w.Self, Open: true, Told: true, Unsure: true, Times: 1, SaidAt: w.Now})
			i, notices = len(notices), append(notices, record.Notice{})
		}

		n := &notices[i]
		n.Alert = a
		n.SeenBy = w.Self
		n.Open = true

		// Mark an alert that has been seen only during a partition, unless it is the alert about the partition itself.
		n.CutOff = v.cutOff != "" && v.cutOff != a.ID && (n.CutOff || n.Times == 0)
		n.Times++
		return true
	}

	for _, a := range alerts {
		limit := maxNotices
		if section(a) == aboutJobs {
			limit = maxJobNotices
		}
		overflows = !openNotice(a, limit) || overflows
	}

	if overflows && !covered[tooMany.ID] {
		a := tooMany
		a.Since = recordTime(w.Now)
		openNotice(a, used+1) // the placeholder is exempt from the limit
	}
	return notices, overflows
}

// end closes the notices of alerts that have been absent for long enough to count as resolved. To batch messages, it then also closes the
// notices that would be resolved within Gather. The placeholder for omitted alerts stays open while the notices overflow.
func (v *watch) end(w *world.World, notices []record.Notice, overflows bool) {
	ending := map[int]time.Time{} // the end time of each alert, by notice index
	anyOver := false

	// Keep a notice open while its subject has another alert that is not announced yet. The fault may only have changed its kind.
	unannounced := v.recentSubjects(openIDs(notices))
	for _, n := range notices {
		if v.suppresses(n) && v.present(n.Alert.ID) != nil {
			unannounced[n.Alert.About] = true
		}
	}

	for i, n := range notices {
		if !n.Open || unannounced[n.Alert.About] || overflows && n.Alert.ID == tooMany.ID {
			continue
		}
		needed := v.times.resolveDelay(n)
		if missing := v.missingFor(w, n); missing >= needed-v.times.Gather {
			ending[i] = w.Now.Add(-min(missing, needed)) // the alert could not be observed before then
			anyOver = anyOver || missing >= needed
		}
	}

	// Close nothing until at least one alert is fully resolved. Only the simulator sets the planted bug.
	if !anyOver || w.Bug == planted.NeverEndsAlerts {
		return
	}

	for i, at := range ending {
		n := &notices[i]
		n.Open = false
		n.EndedAt = recordTime(at)

		// Drop the pending announcement if the alert was an artifact of a partition, or another sender has already delivered it.
		if n.CutOff || n.Told && n.Times == 1 {
			n.Times = 0
		}
	}
}

// openIDs returns the set of alert ids that have an open notice.
func openIDs(notices []record.Notice) map[string]bool {
	open := map[string]bool{}
	for _, n := range notices {
		if n.Open {
			open[n.Alert.ID] = true
		}
	}
	return open
}

// size returns the length of the value's JSON encoding.
func size(v any) int {
	b, _ := json.Marshal(v) // a value that cannot be encoded fails again as a record
	return len(b)
}

// recordTime converts a time to the form stored in records: UTC, in whole seconds.
func recordTime(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

// settled reports whether the notice is finished: its alert is resolved and nothing remains to be sent.
func settled(n record.Notice) bool { return !n.Open && !n.Told && n.Times == 0 }
