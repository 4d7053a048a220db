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
	historyGap  = 2 * time.Minute // the history is reset if two checks are further apart than this

	minFaultPeriods = 3               // how often a fault must occur to count as flapping
	flapTotal       = 2 * time.Minute // the minimum total duration of a flapping alert
	flapCalm        = 5 * time.Minute // how long a flapping alert must stay resolved before it ends

	manyAbsences = 5 // a node with this many outages is flapping, however short they are
)

// A History records what one node has observed in the last hour, in order to detect flapping alerts and services that stay without a ready
// task. The zero value is ready to use.
type History struct {
	looked   time.Time
	minority bool                  // most members were unreachable at the last check
	alerts   map[string]*pastAlert // by id
	outages  map[string]*downtime  // by job
}

// A pastAlert is the latest version of an alert, with the periods during which it was active.
type pastAlert struct {
	spells
	alert api.Alert
	hash  string // the template hash of its job, if it has one
	event Event  // if it can be dismissed
}

// List is like the function [List], but also reports flapping alerts and service outages based on earlier calls. It must be called several
// times a minute.
func (h *History) List(in Input) []api.Alert {
	w := in.World
	h.dropUnreliable(in)
	away := unreachableNodes(in)
	events := Events(in)
	all := currentAlerts(in, away, events)
	all = h.withFlapping(w, all, events)
	all = h.withOutages(in, away, all)
	h.looked = w.Now
	return dateAndSort(in, all)
}

// dropUnreliable drops history that cannot be trusted. After a long gap between two calls, it drops everything. When this node reconnects
// to the majority, it keeps only the cut-off alerts, because the other faults may have been artifacts of the partition.
func (h *History) dropUnreliable(in Input) {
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

	// Record the active alerts, and mark the ones that are flapping.
	active := map[string]bool{}
	for i, a := range all {
		if !canFlap(a.Kind) || isOfUnplacedRun(w, a) {
			continue
		}

		p := cmp.Or(h.alerts[a.ID], &pastAlert{})
		h.alerts[a.ID], active[a.ID] = p, true
		p.alert = a
		if j := w.Index.Jobs[a.Job]; j != nil {
			p.hash = j.Hash
		}

		p.note(h.looked, w.Now)
		if p.isFlapping(w.Now) {
			all[i].Message = reason.New(reason.FlappingActive, a.Message, len(p.spells)).String()
		}
	}

	// Remember the event behind each alert, so that a later dismissal is recognized.
	for _, e := range events {
		if p := h.alerts[e.Alert.ID]; p != nil {
			p.event = e
		}
	}

	// Keep listing flapping alerts between their occurrences.
	for id, p := range h.alerts {
		if !active[id] && p.isFlapping(w.Now) {
			a := p.alert
			a.Message = reason.New(reason.FlappingResolved, a.Message, len(p.spells)).String()
			a.Dismissible = false // no event is left to dismiss
			all = append(all, a)
		}
	}
	return all
}

// isFlapping reports whether the alert keeps clearing and returning. Frequent node outages count however short they are, because each
// outage interrupts the node's tasks.
func (p *pastAlert) isFlapping(now time.Time) bool {
	if p.alert.Kind == api.AlertNodeAway && len(p.spells) >= manyAbsences {
		return p.flaps(now, 0)
	}
	return p.flaps(now, flapTotal)
}

// canFlap reports whether alerts of the given kind can clear and return on their own within minutes.
func canFlap(kind api.AlertKind) bool {
	switch kind {
	case api.AlertNodeAway, api.AlertNodeCutOff, api.AlertEngineDown, api.AlertDiskLow, api.AlertMemoryLow, api.AlertPortClosed,
		api.AlertTaskUnserved, api.AlertTaskUnhealthy, api.AlertTaskCrashing, api.AlertRunFailed, api.AlertRunMissed:
		return true
	}
	return false
}

// isOfUnplacedRun reports whether the alert is about a scheduled run that is waiting for a node. Such an alert recurs with every run but
// does not count as flapping, because the run_missed alert covers the series.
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

// A faultPeriod is a period during which every check saw a fault.
type faultPeriod struct{ first, last time.Time }

// spells lists the periods of one fault, oldest first.
type spells []faultPeriod

// note records that the current check saw the fault. It extends the latest period if the previous check saw the fault too, and starts a new
// period otherwise.
func (s *spells) note(previousCheck, now time.Time) {
	if n := len(*s); n > 0 && (*s)[n-1].last.Equal(previousCheck) {
		(*s)[n-1].last = now
		return
	}
	*s = append(*s, faultPeriod{now, now})
}

// expire drops the periods that ended more than historyKept ago.
func (s *spells) expire(now time.Time) {
	*s = slices.DeleteFunc(*s, func(one faultPeriod) bool { return now.Sub(one.last) > historyKept })
}

// flaps reports whether the fault is flapping: it has occurred several times, has lasted at least minTotal altogether, and was seen
// recently.
func (s *spells) flaps(now time.Time, minTotal time.Duration) bool {
	var total time.Duration
	for _, period := range *s {
		total += period.last.Sub(period.first)
	}
	return len(*s) >= minFaultPeriods && total >= minTotal && now.Sub(s.latest().last) < flapCalm
}

// latest returns the most recent period. The list must not be empty.
func (s *spells) latest() *faultPeriod { return &(*s)[len(*s)-1] }
