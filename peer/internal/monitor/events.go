package monitor

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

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
