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

// Limits of the notices of one receiver, in bytes of JSON. A record may have twice as much.
const (
	maxNotices    = 256 << 10
	maxJobNotices = 192 << 10 // alerts about jobs leave room for those about nodes and data
	maxSentence   = 400
)

// tooMany stands for all alerts that have no room among the notices.
var tooMany = api.Alert{
	ID: "more", Kind: "more", About: "the cluster", Message: "too many alerts to report individually", Command: "orch status",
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
		if s != nil && hasNewCause(*n, s.alert) {
			n.Alert.Message = reason.Cut(s.alert.Message, maxSentence)
			n.Alert.Command = s.alert.Command
			n.Times = 1
			n.Relapses++
		}
		if s != nil && n.Open && n.Unsure && v.ripe(s) {
			n.Unsure, n.Times = false, max(n.Times, 1)
		}
	}

	notices, overflows := v.begin(w, notices)
	v.end(w, notices, overflows)
	return slices.DeleteFunc(notices, func(n record.Notice) bool {
		mayRelapse := !n.SaidAt.IsZero() && w.Now.Sub(later(n.SaidAt, n.EndedAt)).Abs() < v.times.Memory
		staysDamped := n.Relapses >= dampedAfter && v.seen[n.Alert.ID] != nil
		return settled(n) && !mayRelapse && !staysDamped
	})
}

// hasNewCause reports whether runs are still missed, as a says, but the advice that the receiver has no longer helps. That counts as a
// relapse, so causes that take turns make few messages.
func hasNewCause(n record.Notice, a api.Alert) bool {
	told := n.Open && n.Told && n.Times == 0
	return told && a.Kind == api.AlertRunMissed && a.Command != n.Alert.Command && n.Relapses < dampedAfter
}

// begin opens the notices of the alerts that have begun, and reports whether some of these have no room.
func (v *watch) begin(w *world.World, notices []record.Notice) (_ []record.Notice, overflows bool) {
	covered := v.coveredIDs(notices)
	alerts := v.begun(covered)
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
		n.CutOff = v.cutOff != "" && v.cutOff != a.ID && (n.CutOff || n.Times == 0)
		n.Times++
		return true
	}

	for _, a := range alerts {
		room := maxNotices
		if section(a) == aboutJobs {
			room = maxJobNotices
		}
		overflows = !add(a, room) || overflows
	}

	if overflows && !covered[tooMany.ID] {
		a := tooMany
		a.Since = wall(w.Now)
		add(a, used+1)
	}
	return notices, overflows
}

// end closes the notices of the alerts that are over, and with them those that have been missing for nearly as long.
func (v *watch) end(w *world.World, notices []record.Notice, overflows bool) {
	ending := map[int]time.Time{} // by the index of the notice: when its alert has ended
	anyOver := false
	unsaid := v.young(openIDs(notices))
	for _, n := range notices {
		if v.holdsBack(n) && v.present(n.Alert.ID) != nil {
			unsaid[n.Alert.About] = true
		}
	}

	for i, n := range notices {
		if !n.Open || unsaid[n.Alert.About] || overflows && n.Alert.ID == tooMany.ID {
			continue
		}
		needed := v.times.clearOf(n)
		if missing := v.missingFor(w, n); missing >= needed-v.times.Gather {
			ending[i] = w.Now.Add(-min(missing, needed)) // before that it was out of sight
			anyOver = anyOver || missing >= needed
		}
	}

	if !anyOver || w.Bug == planted.NeverEndsAlerts {
		return
	}

	for i, at := range ending {
		n := &notices[i]
		n.Open = false
		n.EndedAt = wall(at)
		if n.CutOff || n.Told && n.Times == 1 { // it was never true, or another sender has said it
			n.Times = 0
		}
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
