package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// NodeAsides lists the jobs that a node has quarantined, see api.Service.
func (rq *Requests) NodeAsides(ctx context.Context, id string) ([]api.Aside, error) {
	return rq.state.ListFrom(ctx, id, rpc.ListQuarantined, func(resp rpc.QuarantinedResponse) []api.Aside { return resp.Jobs })
}

// Restore asks a node to create a job again that it has quarantined, see api.Service.
func (rq *Requests) Restore(ctx context.Context, id string, r api.Restoring, o api.WriteOptions) (api.Written, error) {
	if err := r.Validate(); err != nil {
		return api.Written{}, err
	}
	n, err := rq.Node(ctx, id)
	if err != nil {
		return api.Written{}, err
	}
	req := rpc.RestoreJobRequest{Restoring: &r, Options: o, By: api.CallerOf(ctx).Name}
	resp, err := rpc.RestoreJob.Call(ctx, rq.state.RPC, n.ID, req)
	return orZero(resp.Written), err
}

// serveRestoreJob creates a job again that this node has quarantined.
func (rq *Requests) serveRestoreJob(ctx context.Context, req rpc.RestoreJobRequest) (resp rpc.WrittenResponse, _ error) {
	if req.Restoring == nil {
		return resp, api.Errorf(api.BadRequest, "the request does not specify what to restore")
	}
	old, err := rq.parts.Quarantine.Find(*req.Restoring)
	if err != nil {
		return resp, err
	}
	w, err := rq.create(asAdmin(ctx, req.By), change.Restore(*req.Restoring, old, req.Options))
	if err != nil {
		return resp, err
	}
	if err := rq.parts.Quarantine.Tidy(); err != nil { // removes the job from the quarantine
		rq.log.WithError(err).Warn("a restored job may be listed again as set aside")
	}
	return rpc.WrittenResponse{Written: &w}, nil
}
