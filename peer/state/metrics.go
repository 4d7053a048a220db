package state

import (
	"maps"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// Buckets of durations, in seconds.
var (
	quickBuckets = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5} // for messages
	// For containers and failures.
	slowBuckets = []float64{.01, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300}
)

// Metrics are the counters and histograms that a node updates as things happen. Its gauges are computed when they are collected, in
// package peer.
type Metrics struct {
	Auctions     prometheus.Histogram
	Slots        *prometheus.CounterVec // result
	Bids         prometheus.Counter
	Awards       *prometheus.CounterVec // result
	Detect       prometheus.Histogram
	Repair       prometheus.Histogram
	Starts       *prometheus.CounterVec // driver
	Stops        *prometheus.CounterVec // driver
	Failures     *prometheus.CounterVec // driver
	Syncs        prometheus.Histogram
	SyncFailures prometheus.Counter

	JobFailures, JobRestarts JobCounter // not in All
}

// newMetrics returns metrics that are all zero, so that things that never happened are exported
// too.
func newMetrics(drivers []string) *Metrics {
	counter := func(name, help string, label string, values ...string) *prometheus.CounterVec {
		v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
		for _, value := range values {
			v.WithLabelValues(value)
		}
		return v
	}
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
	}
	return &Metrics{
		Auctions: histogram("orch_auction_duration_seconds", "Auctions held by this node, and how long each took.", quickBuckets),
		Slots: counter("orch_auction_slots_total", "Tasks auctioned by this node, by result.",
			"result", "placed", "left"),
		Bids: prometheus.NewCounter(prometheus.CounterOpts{Name: "orch_bids_total", Help: "Calls for bids answered by this node."}),
		Awards: counter("orch_awards_total", "Tasks awarded to this node: accepted, or the reason of the refusal.", "result",
			"accepted", "no_room", "cordoned", "draining", "excluded", "not_wanted", "not_synced", "stale_epoch", "malformed"),
		Detect: histogram("orch_repair_detect_seconds", "Time from losing the connection to a node until this node declared it failed.",
			slowBuckets),
		Repair: histogram("orch_repair_duration_seconds",
			"Time from a node failure until its task ran elsewhere, for tasks auctioned by this node.", slowBuckets),
		Starts:   counter("orch_task_starts_total", "Tasks started by this node.", "driver", drivers...),
		Stops:    counter("orch_task_stops_total", "Tasks stopped by this node.", "driver", drivers...),
		Failures: counter("orch_task_failures_total", "Task attempts that failed on this node.", "driver", drivers...),
		Syncs: histogram("orch_sync_duration_seconds", "Duration of cluster state syncs started by this node.",
			quickBuckets),
		SyncFailures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "orch_sync_failures_total", Help: "Cluster state syncs that failed.",
		}),
	}
}

// All returns the collectors of all counters and histograms.
func (m *Metrics) All() []prometheus.Collector {
	return []prometheus.Collector{
		m.Auctions, m.Slots, m.Bids, m.Awards, m.Detect, m.Repair, m.Starts, m.Stops, m.Failures, m.Syncs, m.SyncFailures,
	}
}

// failed counts an attempt that has failed on this node.
func (m *Metrics) failed(job, driver string) {
	m.Failures.WithLabelValues(driver).Inc()
	m.JobFailures.add(job)
}

// Auctioned counts an auction.
func (m *Metrics) Auctioned(took time.Duration, slots int, r bidding.Result) {
	m.Auctions.Observe(took.Seconds())
	m.Slots.WithLabelValues("left").Add(float64(len(r.Unplaced)))
	m.Slots.WithLabelValues("placed").Add(float64(max(0, slots-len(r.Unplaced))))
}

// Awarded counts what this node answered to an award.
func (m *Metrics) Awarded(refusals []*api.Refusal) {
	for _, r := range refusals {
		result := "accepted"
		if r != nil {
			result = r.Code // a code of this node, so there are few
		}
		m.Awards.WithLabelValues(result).Inc()
	}
}

// Synced counts a comparison of tables with another node, which this node began.
func (m *Metrics) Synced(took time.Duration, err error) {
	if err != nil {
		m.SyncFailures.Inc()
		return
	}
	m.Syncs.Observe(took.Seconds())
}

// watchBreaks tells the tracker when the last connection to a node breaks, to measure how long it takes to notice a death.
func (s *State) watchBreaks() {
	s.RPC.Host.Network().Notify(&network.NotifyBundle{DisconnectedF: func(n network.Network, c network.Conn) {
		if n.Connectedness(c.RemotePeer()) != network.Connected && !p2p.IsData(c.RemotePeer()) {
			s.lock()
			s.tracker.Disconnected(rpc.NodeID(c.RemotePeer()), time.Now())
			s.unlock()
		}
	}})
}

// maxCountedJobs bounds a JobCounter, which does not learn that a job was removed.
const maxCountedJobs = 10000

// A JobCounter counts something for each job. When it has too many jobs, all start from 0 again, which Prometheus takes for a
// restart. The zero value is ready, and safe for concurrent use.
type JobCounter struct {
	mu     sync.Mutex // guards counts
	counts map[string]int
}

func (c *JobCounter) add(job string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil || len(c.counts) >= maxCountedJobs && c.counts[job] == 0 {
		c.counts = map[string]int{}
	}
	c.counts[job]++
}

// Counts returns the counts by the name of the job. The caller owns the result.
func (c *JobCounter) Counts() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}
