package requests

import (
	"context"
	"path/filepath"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/alerting"
)

// Alerts lists what needs attention, see api.Alerter. It asks no other node, so parts of this node may call it often. The caller owns
// the result.
func (rq *Requests) Alerts(ctx context.Context) ([]api.Alert, error) { return rq.watcher.Alerts(ctx) }

// WatchAlerts keeps the list of alerts current, until ctx ends.
func (rq *Requests) WatchAlerts(ctx context.Context) error { return rq.watcher.Run(ctx) }

// conditions returns those conditions of this node for which the parts that Open hands over are needed.
func (rq *Requests) conditions(ctx context.Context, w *world.World) []alerts.Condition {
	out := append(rq.quarantineConditions(), rq.jobConditions(ctx, w)...)
	for job, ports := range rq.mesh.Unopened() {
		for port, why := range ports {
			out = append(out, alerts.PortClosed(job, port, why))
		}
	}
	return out
}

// quarantineConditions returns the condition that this node has quarantined jobs which nobody has restored, or nothing.
func (rq *Requests) quarantineConditions() []alerts.Condition {
	if rq.state.Quarantined.Load() == 0 {
		return nil
	}
	all, err := rq.listQuarantined()
	var names []string
	if err != nil {
		names = append(names, "their files cannot be read")
	}
	for _, q := range all {
		if q.job == nil {
			names = append(names, filepath.Base(q.file.File))
		} else {
			names = append(names, q.job.Spec.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []alerts.Condition{alerts.JobsSetAside(names)}
}

// Watcher returns what knows the alerts of this node.
func (rq *Requests) Watcher() *alerting.Watcher { return rq.watcher }
