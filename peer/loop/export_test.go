package loop

import (
	"context"

	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
)

// Watch runs only the watchdog of a node.
func (l *Loop) Watch(ctx context.Context, overloaded bool) error {
	return l.watchTicks(ctx, func() bool { return overloaded })
}

// Ticked tells the watchdog that the loop has ticked once.
func (l *Loop) Ticked() { l.ticks.Add(1) }

// Coordinates returns what the node responds to rpc.Coordinates.
func (l *Loop) Coordinates(ctx context.Context, job string, incarnation int64) bool {
	resp, _ := l.serveCoordinates(ctx, rpc.JobRequest{Job: job, Incarnation: incarnation})
	return resp.Coordinates
}

// Still returns a loop that neither ticks nor serves other nodes.
func Still(s *state.State) *Loop { return &Loop{state: s, cfg: &s.Config, log: s.Log} }
