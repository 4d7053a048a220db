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

// may asks a question of package rights about the caller and a name, unless the caller is an admin.
func may(ctx context.Context, world func() *world.World, question func(*rights.Cluster, api.Token, string) error, name string) error {
	who := api.CallerOf(ctx)
	if who.Role == api.AdminRole {
		return nil
	}
	return question(world().Rights(), who, name)
}

// withFound returns ch, which stores spec, with the volumes that engines have although the table does not know them. They
// matter only for tokens that do not allow files of nodes.
func (p *Requests) withFound(ctx context.Context, ch change.Change, spec api.Job) change.Change {
	who := api.CallerOf(ctx)
	if who.Role == api.AdminRole || slices.Contains(who.Allow, api.AllowHostMounts) || !who.Has(spec) || p.Ready(ctx) != nil {
		return ch
	}
	if names := p.World().UnknownVolumes(spec); len(names) > 0 {
		for _, v := range listFromAll(ctx, p, rpc.Question{Op: "find volumes", Names: names}, func(a rpc.Answer) []api.VolumeCopy { return a.Volumes }) {
			ch.Found = append(ch.Found, v.Name)
		}
	}
	return ch
}

// findOwnVolumes says which of these volumes tasks would find on the engine of this node.
func (p *Requests) findOwnVolumes(ctx context.Context, names []string) (a rpc.Answer) {
	d := state.DriverWith[runtime.VolumeDriver](p.State)
	if d == nil {
		return a
	}
	lost, err := d.LostVolumes(ctx, names)
	if err != nil {
		return rpc.Answer{Error: rpc.AsError(err)}
	}
	for _, name := range names {
		if !slices.Contains(lost, name) {
			a.Volumes = append(a.Volumes, api.VolumeCopy{Name: name})
		}
	}
	return a
}

// ownsVolume is the question for may about a volume. The unnamed volume of a task has no record, and belongs to its job.
func ownsVolume(all *rights.Cluster, who api.Token, name string) error {
	if _, named := all.Volumes[name]; !named {
		return nil
	}
	return all.OwnsVolume(who, name)
}
