package loop

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/volume/replicate"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
)

// This file brings the copies of volumes up to date, and answers questions about those on this node.

// movePause is how long a task may stand still while its copy on the node to which it moves is brought up to date. It is about
// to stop anyway.
const movePause = 10 * time.Second

var errNoVolumes = errors.New("no driver of this node has named volumes")

// takesCopy is copies.Config.Takes.
func (p *Loop) takesCopy(volume string, home peer.ID) (life int64, ok bool) {
	p.Lock()
	defer p.Unlock()
	return p.Core.Volumes().AcceptsReplica(volume, api.NodeID(home.String()), time.Now())
}

// knownOf is copies.Config.Known.
func (p *Loop) knownOf(volume string) replicate.Known {
	p.Lock()
	defer p.Unlock()
	known := replicate.Known{Node: p.Config.Name, Tenure: p.Core.Volumes().Tenure(volume)}
	if own := p.Core.Volumes().OwnRecord(volume); own != nil {
		known.Life, known.Left = int64(own.Stamp.Major), own.LeftAt
	}
	return known
}

// inspectVolumes looks at volumes of this node.
func (p *Loop) inspectVolumes(ctx context.Context, e *effect.InspectVolumes) (err error) {
	if p.copies == nil {
		return errNoVolumes
	}
	e.Lost, e.Mounts, err = p.copies.Inspect(ctx, e.Volumes)
	for _, name := range e.Volumes {
		if p.revive(ctx, name) != nil {
			e.Lost = append(e.Lost, name)
		}
	}
	return cmp.Or(err, ctx.Err())
}

// revive is [copies.Copies.Revive] for a volume, if this node is its home.
func (p *Loop) revive(ctx context.Context, volume string) error {
	p.Lock()
	own := p.Core.Volumes().OwnRecord(volume)
	p.Unlock()
	if p.copies == nil || own == nil || own.Removed || own.Replica || !own.LeftAt.IsZero() {
		return nil
	}
	return p.copies.Revive(ctx, volume, replicate.Taking{Damaged: own.MayBeEmpty}) // a person has just chosen this node
}

// updateCopies has copies on other nodes show the present moment.
func (w *worker) updateCopies(ctx context.Context, e *effect.UpdateReplicas) error {
	if w.copies == nil {
		return errNoVolumes
	}
	u := replicate.Update{Volumes: e.Volumes, Jobs: e.Jobs, MaxPause: e.MaxPause}
	for _, id := range e.To {
		to, err := w.PeerID(id)
		if err != nil {
			return err
		}
		u.To = append(u.To, to)
	}
	updated, err := w.copies.Update(ctx, u)
	e.SnapshotTime, e.Failed, e.Refused = updated.At, map[api.NodeID]string{}, nil
	e.Incarnations, e.Newer = map[api.NodeID]map[string]int64{}, nil
	for i, id := range e.To {
		e.Incarnations[id] = updated.Made[u.To[i]]
		why := cmp.Or(updated.Failed[u.To[i]], err)
		if errors.Is(why, replicate.ErrNewer) {
			e.Newer = append(e.Newer, id)
		}
		if why == nil {
			continue
		}
		if e.Failed[id] = why.Error(); errors.Is(why, replicate.ErrRefused) {
			e.Refused = append(e.Refused, id)
		}
	}
	return ctx.Err()
}

// verifyCopies fails if a copy of the volumes on one of the nodes differs from its checksums.
func (w *worker) verifyCopies(ctx context.Context, e effect.VerifyReplicas) error {
	for _, node := range e.On {
		for _, volume := range e.Volumes {
			found, err := w.verifyAt(ctx, node, volume, func(string) {})
			if err != nil {
				return err
			}
			if found.State == api.CopyDamaged {
				return snapshot.ErrDamaged
			}
		}
	}
	return nil
}

// moveCopied brings the copies of volumes on another node up to date. In the end, that node uses them as its own.
func (w *worker) moveCopied(ctx context.Context, e *effect.MigrateVolumes, to peer.ID) error {
	tell := w.progress()
	u := replicate.Update{Volumes: slices.Sorted(maps.Keys(e.Volumes)), Jobs: e.Jobs, To: []peer.ID{to}, MaxPause: movePause, Last: e.Last, Tell: func(detail string) { tell(api.Running, detail) }}
	if !e.Last {
		if err := w.repairCopies(ctx, e.To, u); err != nil {
			return err
		}
	}
	updated, err := w.copies.Update(ctx, u)
	e.Newer = errors.Is(updated.Failed[to], replicate.ErrNewer)
	if err = cmp.Or(err, updated.Failed[to]); err != nil || !e.Last {
		return err
	}
	at, err := w.takeAt(ctx, e.To, rpc.Question{Names: u.Volumes, On: true})
	if err == nil && at.Before(updated.At) {
		err = errors.New("its copy is an older one")
	}
	e.Incarnations, e.SnapshotTime = updated.Made[to], updated.At
	return err
}

// takeAt has a node use its copies of volumes as its own, see takeOwnCopies, and returns the moment that they show.
func (p *Loop) takeAt(ctx context.Context, node api.NodeID, q rpc.Question) (at time.Time, err error) {
	q.Op, q.Work = "take copies", volumes.PromoteLimit
	err = p.Ask(ctx, node, q, func(a rpc.Answer) error {
		for _, v := range a.Volumes {
			at = *v.Shows
		}
		return nil
	})
	return at, err
}

// takeOwnCopies answers the question whether this node uses its copies of volumes as its own from now on. On says that their
// home hands them over in a planned move.
func (p *Loop) takeOwnCopies(ctx context.Context, q rpc.Question) rpc.Answer {
	if p.copies == nil {
		return rpc.Answer{Error: rpc.AsError(errNoVolumes)}
	}
	p.endReaders(ctx, q.Names)
	at, err := p.copies.TakeAs(ctx, q.Names, replicate.Taking{Planned: q.On, Damaged: q.Damaged})
	if err != nil {
		return rpc.Answer{Error: api.Errorf(api.NotMovable, "node %s cannot use its copy of %s: %v", p.Config.Name, strings.Join(q.Names, ", "), err)}
	}
	return rpc.Answer{Volumes: []api.VolumeCopy{{Name: q.Names[0], Shows: record.TimeOrNil(at)}}}
}

// ownCopies answers the question which moments the copies of volumes on this node show. Without Names, it is about all.
func (p *Loop) ownCopies(ctx context.Context, q rpc.Question) rpc.Answer {
	if p.copies == nil {
		return rpc.Answer{}
	}
	loads := [][]string{q.Names}
	if len(q.Names) == 0 {
		loads = volumes.OwnReplicas(p.World())
	}
	out := []api.VolumeCopy{}
	for _, names := range loads {
		v := p.describeCopies(ctx, names)
		for _, name := range slices.Sorted(slices.Values(names)) {
			one := v
			if v.Shows == nil && len(names) > 1 { // whole data must not look like a transfer that was never finished
				if one = p.describeCopies(ctx, []string{name}); one.Shows != nil {
					one.Reason = reason.Join(one.Reason, "does not take over by itself, since the other volumes of its tasks have no copy of that moment here")
				}
			}
			one.Name = name
			out = append(out, one)
		}
	}
	return rpc.Answer{Volumes: out}
}

// describeCopies says which moment the copies of volumes on this node show together, or why none. The result has no Name.
func (p *Loop) describeCopies(ctx context.Context, names []string) api.VolumeCopy {
	found := &effect.ReadSnapshotTime{Volumes: names}
	err := p.findMoment(ctx, found)
	if err == nil && found.SnapshotTime.IsZero() {
		err = p.copies.Hidden(ctx, names)
	}
	v := api.VolumeCopy{Node: p.ID, NodeName: p.Config.Name, Copy: true}
	switch {
	case err != nil:
		v.Reason = err.Error()
	case found.Damaged:
		v.Shows, v.Reason = record.TimeOrNil(found.SnapshotTime), "damaged: files are missing or differ from their checksums, and are fetched again when its home is there"
	case found.SnapshotTime.IsZero():
		v.Reason = "not whole yet"
	default:
		v.Shows = record.TimeOrNil(found.SnapshotTime)
	}
	return v
}
