package requests

import (
	"context"
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
)

// alertList is the list of alerts as it was last made.
type alertList struct {
	mu   sync.Mutex
	last []api.Alert
}

// Alerts lists what needs attention, see api.Alerter. It asks no other node, so parts of this node may call it often. The caller owns
// the result.
func (rq *Requests) Alerts(ctx context.Context) ([]api.Alert, error) {
	rq.alerts.mu.Lock()
	defer rq.alerts.mu.Unlock()
	w := rq.state.View()
	if err := w.Ready(); err != nil {
		return nil, err
	}
	reports := map[api.NodeID][]alerts.Condition{w.Self: rq.jobConditions(ctx, w)}
	rq.alerts.last = alerts.List(alerts.Input{World: w, Reports: reports, Before: rq.alerts.last})
	return slices.Clone(rq.alerts.last), nil
}
