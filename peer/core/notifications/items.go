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

// An Item is what a message says of one alert. Its JSON goes over the wire.
type Item struct {
	Alert api.Alert `json:"alert"`
	Over  bool      `json:"over,omitempty"`
	Times int       `json:"times,omitempty"` // how often it has begun since the last message; 0 in the all-clear for one that was said
	Again bool      `json:"again,omitempty"` // an earlier message has said that it had begun

	// A node of 0.4.0 that calls for the sender ignores the fields below.
	Reminder bool          `json:"reminder,omitempty"` // the receiver knows that it lasts
	Partly   bool          `json:"partly,omitempty"`   // it is over, but another alert about the same thing goes on
	Lasted   time.Duration `json:"lasted,omitempty"`   // of one that is over; 0 if that is not known
	SeenBy   string        `json:"seen_by,omitempty"`  // of one that is over: the name of the node that saw it begin
}

// due returns what a receiver with these notices has not been told yet.
func due(w *world.World, notices []record.Notice) (items []Item) {
	troubled := map[string]bool{} // by About
	for _, n := range notices {
		if n.Open && !isDoubtful(w, n) && n.Alert.Kind != api.AlertOnlyRelay { // nothing is wrong with that relay
			troubled[n.Alert.About] = true
		}
	}

	for _, n := range notices {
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

// isDoubtful reports whether only a node that was cut off has seen the alert of n, and it is left unsaid now that the members are back.
func isDoubtful(w *world.World, n record.Notice) bool { return n.CutOff && !n.Told && w.SeesHalf() }

// week is the number of daily reminders, and of the days between the later ones.
const week = 7

// reminders returns the reminders that are due, along with any that will be due within half of Remind. Batching them keeps the number of
// daily messages low.
func (v *watch) reminders(notices []record.Notice) (items []Item) {
	anyDue := false
	for _, n := range notices {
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
		if s != nil && size(s.alert) <= 2*size(item.Alert) {
			since := item.Alert.Since
			item.Alert = s.alert
			item.Alert.Since = since
		}
		out = append(out, item)
	}
	return out
}

// ordered sorts the items of a message: first what lasts, and of that first nodes, then data, then jobs.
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

func section(a api.Alert) int {
	switch {
	case a.Volume != "":
		return aboutData
	case a.Job != "":
		return aboutJobs
	}
	return aboutNodes
}

// said returns the notices after the receiver has taken a message with these items. It changes the given ones.
func said(notices []record.Notice, items []Item, now time.Time) []record.Notice {
	for _, item := range items {
		i := slices.IndexFunc(notices, func(n record.Notice) bool { return n.Alert.ID == item.Alert.ID })
		if i < 0 { // another sender has been at work meanwhile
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
			n.SaidAt = wall(now)
		}
	}
	return notices
}
