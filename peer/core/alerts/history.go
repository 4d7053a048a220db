package alerts

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	historyKept = time.Hour       // how long a fault is remembered after its end
	historyGap  = 2 * time.Minute // a node that has not looked for longer knows nothing of the time between, and begins anew

	minSpells = 3               // from which on a fault comes and goes
	flapTotal = 2 * time.Minute // how long an alert that comes and goes has to have lasted in all
	flapCalm  = 5 * time.Minute // how long it has to stay away to end

	manyAbsences = 5 // from which on a node comes and goes, however short they are
)

// A History is what one node has seen in the last hour. It finds what no single instant shows: alerts that come and go, and services
// that stay without a ready task. The zero value has seen nothing.
type History struct {
	looked   time.Time
	minority bool                  // at the last look, the node missed most members
	alerts   map[string]*pastAlert // by id
	outages  map[string]*downtime  // by job
}

// A pastAlert is an alert as it was last seen, with the times at which it was there.
type pastAlert struct {
	spells
	alert api.Alert
	hash  string // the template hash of its job, if it has one
	event Event  // if it can be dismissed
}

// List is like the function [List], and adds what follows from earlier calls. It has to be called several times a minute.
func (h *History) List(in Input) []api.Alert {
	w := in.World
	h.forgetUnsure(in)
	away := awayNodes(in)
	events := Events(in)
	all := present(in, away, events)
	all = h.withFlapping(w, all, events)
	all = h.withOutages(in, away, all)
	h.looked = w.Now
	return arrange(in, all)
}

// forgetUnsure drops history that cannot be trusted. After a long gap between two calls, it drops everything. When this node reconnects
// to the majority, it keeps only the cut-off alerts, because the other faults may have been artifacts of the partition.
func (h *History) forgetUnsure(in Input) {
	if in.World.Now.Sub(h.looked).Abs() > historyGap {
		*h = History{alerts: map[string]*pastAlert{}, outages: map[string]*downtime{}}
	}

	minority := inMinority(in)
	if h.minority && !minority {
		maps.DeleteFunc(h.alerts, func(_ string, p *pastAlert) bool { return p.alert.Kind != api.AlertNodeCutOff })
		clear(h.outages)
	}
	h.minority = minority
}

// withFlapping records the current alerts and adds the flapping alerts that are resolved at the moment. A flapping alert keeps its id,
// so receivers and Prometheus see one continuous alert.
func (h *History) withFlapping(w *world.World, all []api.Alert, events []Event) []api.Alert {
	maps.DeleteFunc(h.alerts, func(_ string, p *pastAlert) bool {
		p.expire(w.Now)
		return len(p.spells) == 0 || p.isDealtWith(w)
	})

	there := map[string]bool{}
	for i, a := range all {
		if !canFlap(a.Kind) || isOfUnplacedRun(w, a) {
			continue
		}

		p := cmp.Or(h.alerts[a.ID], &pastAlert{})
		h.alerts[a.ID], there[a.ID] = p, true
		p.alert = a
		if j := w.Index.Jobs[a.Job]; j != nil {
			p.hash = j.Hash
		}

		p.note(h.looked, w.Now)
		if p.isFlapping(w.Now) {
			all[i].Message = reason.New(reason.ComesAndGoes, a.Message, len(p.spells)).String()
		}
	}

	for _, e := range events {
		if p := h.alerts[e.Alert.ID]; p != nil {
			p.event = e
		}
	}

	for id, p := range h.alerts {
		if !there[id] && p.isFlapping(w.Now) {
			a := p.alert
			a.Message = reason.New(reason.CameAndWent, a.Message, len(p.spells)).String()
			a.Dismissible = false // no event is left to dismiss
			all = append(all, a)
		}
	}
	return all
}

// isFlapping reports whether the alert comes and goes. Each failure of a node interrupts its tasks, so many count even if they are short.
func (p *pastAlert) isFlapping(now time.Time) bool {
	if p.alert.Kind == api.AlertNodeAway && len(p.spells) >= manyAbsences {
		return p.flaps(now, 0)
	}
	return p.flaps(now, flapTotal)
}

// canFlap reports whether alerts of that kind can end and begin again by themselves within minutes.
func canFlap(kind api.AlertKind) bool {
	switch kind {
	case api.AlertNodeAway, api.AlertNodeCutOff, api.AlertEngineDown, api.AlertDiskLow, api.AlertMemoryLow, api.AlertPortClosed,
		api.AlertTaskUnserved, api.AlertTaskUnhealthy, api.AlertTaskCrashing, api.AlertRunFailed, api.AlertRunMissed:
		return true
	}
	return false
}

// isOfUnplacedRun reports whether a says that a scheduled run waits. That begins anew with each run, and run_missed tells of the series.
func isOfUnplacedRun(w *world.World, a api.Alert) bool {
	j := w.Index.Jobs[a.Job]
	return a.Kind == api.AlertTaskUnserved && j != nil && j.Lifecycle().Scheduled
}

// isDealtWith reports whether a user has dismissed the alert, stopped or changed its job, or removed its node.
func (p *pastAlert) isDealtWith(w *world.World) bool {
	if p.alert.Dismissible && w.Index.IsDismissed(p.event.Key, p.event.At) {
		return true
	}
	if p.alert.Job != "" {
		j := w.Index.Jobs[p.alert.Job]
		return j == nil || !isActive(j) || j.Hash != p.hash
	}

	for id, n := range w.Nodes {
		if n.IsMember() && w.NameOf(id) == p.alert.Node {
			return false
		}
	}
	return true
}

// A spell is a period during which every check saw a fault.
type spell struct{ first, last time.Time }

// spells lists the periods of one fault, oldest first.
type spells []spell

// note adds that the look at the time now has seen the fault. The look before was at previous.
func (s *spells) note(previous, now time.Time) {
	if n := len(*s); n > 0 && (*s)[n-1].last.Equal(previous) {
		(*s)[n-1].last = now
		return
	}
	*s = append(*s, spell{now, now})
}

// expire drops the spells that ended more than historyKept ago.
func (s *spells) expire(now time.Time) {
	*s = slices.DeleteFunc(*s, func(one spell) bool { return now.Sub(one.last) > historyKept })
}

// flaps reports whether the fault comes and goes: it has come several times, has lasted for least in all, and was there lately.
func (s *spells) flaps(now time.Time, least time.Duration) bool {
	var total time.Duration
	for _, one := range *s {
		total += one.last.Sub(one.first)
	}
	return len(*s) >= minSpells && total >= least && now.Sub(s.latest().last) < flapCalm
}

// latest returns the latest spell. There has to be one.
func (s *spells) latest() *spell { return &(*s)[len(*s)-1] }
