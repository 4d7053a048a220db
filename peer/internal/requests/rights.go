package requests

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rights"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// may applies a check of package rights to the caller and a name, unless the caller is an admin. View is called only then.
func may(ctx context.Context, view func() *world.World, check func(*rights.Cluster, api.Token, string) error, name string) error {
	who := api.CallerOf(ctx)
	if who.Role == api.AdminRole {
		return nil
	}
	return check(view().Rights(), who, name)
}

// withFound adds to ch, which stores spec, those of the job's volumes that engines have although the table does not know them. They
// matter only for API tokens that do not allow mounts of the nodes' files.
func (rq *Requests) withFound(ctx context.Context, ch change.Change, spec api.Job) change.Change {
	who := api.CallerOf(ctx)
	if who.Role == api.AdminRole || slices.Contains(who.Allow, api.AllowHostMounts) || !who.Has(spec) || rq.Ready(ctx) != nil {
		return ch
	}
	if names := rq.state.View().UnknownVolumes(spec); len(names) > 0 {
		for _, v := range state.ListFromAll(ctx, rq.state, rpc.FindVolumes, rpc.VolumesRequest{Volumes: names}, volumesIn) {
			ch.Found = append(ch.Found, v.Name)
		}
	}
	return ch
}

// serveFindVolumes lists those of the named volumes that tasks would find on the engine of this node.
func (rq *Requests) serveFindVolumes(ctx context.Context, req rpc.VolumesRequest) (resp rpc.VolumesResponse, _ error) {
	d := state.DriverWith[runtime.VolumeDriver](rq.state)
	if d == nil {
		return resp, nil
	}
	lost, err := d.LostVolumes(ctx, req.Volumes)
	if err != nil {
		return resp, err
	}
	for _, name := range req.Volumes {
		if !slices.Contains(lost, name) {
			resp.Volumes = append(resp.Volumes, api.VolumeCopy{Name: name})
		}
	}
	return resp, nil
}

// ownsVolume fails if a named volume belongs to another project than those of an API token. The anonymous volume of a task has no
// record, and belongs to its job.
func ownsVolume(all *rights.Cluster, who api.Token, name string) error {
	if _, named := all.Volumes[name]; !named {
		return nil
	}
	return all.OwnsVolume(who, name)
}
