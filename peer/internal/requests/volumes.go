package requests

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// Volumes lists named volumes, see api.Service.
func (p *Requests) Volumes(ctx context.Context) ([]api.VolumeCopy, error) { return p.volumes(ctx, "") }

// Volume lists the copies of one named volume, see api.Service.
func (p *Requests) Volume(ctx context.Context, name string) ([]api.VolumeCopy, error) {
	if !api.ValidVolumeName(name) {
		return nil, api.Errorf(api.VolumeNotFound, "%.80q is not the name of a volume", name)
	}
	return p.volumes(ctx, name)
}

func (p *Requests) volumes(ctx context.Context, name string) ([]api.VolumeCopy, error) {
	if err := p.Ready(ctx); err != nil {
		return nil, err
	}
	unnamed := p.taskVolumes(ctx, name)
	named, err := status.Volumes(p.World(), name)
	p.dateCopies(ctx, named)
	p.findAsides(ctx, named)
	status.Remark(p.World(), named)
	if name != "" {
		p.askPast(ctx, name, named)
	}
	if len(unnamed) > 0 && api.CodeOf(err) == api.VolumeNotFound {
		err = nil
	}
	return append(named, unnamed...), err
}

// CreateVolume makes a named volume, see api.Service.
func (p *Requests) CreateVolume(ctx context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	if err := v.Validate(); err != nil {
		return nil, err
	}
	if err := p.Ready(ctx); err != nil {
		return nil, err
	}
	if v.From != "" {
		return p.restoreVolume(ctx, v)
	}
	on, err := p.Node(ctx, cmp.Or(v.Node, "self"))
	if err != nil {
		return nil, err
	}
	volume := v.Volume()
	if err := p.Tell(ctx, on.ID, rpc.Question{Op: "create volume", Volume: &volume, Project: v.Project, Work: state.EngineWait}); err != nil {
		return nil, err
	}
	return p.Volume(ctx, v.Name)
}

// RemoveVolume removes a named volume, see api.Service.
func (p *Requests) RemoveVolume(ctx context.Context, name, node string) ([]api.VolumeCopy, error) {
	all, err := p.Volume(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := may(ctx, p.World, ownsVolume, name); err != nil {
		return nil, err
	}
	var from api.Node
	if node != "" {
		from, err = p.onlyNode(node)
		gone := slices.IndexFunc(all, func(c api.VolumeCopy) bool { return node == string(c.Node) || node == c.Node.Short() })
		if api.CodeOf(err) == api.NodeNotFound && gone >= 0 { // the list of volumes outlasts that of the members
			from.ID = all[gone].Node
		} else if err != nil {
			return nil, err
		}
	}
	if removed, err := p.removeTaskVolume(ctx, name, from.ID); len(removed) > 0 || err != nil {
		return removed, err
	}
	var recs []gossip.Record // of all tries
	_, err = p.WriteData(ctx, "volume "+name, func(now time.Time) ([]gossip.Record, error) {
		next, err := p.Core.Volumes().RemoveVolume(name, from.ID, now)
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
		return !slices.ContainsFunc(recs, func(r gossip.Record) bool { return r.Key == record.VolumeKey{Name: name, Engine: c.Engine}.Record() })
	}), nil
}

// dateCopies asks the nodes with copies that are kept for the case that a volume is lost, which moment these show.
func (p *Requests) dateCopies(ctx context.Context, all []api.VolumeCopy) {
	if !slices.ContainsFunc(all, func(v api.VolumeCopy) bool { return v.Copy }) {
		return
	}
	told := listFromAll(ctx, p, rpc.Question{Op: "copies"}, func(a rpc.Answer) []api.VolumeCopy { return a.Volumes })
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

// findAsides asks the nodes whether they still have the volumes in which they have set data aside.
func (p *Requests) findAsides(ctx context.Context, all []api.VolumeCopy) {
	if w := p.World(); !slices.ContainsFunc(all, func(v api.VolumeCopy) bool { return status.IsAside(w, v) }) {
		return
	}
	for _, told := range listFromAll(ctx, p, rpc.Question{Op: "aside"}, func(a rpc.Answer) []api.VolumeCopy { return a.Volumes }) {
		if i := slices.IndexFunc(all, func(v api.VolumeCopy) bool { return v.Name == told.Name && v.Node == told.Node }); i >= 0 && len(all[i].Jobs) == 0 {
			all[i].Reason = told.Reason
		}
	}
}
