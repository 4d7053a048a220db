package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// RestartTask asks the owner of a task to stop it and start it again, see api.Service. It returns
// the task as its owner then shows it.
func (rq *Requests) RestartTask(ctx context.Context, id string) (api.Task, error) {
	return rq.RestartTaskWith(ctx, id, api.TaskRestart{})
}

// RestartTaskWith is like RestartTask, with options, see api.TaskRestarter.
func (rq *Requests) RestartTaskWith(ctx context.Context, id string, o api.TaskRestart) (api.Task, error) {
	if err := o.Validate(); err != nil {
		return api.Task{}, err
	}
	if err := rq.Ready(ctx); err != nil {
		return api.Task{}, err
	}
	t, err := rq.Task(ctx, id)
	switch {
	case err != nil:
		return api.Task{}, err
	case t.State == api.Lost:
		return api.Task{}, api.Errorf(api.NodeUnreachable, "node %s, which had %s, is not alive", t.NodeName, t.Attempt)
	case t.Node == "":
		return api.Task{}, api.Errorf(api.NotRunning, "task %s is %s: there is nothing to restart", id, t.State)
	}
	req := rpc.AttemptRequest{Job: t.Job, Incarnation: t.Life, Slot: t.Index, Epoch: t.Epoch, StopTimeout: o.StopTimeout}
	resp, err := rpc.RestartTask.Call(ctx, rq.state.RPC, t.Node, req)
	return orZero(resp.Task), err
}
