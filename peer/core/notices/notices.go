package notices

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Limits of the notices of one receiver, in bytes of JSON. A record may have twice as much.
const (
	maxNotices    = 256 << 10
	maxJobNotices = 192 << 10 // alerts about jobs leave room for those about nodes and data
	maxSentence   = 400
)

// tooMany stands for all alerts that have no room among the notices.
var tooMany = api.Alert{
	ID: "more", Kind: "more", About: "the cluster", Message: "there are more alerts than messages can follow", Command: "orch status",
}

// merge returns what a receiver was told by the senders that have written the records all. The caller owns the result.
func merge(all []*record.Delivery) (out record.Delivery) {
	var ids []string // of the alerts, in the order in which they first appear
	versions := map[string][]record.Notice{}
	for i, d := range all {
		if i == 0 || d.WrittenAt.After(out.WrittenAt) {
			out.WrittenAt = d.WrittenAt
			out.Sender = d.Sender
			out.FailingSince = d.FailingSince
			out.Error = d.Error
		}
		out.SentAt = later(out.SentAt, d.SentAt)
		out.PausedUntil = later(out.PausedUntil, d.PausedUntil)
		for _, n := range d.Notices {
			id := n.Alert.ID
			if versions[id] == nil {
				ids = append(ids, id)
			}
			versions[id] = append(versions[id], n)
		}
	}
	for _, id := range ids {
		out.Notices = append(out.Notices, mergeNotice(versions[id], len(all)))
	}
	return out
}

// mergeNotice joins the versions of one notice. Senders counts all senders, also those that have no version of it.
//
// The result is open if any version is, and told if any is. Where the senders disagree, it is unsure what the receiver
// has heard last: a sender for which the alert is over may have announced its end.
func mergeNotice(versions []record.Notice, senders int) record.Notice {
	merged := versions[0]
	var open, told int
	for _, n := range versions {
		if n.Open {
			open++
		}
		if n.Told {
			told++
		}
		merged.Unsure = merged.Unsure || n.Unsure
		merged.Times = max(merged.Times, n.Times)
		merged.SaidAt = later(merged.SaidAt, n.SaidAt)
	}
	merged.Open = open > 0
	merged.Told = told > 0
	partlyOpen := merged.Open && open < len(versions)
	partlyTold := merged.Told && told < senders
	if partlyOpen || partlyTold {
		merged.Unsure = true
	}
	return merged
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// update returns the notices brought up to date with what the node has seen. It changes the given ones.
func (v *watch) update(w *world.World, notices []record.Notice) []record.Notice {
	for i := range notices {
		n := &notices[i]
		if n.SaidAt.Sub(w.Now) > record.ClockLimit { // by a clock that was ahead
			n.SaidAt = wall(w.Now)
		}
		s := v.present(n.Alert.ID)
		if s != nil && !n.Open && (n.Told || n.Times > 0) { // it is back before its end is known to be said
			n.Open, n.Unsure = true, n.Told
		}
		if s != nil && n.Open && n.Unsure && v.ripe(s) {
			n.Unsure, n.Times = false, max(n.Times, 1)
		}
	}
	notices, overflows := v.begin(w, notices)
	v.end(w, notices, overflows)
	return slices.DeleteFunc(notices, func(n record.Notice) bool { return settled(n) && !v.times.quiet(n, w.Now) })
}

// begin opens the notices of the alerts that have begun, and reports whether some of these have no room.
func (v *watch) begin(w *world.World, notices []record.Notice) (_ []record.Notice, overflows bool) {
	open := openIDs(notices)
	alerts := v.begun(open)
	if len(alerts) == 0 {
		return notices, false
	}
	used := size(notices)
	if used > maxJobNotices-maxJobNotices/8 { // better to repeat what flaps than to miss what is new
		notices = slices.DeleteFunc(notices, settled)
		used = size(notices)
	}
	at := make(map[string]int, len(notices))
	for i, n := range notices {
		at[n.Alert.ID] = i
	}
	add := func(a api.Alert, room int) bool {
		a.Message = reason.Cut(a.Message, maxSentence)
		i, known := at[a.ID]
		if !known {
			if used >= room {
				return false
			}
			used += size(record.Notice{Alert: a, SeenBy: w.Self, Open: true, Told: true, Unsure: true, Times: 1, SaidAt: w.Now})
			i, notices = len(notices), append(notices, record.Notice{})
		}
		n := &notices[i]
		n.Alert = a
		n.SeenBy = w.Self
		n.Open = true
		n.Times = n.Times + 1
		return true
	}
	for _, a := range alerts {
		room := maxNotices
		if section(a) == aboutJobs {
			room = maxJobNotices
		}
		overflows = !add(a, room) || overflows
	}
	if overflows && !open[tooMany.ID] {
		a := tooMany
		a.Since = wall(w.Now)
		add(a, used+1)
	}
	return notices, overflows
}

// end closes the notices of the alerts that are over, and with them those that have been missing for nearly as long.
func (v *watch) end(w *world.World, notices []record.Notice, overflows bool) {
	var ending []int
	longest := time.Duration(0)
	unsaid := v.young(openIDs(notices))
	for i, n := range notices {
		if !n.Open || unsaid[n.Alert.About] || overflows && n.Alert.ID == tooMany.ID {
			continue
		}
		if missing := v.missingFor(w, n); missing >= v.times.Clear-v.times.Gather {
			ending, longest = append(ending, i), max(longest, missing)
		}
	}
	if longest < v.times.Clear {
		return
	}
	for _, i := range ending {
		notices[i].Open = false
	}
}

func openIDs(notices []record.Notice) map[string]bool {
	open := map[string]bool{}
	for _, n := range notices {
		if n.Open {
			open[n.Alert.ID] = true
		}
	}
	return open
}

// size returns the length of v as JSON.
func size(v any) int {
	b, _ := json.Marshal(v) // a value that cannot be encoded fails again as a record
	return len(b)
}

// wall returns t as records have it.
func wall(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

// settled reports whether the alert of n is over, and nothing about it is left to say.
func settled(n record.Notice) bool { return !n.Open && !n.Told && n.Times == 0 }

// quiet reports whether it is too early to say again that the alert of n has begun.
func (t Times) quiet(n record.Notice, now time.Time) bool {
	return !n.SaidAt.IsZero() && now.Sub(n.SaidAt) < t.Quiet
}

// An Item is what a message says of one alert. Its JSON goes over the wire.
type Item struct {
	Alert api.Alert `json:"alert"`
	Over  bool      `json:"over,omitempty"`
	Times int       `json:"times,omitempty"` // how often it has begun since the last message; 0 in the all-clear for one that was said
	Again bool      `json:"again,omitempty"` // an earlier message has said that it had begun
}

// due returns what a receiver with these notices has to be told now: first what lasts, and of that first nodes, then data, then jobs.
func (t Times) due(notices []record.Notice, now time.Time) (items []Item) {
	for _, n := range notices {
		item := Item{Alert: n.Alert, Over: !n.Open, Again: !n.SaidAt.IsZero()}
		switch {
		case (n.Times > 0 || n.Open && !n.Told) && !t.quiet(n, now):
			item.Times = max(n.Times, 1)
		case n.Open || !n.Told:
			continue
		}
		items = append(items, item)
	}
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
		n.Told = !item.Over
		n.Unsure = false
		n.Times = max(n.Times-item.Times, 0)
		if item.Times > 0 {
			n.SaidAt = wall(now)
		}
	}
	return notices
}
