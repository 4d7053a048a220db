package monitor

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
)

const (
	callsAtOnce = 64

	// A report in which only details have changed, such as the free bytes of a disk, waits for detailsPerNode for each node, and at least
	// for detailsEvery. So a node gets at most one of these a second, even if the details change on all nodes.
	detailsEvery   = 30 * time.Second
	detailsPerNode = time.Second
)

// reports has this node's report and those of the others.
type reports struct {
	state *state.State

	mu      sync.Mutex // guards the fields below
	own     []alerts.Condition
	seq     uint64    // of own; 0 until this node has looked
	changed time.Time // when seq last rose
	heard   map[api.NodeID]alerts.ReceivedConditions
	told    map[api.NodeID]told
}

// told says which report of this node another one has.
type told struct {
	boot string // of the other node
	seq  uint64
}

func newReports(s *state.State) *reports {
	return &reports{state: s, heard: map[api.NodeID]alerts.ReceivedConditions{}, told: map[api.NodeID]told{}}
}

// serveReport takes the report of the node that calls, and returns that of this one. It is the handler of rpc.Report.
func (m *Monitor) serveReport(ctx context.Context, theirs alerts.Report) (alerts.Report, error) {
	m.reports.take(rpc.From(ctx), theirs)
	return m.reports.report(), nil
}

// setOwn makes the conditions this node's report.
func (r *reports) setOwn(conditions []alerts.Condition, w *world.World) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seq > 0 && slices.EqualFunc(r.own, conditions, alerts.Same) {
		due := w.Now.Sub(r.changed) >= max(detailsEvery, time.Duration(len(w.Nodes))*detailsPerNode)
		if !due || slices.EqualFunc(r.own, conditions, alerts.Equal) {
			return
		}
	}
	r.own = conditions
	r.seq++
	r.changed = w.Now
}

func (r *reports) report() alerts.Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	return alerts.NewReport(r.state.Boot, r.seq, r.own, time.Now())
}

func (r *reports) take(from api.NodeID, theirs alerts.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if theirs.Seq > 0 {
		r.heard[from] = r.heard[from].With(theirs, time.Now())
	}
}

// all returns the conditions of each node that has reported, this one included.
func (r *reports) all(now time.Time) map[api.NodeID][]alerts.Condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[api.NodeID][]alerts.Condition, len(r.heard)+1)
	for id, h := range r.heard {
		out[id] = h.Conditions(now)
	}
	out[r.state.ID] = r.own
	return out
}

// exchange swaps reports with each node that lacks the latest of this one, or of whose boot this one has none. It reports whether all of
// them have answered with theirs.
func (r *reports) exchange(ctx context.Context, w *world.World) (complete bool) {
	var missing atomic.Bool
	var calls errgroup.Group
	calls.SetLimit(callsAtOnce)
	for _, n := range r.due(w) {
		calls.Go(func() error {
			if !r.call(ctx, n) {
				missing.Store(true)
			}
			return nil
		})
	}
	_ = calls.Wait() // no call returns an error
	return !missing.Load()
}

// due returns the nodes that have to be called, and forgets those that are no members any more.
func (r *reports) due(w *world.World) (out []*world.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	gone := func(id api.NodeID) bool { return w.Nodes[id] == nil || w.Nodes[id].Left }
	maps.DeleteFunc(r.heard, func(id api.NodeID, _ alerts.ReceivedConditions) bool { return gone(id) })
	maps.DeleteFunc(r.told, func(id api.NodeID, _ told) bool { return gone(id) })
	for id, n := range w.Nodes {
		t := r.told[id]
		current := t.boot == n.Boot && t.seq == r.seq && r.heard[id].Boot == n.Boot
		if id != w.Self && n.Alive && n.State != world.StateStarting && !current {
			out = append(out, n)
		}
	}
	return out
}

// call swaps reports with n, and reports whether n has said all that it can.
func (r *reports) call(ctx context.Context, n *world.Node) bool {
	own := r.report()
	theirs, err := rpc.Report.Call(ctx, r.state.RPC, n.ID, own)
	if err != nil {
		r.state.Log.WithError(err).Debug("failed to exchange reports with a node")
		return false
	}
	r.take(n.ID, theirs)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.told[n.ID] = told{n.Boot, own.Seq}
	return theirs.Seq > 0
}
