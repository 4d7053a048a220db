package notifications

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// An Item is the part of a notification that concerns one alert. It is sent between nodes as JSON.
type Item struct {
	Alert api.Alert `json:"alert"`
	Over  bool      `json:"over,omitempty"`
	Times int       `json:"times,omitempty"` // occurrences since the last message; 0 when resolving an announced alert
	Again bool      `json:"again,omitempty"` // an earlier message has announced the alert

	// A node on release 0.4.0 that delivers a message on the sender's behalf ignores the fields below.
	Reminder bool          `json:"reminder,omitempty"` // the receiver already knows that the alert is active
	Partly   bool          `json:"partly,omitempty"`   // resolved, but another alert about the same subject is active
	Lasted   time.Duration `json:"lasted,omitempty"`   // the duration of a resolved alert; 0 if unknown
	SeenBy   string        `json:"seen_by,omitempty"`  // for a resolved alert, the name of the node that saw it begin
}

// dueItems returns an item for each notice with news for the receiver: an alert that has begun, recurred or been resolved since the last
// message.
func dueItems(w *world.World, notices []record.Notice) (items []Item) {
	// Collect the subjects that still have a problem. An only-relay alert does not mean that the relay is faulty.
	troubled := map[string]bool{}
	for _, n := range notices {
		if n.Open && !isDoubtful(w, n) && n.Alert.Kind != api.AlertOnlyRelay {
			troubled[n.Alert.About] = true
		}
	}

	for _, n := range notices {
		// Skip a notice if the receiver is up to date. The planted bug, which only the simulator sets, also skips recurrences.
		if n.Times == 0 && n.Open == n.Told || w.Bug == planted.HidesRelapses && n.Open && !n.SaidAt.IsZero() {
			continue
		}

		item := Item{Alert: n.Alert, Over: !n.Open, Times: n.Times, Again: !n.SaidAt.IsZero()}
		if n.Open {
			item.Times = max(n.Times, 1)
		} else {
			item.Partly = troubled[n.Alert.About]
			item.Lasted = max(n.EndedAt.Sub(n.Alert.Since), 0)
			item.SeenBy = w.Node(n.SeenBy).Name
		}
		items = append(items, item)
	}
	return items
}

// isDoubtful reports whether the notice may be an artifact of a partition and should not be announced. That is the case if only a cut-off
// node saw the alert, the receiver has not been told, and at least half of the members are reachable again.
func isDoubtful(w *world.World, n record.Notice) bool {
	return n.CutOff && !n.Told && w.SeesHalfOfMembers()
}

// week is both the number of daily reminders and the number of days between later reminders.
const week = 7

// reminders returns the reminders that are due, along with any that will be due within half of Remind. Batching them keeps the number of
// daily messages low.
func (v *watch) reminders(notices []record.Notice) (items []Item) {
	anyDue := false
	for _, n := range notices {
		// Remind only of announced alerts that are still active and have no other news pending.
		if !n.Open || !n.Told || n.Times > 0 || v.present(n.Alert.ID) == nil {
			continue
		}

		pause := v.times.Remind
		if n.Reminders >= week {
			pause *= week
		}
		if left := pause - v.looked.Sub(n.SaidAt); left <= v.times.Remind/2 {
			items = append(items, Item{Alert: n.Alert, Again: true, Reminder: true})
			anyDue = anyDue || left <= 0
		}
	}

	if !anyDue {
		return nil
	}
	return items
}

// confirmed drops the items about open alerts that this node no longer sees. It refreshes the message and command of the other items,
// since a notification may have waited for a long time.
func (v *watch) confirmed(items []Item) (out []Item) {
	for _, item := range items {
		s := v.present(item.Alert.ID)
		if s == nil && !item.Over && item.Alert.ID != tooMany.ID {
			continue
		}

		// Refresh the text only if that at most doubles the item's size.
		if s != nil && size(s.alert) <= 2*size(item.Alert) {
			since := item.Alert.Since
			item.Alert = s.alert
			item.Alert.Since = since
		}
		out = append(out, item)
	}
	return out
}

// ordered sorts the items of a message in place. Active alerts come before resolved ones, and each group is ordered by section.
func ordered(items []Item) []Item {
	order := func(i Item) int {
		if i.Over {
			return section(i.Alert) + aboutJobs + 1
		}
		return section(i.Alert)
	}
	slices.SortStableFunc(items, func(a, b Item) int { return cmp.Compare(order(a), order(b)) })
	return items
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
		i := slices.IndexFunc(notices, func(n record.Notice) bool { return n.Alert.ID == item.Alert.ID })
		if i < 0 { // another sender has removed the notice in the meantime
			i, notices = len(notices), append(notices, record.Notice{Alert: item.Alert})
		}

		n := &notices[i]
		switch {
		case item.Over:
			n.Reminders = 0
		case item.Reminder:
			n.Reminders++
		case item.Again && !n.Told:
			n.Relapses++
		}

		n.Told = !item.Over
		n.Unsure = false
		n.Times = max(n.Times-item.Times, 0)
		if !item.Over {
			n.SaidAt = recordTime(now)
		}
	}
	return notices
}
