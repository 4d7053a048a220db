package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

// Events tells what happens, see api.Service.
func (rq *Requests) Events(ctx context.Context, f api.EventFilter, each func(api.Event) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(rq.state.Ctx, func() {
		cancel(api.Errorf(api.NotReady, "node %s is stopping", rq.cfg.Name))
	})()
	err := rq.state.EventLog.Follow(ctx, f, each)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Revision returns a string that changes whenever this node shows something new about a job and its
// tasks or, if job is "", about anything. Figures that only count up or down with time do not
// change it. If known is the present revision, Revision waits for the next one, until ctx ends. To
// miss no change, call it before you read the data.
func (rq *Requests) Revision(ctx context.Context, job, known string) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(rq.state.Ctx, cancel)()
	return rq.state.Revisions.Next(ctx, job, known)
}
