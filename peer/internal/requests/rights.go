package requests

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// withFound adds to ch, which stores spec, those of the job's volumes that engines have although the table does not know them. They
// matter only for API tokens that do not allow mounts of the nodes' files.
func (rq *Requests) withFound(ctx context.Context, ch change.Change, spec api.Job) change.Change {
	who := api.CallerOf(ctx)
	if who.Role == api.AdminRole || slices.Contains(who.Allow, api.AllowHostMounts) || !who.Has(spec) || rq.Ready(ctx) != nil {
		return ch
	}
	if names := rq.state.View().UnknownVolumes(spec); len(names) > 0 {
		volumesIn := func(resp rpc.VolumesResponse) []api.VolumeCopy { return resp.Volumes }
		for _, v := range state.ListFromAll(ctx, rq.state, rpc.FindVolumes, rpc.VolumesRequest{Volumes: names}, volumesIn) {
			ch.Found = append(ch.Found, v.Name)
		}
	}
	return ch
}
