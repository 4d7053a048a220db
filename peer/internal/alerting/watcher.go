// Package alerting keeps a node's list of alerts, which package alerts makes.
//
// Every few seconds a node looks for the conditions of its own machine. When they change, it sends its report to each live node, and gets
// that node's report in return. So while nothing changes nothing is sent, and to make the list, no node is asked. A node that does not
// answer keeps the conditions that it has last reported.
package alerting

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

const (
	lookEvery  = 5 * time.Second        // between two looks at this machine
	startEvery = 200 * time.Millisecond // replaces lookEvery until the node is informed
	startLimit = 10 * time.Second       // how long a node that has become ready waits for the reports of the others
	listEvery  = 10 * time.Second       // the list is made at least that often, so that it knows when alerts began and ended
	listWait   = 3 * time.Second        // how long a request waits for a node that is ready and not informed yet

	// keepPerRecord is how long a list is used again, for each record of the table. The work for a list grows with the table too, so
	// it takes the same small share of a core whatever the size of the cluster, and however many ask.
	keepPerRecord = 500 * time.Microsecond
)

// A Source returns conditions of this node that the Watcher cannot find itself. One goroutine at a time calls it.
type Source func(context.Context, *world.World) []alerts.Condition

// A Watcher knows what needs attention. Its methods may be called at any time, but Run only once the node is open.
type Watcher struct {
	state    *state.State
	machine  machine
	domains  func(*world.World) []api.DomainStatus
	reports  *reports
	informed chan struct{} // closed when the node has looked at its machine, and has heard the others or waited for them in vain

	mu   sync.Mutex // guards the fields below, and is held while the list is made
	list []api.Alert
	made time.Time // when list was made; zero if it must not be used again
}

// New returns the Watcher of the node with that state. Domains returns alerts.Input.Domains.
func New(s *state.State, more Source, domains func(*world.World) []api.DomainStatus) *Watcher {
	return &Watcher{state: s, machine: machine{state: s, more: more}, domains: domains, reports: newReports(s), informed: make(chan struct{})}
}

// Run looks at this machine and exchanges reports, until ctx ends. It returns nil.
func (wa *Watcher) Run(ctx context.Context) error {
	wa.machine.loadVaried()
	var readyAt time.Time
	for informed := false; ; {
		if w := wa.state.View(); w.Ready() == nil {
			if readyAt.IsZero() {
				readyAt = w.Now
			}
			wa.reports.setOwn(wa.machine.look(ctx, w), w)
			complete := wa.reports.exchange(ctx, w) && w.Clock != world.ClockUnchecked
			if !informed && (complete || time.Since(readyAt) >= startLimit) {
				informed = true
				close(wa.informed)
			}
		}
		pause := startEvery
		if informed {
			pause = lookEvery
			_, _ = wa.current(listEvery) // who asks gets the error too
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

// Alerts lists what needs attention, see api.Alerter. The caller owns the result. In a cluster with thousands of jobs, it may be some
// seconds old.
func (wa *Watcher) Alerts(ctx context.Context) ([]api.Alert, error) {
	select {
	case <-wa.informed:
	default:
		if err := wa.awaitInformed(ctx); err != nil {
			return nil, err
		}
	}
	return wa.current(min(listEvery, time.Duration(wa.state.Table.Len())*keepPerRecord))
}

// awaitInformed waits a moment for the first reports, so that a command which follows the start of a node need not be repeated.
func (wa *Watcher) awaitInformed(ctx context.Context) error {
	if err := alerts.Ready(wa.state.View()); err != nil {
		return err
	}
	select {
	case <-wa.informed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(listWait):
		return world.NotReadyError(wa.state.Config.Name, reason.New(reason.ReportsMissing))
	}
}

// Outdate has the next list made anew, so that it shows what a user has just changed.
func (wa *Watcher) Outdate() {
	wa.mu.Lock()
	defer wa.mu.Unlock()
	wa.made = time.Time{}
}

// Input returns what this node knows now, with the latest list.
func (wa *Watcher) Input() alerts.Input {
	wa.mu.Lock()
	defer wa.mu.Unlock()
	return wa.input()
}

// input is Input for a caller that holds wa.mu.
func (wa *Watcher) input() alerts.Input {
	w := wa.state.View()
	return alerts.Input{World: w, Reports: wa.reports.all(w.Now), Domains: wa.domains(w), Before: wa.list}
}

// RelayedBy returns the names of the members for which each node relays, by their latest reports.
func (wa *Watcher) RelayedBy(w *world.World) map[api.NodeID][]string {
	return alerts.RelayedBy(w, wa.reports.all(w.Now))
}

// current returns a copy of the list, which it makes anew unless the last one is younger than keep.
func (wa *Watcher) current(keep time.Duration) ([]api.Alert, error) {
	wa.mu.Lock()
	defer wa.mu.Unlock()
	if wa.made.IsZero() || time.Since(wa.made) >= keep {
		in := wa.input()
		if err := alerts.Ready(in.World); err != nil {
			return nil, err
		}
		wa.list, wa.made = alerts.List(in), in.World.Now
	}
	return slices.Clone(wa.list), nil
}
