package requests

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

const (
	restoreWait = 24 * time.Hour   // for the data of a large volume
	undoWait    = 30 * time.Second // to remove a volume that has not got its data
)

// askPast asks the nodes with copies of a volume which moments they can bring back.
func (p *Requests) askPast(ctx context.Context, name string, copies []api.VolumeCopy) {
	if !slices.ContainsFunc(copies, func(v api.VolumeCopy) bool { return v.Copy }) {
		return
	}
	told := listFromAll(ctx, p, rpc.Question{Op: "past", Names: []string{name}}, func(a rpc.Answer) []api.VolumeCopy { return a.Volumes })
	for i := range copies {
		for _, t := range told {
			if v := &copies[i]; v.Copy && v.Node == t.Node {
				v.Past = t.Past
			}
		}
	}
}

// restoreVolume makes a volume with the data that another one had.
func (p *Requests) restoreVolume(ctx context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	copies, err := p.Volume(ctx, v.From)
	if err != nil {
		return nil, err
	}
	if _, err := p.Volume(ctx, v.Name); api.CodeOf(err) != api.VolumeNotFound {
		if err == nil {
			err = api.Errorf(api.VolumeDiffers, "there is a volume %s already: choose another name", v.Name)
		}
		return nil, err
	}
	if v.Node != "" {
		on, err := p.Node(ctx, v.Node)
		if err != nil {
			return nil, err
		}
		copies = slices.DeleteFunc(copies, func(c api.VolumeCopy) bool { return c.Node != on.ID })
	}
	from, at, oldest := status.PastAt(copies, v.At)
	if from == "" {
		return nil, noPast(v, copies, oldest)
	}
	q := rpc.Question{Op: "restore volume", Names: []string{v.From}, Volume: &api.Volume{Source: v.Name}, At: at, Work: restoreWait}
	if err := p.Tell(ctx, from, q); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoWait)
		defer cancel()
		_, undo := p.WriteData(ctx, "volume "+v.Name, func(now time.Time) ([]gossip.Record, error) { return p.Core.Volumes().WithdrawVolume(v.Name, now) })
		if undo != nil {
			p.Log.WithError(undo).WithField("volume", v.Name).Warn("a volume that has not got its data stays: orch volume rm removes it")
		}
		return nil, err
	}
	made, err := p.Volume(ctx, v.Name)
	for i := range made {
		made[i].Shows = &at
	}
	return made, err
}

// noPast says why no node can bring back the moment that v names.
func noPast(v api.VolumeCreation, copies []api.VolumeCopy, oldest time.Time) error {
	if !oldest.IsZero() {
		return api.Errorf(api.VolumeNotFound, "the copies of %s remember nothing before %s", v.From, oldest.UTC().Format(time.RFC3339)).
			WithHint("orch volume history %s", v.From)
	}
	err := api.Errorf(api.VolumeNotFound, "there is no copy of volume %s that could be restored", v.From)
	for _, c := range copies {
		if len(c.Jobs) > 0 && !c.Copy {
			return err.WithHint("orch update %s --copies 1 keeps one, and its earlier moments from then on", c.Jobs[0])
		}
	}
	return err
}
