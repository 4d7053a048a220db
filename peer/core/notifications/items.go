package notifications

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// An Item is the part of a notification that concerns one alert. It is sent between nodes as JSON.
type Item struct {
	Alert           api.Alert `json:"alert"`
	Resolved        bool      `json:"over,omitempty"`
	Occurrences     int       `json:"times,omitempty"` // occurrences since the last message; 0 when resolving an announced alert
	AnnouncedBefore bool      `json:"again,omitempty"` // an earlier message has announced the alert

	Reminder       bool          `json:"reminder,omitempty"` // the receiver already knows that the alert is active
	PartlyResolved bool          `json:"partly,omitempty"`   // resolved, but another alert about the same subject is active
	Lasted         time.Duration `json:"lasted,omitempty"`   // the duration of a resolved alert; 0 if unknown
	SeenBy         string        `json:"seen_by,omitempty"`  // for a resolved alert, the name of the node that saw it begin
}

// dueItems returns what a webhook has not been told yet: the alerts that have begun, recurred or been resolved since its
// last message.
func dueItems(w *world.World, notices []record.Notice) (items []Item) {
	troubled := troubledSubjects(w, notices)
	for _, notice := range notices {
		if !hasNews(notice) {
			continue
		}

		announcedBefore := !notice.ReportedAt.IsZero()

		item := Item{Alert: notice.Alert, AnnouncedBefore: announcedBefore}
		if notice.Active {
			item.Occurrences = max(notice.UnreportedCount, 1) // an active alert has occurred at least once
		} else {
			item.Resolved = true
			item.Occurrences = notice.UnreportedCount
			item.PartlyResolved = troubled[notice.Alert.About]
			item.Lasted = max(notice.EndedAt.Sub(notice.Alert.Since), 0)
			item.SeenBy = w.Node(notice.SeenBy).Name
		}
		items = append(items, item)
	}
	return items
}

// hasNews reports whether the notice has unreported occurrences, or its state differs from what the receiver was last told.
func hasNews(notice record.Notice) bool {
	opened := notice.Active && !notice.ReportedActive
	resolved := !notice.Active && notice.ReportedActive
	return notice.UnreportedCount != 0 || opened || resolved
}

// troubledSubjects returns the nodes, jobs and other subjects that still have an active alert, keyed by [api.Alert.About].
func troubledSubjects(w *world.World, notices []record.Notice) map[string]bool {
	subjects := map[string]bool{}
	for _, notice := range notices {
		if notice.Alert.Kind == api.AlertOnlyRelay {
			continue // this alert does not mean that the relay is faulty
		}
		if notice.Active && !mayBePartitionArtifact(w, notice) {
			subjects[notice.Alert.About] = true
		}
	}
	return subjects
}

// mayBePartitionArtifact reports whether the notice may be an artifact of a partition and should not be announced. That is
// the case if only a cut-off node saw the alert, the receiver has not been told, and at least half of the members are
// reachable again.
func mayBePartitionArtifact(w *world.World, n record.Notice) bool {
	return n.SeenOnlyWhileCutOff && !n.ReportedActive && w.SeesHalfOfMembers()
}

// week is both the number of daily reminders and the number of days between later reminders.
const week = 7

// reminders returns the reminders to send. Once one is due, it includes all that will be due soon, to keep the number of messages low.
func (v *watch) reminders(notices []record.Notice) (items []Item) {
	anyDue := false
	for _, notice := range notices {
		if !v.needsReminders(notice) {
			continue
		}

		dueIn := v.times.reminderInterval(notice) - v.lastCheck.Sub(notice.ReportedAt)
		if dueIn <= 0 {
			anyDue = true
		}
		if dueIn <= v.times.Remind/2 {
			items = append(items, Item{Alert: notice.Alert, AnnouncedBefore: true, Reminder: true})
		}
	}

	if !anyDue {
		return nil
	}
	return items
}

// needsReminders reports whether the notice's alert has been announced, is still active, and has no other news pending.
func (v *watch) needsReminders(notice record.Notice) bool {
	if notice.UnreportedCount > 0 {
		return false
	}
	return notice.Active && notice.ReportedActive && v.activeSighting(notice.Alert.ID) != nil
}

// reminderInterval returns the time between two reminders: daily at first, then weekly.
func (t Times) reminderInterval(notice record.Notice) time.Duration {
	if notice.Reminders >= week {
		return week * t.Remind
	}
	return t.Remind
}

// refreshItems updates the alerts in a message that may have waited for a long time. An active alert gets its current
// text, or is dropped if this node no longer sees it.
func (v *watch) refreshItems(items []Item) (out []Item) {
	for _, item := range items {
		sighting := v.activeSighting(item.Alert.ID)
		if sighting == nil {
			// Resolved alerts and the overflow placeholder are not expected to be seen.
			if item.Resolved || item.Alert.ID == overflowAlert.ID {
				out = append(out, item)
			}
			continue
		}

		// Refresh the text only if that at most doubles the item's size.
		current := sighting.alert
		if jsonSize(current) <= 2*jsonSize(item.Alert) {
			current.Since = item.Alert.Since
			item.Alert = current
		}
		out = append(out, item)
	}
	return out
}

// sortItems sorts the items of a message in place. Active alerts come before resolved ones, and each group is ordered by section.
func sortItems(items []Item) {
	slices.SortStableFunc(items, func(a, b Item) int {
		switch {
		case !a.Resolved && b.Resolved:
			return -1
		case a.Resolved && !b.Resolved:
			return 1
		}
		return cmp.Compare(section(a.Alert), section(b.Alert))
	})
}

// The sections of a message.
const (
	aboutNodes = iota
	aboutData
	aboutJobs
)

// section returns the section of a message in which the alert belongs.
func section(a api.Alert) int {
	switch {
	case a.Volume != "":
		return aboutData
	case a.Job != "":
		return aboutJobs
	}
	return aboutNodes
}

// markSent updates the notices after the receiver has accepted a message with the given items. It modifies the slice in place and returns
// it.
func markSent(notices []record.Notice, items []Item, now time.Time) []record.Notice {
	for _, item := range items {
		i := slices.IndexFunc(notices, func(notice record.Notice) bool { return notice.Alert.ID == item.Alert.ID })
		if i < 0 { // another sender has removed the notice in the meantime
			i = len(notices)
			notices = append(notices, record.Notice{Alert: item.Alert})
		}
		markItemSent(&notices[i], item, now)
	}
	return notices
}

// markItemSent updates an alert's notice after the webhook has accepted a message about that alert.
func markItemSent(notice *record.Notice, item Item, now time.Time) {
	notice.ReportUncertain = false
	notice.UnreportedCount = max(notice.UnreportedCount-item.Occurrences, 0) // the occurrences that remain to be reported

	if item.Resolved {
		notice.ReportedActive = false
		notice.Reminders = 0
		return
	}

	isRecurrence := item.AnnouncedBefore && !notice.ReportedActive
	if item.Reminder {
		notice.Reminders++
	} else if isRecurrence {
		notice.Relapses++
	}
	notice.ReportedActive = true
	notice.ReportedAt = recordTime(now)
}
