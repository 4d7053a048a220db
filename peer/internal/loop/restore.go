package loop

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// This file answers questions about the earlier moments of the copies on this node.

// past answers the question which moments of a volume this node can bring back.
func (p *Loop) past(ctx context.Context, q rpc.Question) rpc.Answer {
	if p.copies == nil || len(q.Names) != 1 {
		return rpc.Answer{}
	}
	moments, err := p.copies.Past(ctx, q.Names[0])
	if err != nil {
		return rpc.Answer{Error: rpc.AsError(err)}
	}
	return rpc.Answer{Volumes: []api.VolumeCopy{{Name: q.Names[0], Node: p.ID, Past: moments}}}
}

// restoreVolume answers a question that has this node make a volume with the data that another one had, of which it has a copy.
func (p *Loop) restoreVolume(ctx context.Context, q rpc.Question) rpc.Answer {
	if p.copies == nil || q.Volume == nil || len(q.Names) != 1 {
		return rpc.Answer{Error: rpc.AsError(errNoVolumes)}
	}
	volume, err := p.copies.Beside(ctx, q.Names[0], q.Volume.Source)
	if err == nil {
		q.Volume = &volume
		if a := p.createVolume(ctx, q); a.Error != nil {
			return a
		}
		err = p.copies.Restore(ctx, q.Names[0], volume.Source, q.At)
	}
	if err != nil {
		return rpc.Answer{Error: api.Errorf(api.Invalid, "node %s cannot restore volume %s: %v", p.Config.Name, q.Names[0], err)}
	}
	return rpc.Answer{}
}
