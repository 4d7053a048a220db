// Package monitor watches a node and its cluster: it keeps the list of alerts, tells receivers of them, and serves
// events, metrics, and what tasks and machines use. Package core/alerts decides what needs attention.
//
// Every few seconds a node looks for the conditions of its own machine. When they change, it sends its report to each
// live node, and gets that node's report in return. So while nothing changes nothing is sent, and to make the list, no
// node is asked. A node that does not answer keeps the conditions that it has last reported.
package monitor

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/peer/images/standby"
	"github.com/exitae337/orchestergo/peer/monitor/notifications"
	"github.com/exitae337/orchestergo/peer/network"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/state/quarantine"
)

// A Monitor knows what needs attention. It implements the methods of [api.Service] for alerts, notifications and statistics.
type Monitor struct {
	*notifications.Notifier

	state      *state.State
	cfg        *state.Config // that of state
	network    *network.Network
	quarantine *quarantine.Store
	images     *imageSearch
	standby    *standby.Keeper

	meter    meter                               // measures what this machine uses
	tasks    *Meter                              // measures what the tasks of this node use
	exported atomic.Pointer[prometheus.Gatherer] // see ExportMetrics

	reports  *reports
	informed chan struct{} // closed when the node has looked at its machine, and has heard the others or waited in vain

	mu      sync.Mutex // guards the fields below, and is held while the list is made
	history alerts.History
	list    []api.Alert
	made    time.Time // when list was made; zero if it must not be used again
	silent  int       // how many members were silent at that time
}

// New returns the monitor of the node with these parts, and registers its RPC handlers.
func New(s *state.State, n *network.Network, q *quarantine.Store, transfers *images.Images) *Monitor {
	m := &Monitor{
		state: s, cfg: &s.Config, network: n, quarantine: q, images: newImageSearch(s, transfers),
		reports: newReports(s), informed: make(chan struct{}), standby: standby.New(s, transfers),
	}
	m.Notifier = notifications.New(s, m.Alerts)
	m.tasks = NewMeter(m.measureTasks)
	_, _ = m.meter.read(time.Now()) // the first mean begins here; where it fails, so do later ones
	rpc.Report.Handle(s.RPC, m.serveReport)
	rpc.Usage.Handle(s.RPC, m.serveUsage)
	rpc.Stats.HandleStream(s.RPC, m.serveStats)
	rpc.VersionStats.HandleStream(s.RPC, m.serveVersionStats)
	rpc.Metrics.HandleStream(s.RPC, m.serveMetrics)
	rpc.CPUTimes.Handle(s.RPC, m.serveCPUTimes)
	rpc.ExplainScaling.Handle(s.RPC, m.serveScaling)
	return m
}

// Run keeps the list of alerts current and tells the receivers, until ctx ends. Held returns the conditions of the
// data and the floating addresses on this node.
func (m *Monitor) Run(ctx context.Context, held func() []alerts.Condition) error {
	own := &machine{
		state:    m.state,
		services: m.network,
		counts:   m.network.RequestCounts,
		sources: []func() []alerts.Condition{
			m.quarantine.Conditions, held, m.images.found.Conditions, m.network.Conditions, m.scalingConditions, m.standby.Conditions,
		},
	}
	work, ctx := errgroup.WithContext(ctx)
	work.Go(func() error { return m.watch(ctx, own) })
	work.Go(func() error { return m.Notifier.Run(ctx) })
	work.Go(func() error { return m.sampleUse(ctx) })
	work.Go(func() error { return m.autoscale(ctx) })
	work.Go(func() error { return m.standby.Run(ctx) })
	m.images.run(ctx, m.state.View)
	return work.Wait()
}

// Domains lists the names that jobs have as domains, see api.Service.
func (m *Monitor) Domains(ctx context.Context) ([]api.DomainStatus, error) {
	all, err := m.network.DomainStatuses(ctx)
	if err != nil || len(all) == 0 {
		return all, err
	}
	list, _ := m.Alerts(ctx) // if it fails, no requests are known to fail
	for i := range all {
		alerts.MarkFailing(&all[i], list)
	}
	return all, nil
}

// Events tells what happens, see api.Service.
func (m *Monitor) Events(ctx context.Context, f api.EventFilter, each func(api.Event) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(m.state.Ctx, func() {
		cancel(api.Errorf(api.NotReady, "node %s is stopping", m.cfg.Name))
	})()
	err := m.state.EventLog.Follow(ctx, f, each)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
