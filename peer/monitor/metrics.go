package monitor

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/monitor/metrics"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// metricsPerFrame is how many bytes of metrics one response has.
const metricsPerFrame = 256 << 10

// ExportMetrics makes the metrics in g, which are those of /metrics, a part of what NodeMetrics returns for this node.
func (m *Monitor) ExportMetrics(g prometheus.Gatherer) { m.exported.Store(&g) }

// NodeMetrics returns the metrics of the node with that id or name, in the text format of Prometheus. It fails with NodeUnreachable if the
// node does not answer.
func (m *Monitor) NodeMetrics(ctx context.Context, node string) (text []byte, err error) {
	n, err := status.FindNode(m.state.View(), node)
	if err != nil {
		return nil, err
	}
	if err := m.checkAlive(n, n.Name); err != nil {
		return nil, err
	}
	err = rpc.Metrics.Allow(statsTime).Stream(ctx, m.state.RPC, n.ID, rpc.Empty{}, func(resp rpc.MetricsResponse) error {
		text = append(text, resp.Text...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return text, nil
}

// ClusterMetrics returns the metrics of the whole cluster as this node sees it, in the text format of Prometheus. It fails with
// NotReady while the node does not know the cluster, since no alerts would mean that all is well.
func (m *Monitor) ClusterMetrics(ctx context.Context) ([]byte, error) {
	list, err := m.Alerts(ctx)
	if err != nil {
		return nil, err
	}
	w := m.state.View()
	c := metrics.Cluster{Alerts: list, Nodes: map[string]bool{}}
	c.Domains = m.network.Certificates(w)
	for id, n := range w.Nodes {
		if name := w.NameOf(id); !n.Left {
			c.Nodes[name] = c.Nodes[name] || n.Alive
		}
	}
	for _, j := range w.CurrentJobs() {
		s := status.OfJob(w, j)
		c.Jobs = append(c.Jobs, metrics.Job{
			Name: j.Spec.Name, Project: j.Spec.Project(), Wanted: s.Wanted, Running: s.Running,
			Min: j.Spec.Replicas, Max: j.Spec.Autoscale.Max,
		})
	}
	return c.Series().Text()
}

// serveMetrics sends the metrics of this node.
func (m *Monitor) serveMetrics(
	ctx context.Context, _ rpc.Empty, send func(rpc.MetricsResponse) error,
) (last rpc.MetricsResponse, _ error) {
	sample, err := m.tasks.Totals(ctx)
	if err != nil {
		return last, err
	}
	copies, err := rpc.ListCopies.Call(ctx, m.state.RPC, m.state.ID, rpc.VolumesRequest{})
	if err != nil {
		return last, err
	}
	w := m.state.View()
	n := metrics.Node{
		Now: time.Now(), Tasks: showStats(w, sample), Measured: sample.Fault == nil,
		Jobs: m.jobsHere(w), Copies: copies.Volumes, Disks: m.disks(), Requests: m.network.RequestStats(),
	}
	n.Relayed, n.RelayedBytes = m.state.Membership.Relayed()
	var more []prometheus.Gatherer
	if g := m.exported.Load(); g != nil {
		more = append(more, *g)
	}
	text, err := n.Series().Text(more...)
	if err != nil {
		return last, err
	}
	for piece := range slices.Chunk(text, metricsPerFrame) {
		if err := send(rpc.MetricsResponse{Text: piece}); err != nil {
			return last, err
		}
	}
	return last, nil
}

// jobsHere returns the jobs that have a slot on this node, or have failed here. Those with no failure are included, since
// Prometheus sees an increase only from a value that it has scraped.
func (m *Monitor) jobsHere(w *world.World) (out []metrics.JobOnNode) {
	failures := m.state.Metrics.JobFailures.Counts()
	restarts := m.state.Metrics.JobRestarts.Counts()
	for _, j := range w.CurrentJobs() {
		name := j.Spec.Name
		if failures[name] > 0 || restarts[name] > 0 || slices.Contains(w.NodesOfJob(name), w.Self) {
			out = append(out, metrics.JobOnNode{Name: name, Project: j.Spec.Project(), Failures: failures[name], Restarts: restarts[name]})
		}
	}
	return out
}

// disks returns the room on the disk with the data directory, and on those that a driver fills. It is zero where it cannot be asked.
func (m *Monitor) disks() map[string]disk.Room {
	rooms := map[string]disk.Room{}
	rooms[alerts.DataDisk], _ = disk.RoomAt(m.cfg.Dir.Path)
	if d := m.state.DriverWith[runtime.DiskDriver](); d != nil {
		for _, dir := range d.Dirs() {
			rooms[dir], _ = disk.RoomAt(dir)
		}
	}
	return rooms
}
