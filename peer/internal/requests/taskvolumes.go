package requests

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// The volumes in which images keep data have no records in the table. Each node asks its engine for them.

// endWait is how long a node waits for the end of a task whose volume it is to delete.
const endWait = time.Minute

// taskVolumes asks all nodes for the unnamed volumes of their tasks, or with a name for that one. Nodes that do not
// answer, and those of earlier releases, have none.
func (p *Requests) taskVolumes(ctx context.Context, name string) []api.VolumeCopy {
	out := listFromAll(ctx, p, rpc.Question{Op: "volumes"}, func(a rpc.Answer) []api.VolumeCopy {
		return slices.DeleteFunc(a.Volumes, func(v api.VolumeCopy) bool { return name != "" && v.Name != name })
	})
	slices.SortFunc(out, func(a, b api.VolumeCopy) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node)) })
	return out
}

// ownTaskVolumes lists the unnamed volumes of this node's own tasks.
func (p *Requests) ownTaskVolumes(ctx context.Context) rpc.Answer {
	d := state.DriverWith[runtime.VolumeDriver](p.State)
	if d == nil {
		return rpc.Answer{}
	}
	all, err := d.TaskVolumes(ctx)
	if err != nil {
		return rpc.Answer{Error: rpc.AsError(err)}
	}
	w, out := p.World(), []api.VolumeCopy{}
	for _, v := range all {
		out = append(out, status.TaskVolume(w, v))
	}
	return rpc.Answer{Volumes: out}
}

// removeTaskVolume has the node of an unnamed volume delete it.
func (p *Requests) removeTaskVolume(ctx context.Context, name string, from api.NodeID) ([]api.VolumeCopy, error) {
	all := slices.DeleteFunc(p.taskVolumes(ctx, name), func(v api.VolumeCopy) bool { return from != "" && v.Node != from })
	for _, v := range all {
		if err := p.Tell(ctx, v.Node, rpc.Question{Op: "remove volume", ID: name, Work: endWait}); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// removeOwnTaskVolume deletes an unnamed volume of this node, unless a task uses it. A task that is being stopped may have
// it for another moment.
func (p *Requests) removeOwnTaskVolume(ctx context.Context, name string) rpc.Answer {
	own := p.ownTaskVolumes(ctx)
	i := slices.IndexFunc(own.Volumes, func(v api.VolumeCopy) bool { return v.Name == name })
	switch {
	case own.Error != nil:
		return own
	case i < 0:
		return rpc.Answer{Error: api.Errorf(api.VolumeNotFound, "node %s has no volume %.80q", p.Config.Name, name)}
	case own.Volumes[i].Used:
		return rpc.Answer{Error: api.Errorf(api.VolumeInUse, "volume %s is used by %s", name, own.Volumes[i].Jobs[0]).WithHint("orch rm --volumes JOB removes a job with its volumes")}
	}
	ctx, cancel := context.WithTimeout(ctx, endWait)
	defer cancel()
	for {
		err := state.DriverWith[runtime.VolumeDriver](p.State).RemoveTaskVolume(ctx, name)
		if err == nil {
			return rpc.Answer{}
		}
		select {
		case <-ctx.Done():
			return rpc.Answer{Error: rpc.AsError(err)}
		case <-time.After(time.Second):
		}
	}
}
