package requests

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// Volumes lists named volumes, see api.Service.
func (rq *Requests) Volumes(ctx context.Context) ([]api.VolumeCopy, error) {
	return rq.volumes(ctx, "")
}

// Volume lists the primary and the replicas of one named volume, see api.Service.
func (rq *Requests) Volume(ctx context.Context, name string) ([]api.VolumeCopy, error) {
	if !api.ValidVolumeName(name) {
		return nil, api.Errorf(api.VolumeNotFound, "%.80q is not the name of a volume", name)
	}
	return rq.volumes(ctx, name)
}

func (rq *Requests) volumes(ctx context.Context, name string) ([]api.VolumeCopy, error) {
	if err := rq.Ready(ctx); err != nil {
		return nil, err
	}
	unnamed := rq.taskVolumes(ctx, name)
	named, err := status.Volumes(rq.state.View(), name)
	rq.addSnapshotTimes(ctx, named)
	rq.checkDiverged(ctx, named)
	rq.noteGone(ctx, named)
	status.AdviseOnVolumes(rq.state.View(), named)
	if name != "" {
		rq.addSnapshots(ctx, name, named)
	}
	if len(unnamed) > 0 && api.CodeOf(err) == api.VolumeNotFound {
		err = nil
	}
	return append(named, unnamed...), err
}

// CreateVolume makes a named volume, see api.Service.
func (rq *Requests) CreateVolume(ctx context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	if err := v.Validate(); err != nil {
		return nil, err
	}
	if err := rq.Ready(ctx); err != nil {
		return nil, err
	}
	if v.From != "" {
		return rq.restoreVolume(ctx, v)
	}
	on, err := rq.Node(ctx, cmp.Or(v.Node, "self"))
	if err != nil {
		return nil, err
	}
	volume := v.Volume()
	known := rq.state.View().PrimaryOf(v.Name) != nil
	newer := alerts.NewerFound(rq.watcher.Input(), v.Name, rq.state.View().Node(on.ID).Engine())
	req := rpc.CreateVolumeRequest{Volume: &volume, Project: v.Project}
	if _, err := rpc.CreateVolume.Allow(state.EngineWait).Call(ctx, rq.state.RPC, on.ID, req); err != nil {
		return nil, err
	}
	if known { // it was awaited or lost, or that node has had it all along
		return rq.takenVolume(ctx, v.Name, on, newer)
	}
	return rq.Volume(ctx, v.Name)
}

// RemoveVolume removes a named volume, see api.Service.
func (rq *Requests) RemoveVolume(ctx context.Context, name, node string) ([]api.VolumeCopy, error) {
	all, err := rq.Volume(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := may(ctx, rq.state.View, ownsVolume, name); err != nil {
		return nil, err
	}
	var from api.Node
	if node != "" {
		from, err = rq.onlyNode(node)
		gone := slices.IndexFunc(all, func(c api.VolumeCopy) bool { return node == string(c.Node) || node == c.Node.Short() })
		if api.CodeOf(err) == api.NodeNotFound && gone >= 0 { // the list of volumes outlasts that of the members
			from.ID = all[gone].Node
		} else if err != nil {
			return nil, err
		}
	}
	if removed, err := rq.removeTaskVolume(ctx, name, from.ID); len(removed) > 0 || err != nil {
		return removed, err
	}
	var recs []gossip.Record // of all tries
	_, err = rq.state.WriteRecords(ctx, "volume "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		next, err := c.Volumes().RemoveVolume(name, from.ID, now)
		if len(recs) > 0 && api.CodeOf(err) == api.VolumeNotFound { // the write that got in first says that a node has deleted it
			return nil, nil
		}
		recs = append(recs, next...)
		return next, err
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(c api.VolumeCopy) bool {
		return !slices.ContainsFunc(recs, func(r gossip.Record) bool {
			return r.Key == record.VolumeKey{Name: name, Engine: c.Engine}.Record()
		})
	}), nil
}

// addSnapshotTimes asks the nodes for the snapshot times of their replicas, and adds them to the replicas among all.
func (rq *Requests) addSnapshotTimes(ctx context.Context, all []api.VolumeCopy) {
	if !slices.ContainsFunc(all, func(v api.VolumeCopy) bool { return v.Copy }) {
		return
	}
	told := state.ListFromAll(ctx, rq.state, rpc.ListReplicas, rpc.VolumesRequest{}, volumesIn)
	for i := range all {
		v := &all[i]
		if !v.Copy {
			continue
		}
		if at := slices.IndexFunc(told, func(t api.VolumeCopy) bool { return t.Name == v.Name && t.Node == v.Node }); at >= 0 {
			v.Shows, v.Reason = told[at].Shows, reason.Join(v.Reason, told[at].Reason)
		} else if v.Reason == "" {
			v.Reason = "its node does not say how old the copy is"
		}
	}
}

// checkDiverged asks the nodes whether their volumes with diverged data are as the table says, and puts what differs into all.
func (rq *Requests) checkDiverged(ctx context.Context, all []api.VolumeCopy) {
	if w := rq.state.View(); !slices.ContainsFunc(all, func(v api.VolumeCopy) bool { return status.IsAside(w, v) }) {
		return
	}
	for _, told := range state.ListFromAll(ctx, rq.state, rpc.CheckDiverged, rpc.Empty{}, volumesIn) {
		i := slices.IndexFunc(all, func(v api.VolumeCopy) bool { return v.Name == told.Name && v.Node == told.Node })
		if i >= 0 && len(all[i].Jobs) == 0 {
			all[i].Reason = told.Reason
		}
	}
}
