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
	"github.com/exitae337/orchestergo/peer/copies"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/talk"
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
	return p.Core.TakesCopy(volume, api.NodeID(home.String()), time.Now())
}

// updateCopies has copies on other nodes show the present moment.
func (w *worker) updateCopies(ctx context.Context, e *core.UpdateCopies) error {
	if w.copies == nil {
		return errNoVolumes
	}
	u := copies.Update{Volumes: e.Volumes, Jobs: e.Jobs, MaxPause: e.MaxPause}
	for _, id := range e.To {
		to, err := w.PeerID(id)
		if err != nil {
			return err
		}
		u.To = append(u.To, to)
	}
	updated, err := w.copies.Update(ctx, u)
	e.Moment, e.Failed, e.Refused = updated.At, map[api.NodeID]string{}, nil
	for i, id := range e.To {
		why := cmp.Or(updated.Failed[u.To[i]], err)
		if why == nil {
			continue
		}
		if e.Failed[id] = why.Error(); errors.Is(why, copies.ErrRefused) {
			e.Refused = append(e.Refused, id)
		}
	}
	return ctx.Err()
}

// moveCopied brings the copies of volumes on another node up to date. In the end, that node uses them as its own.
func (w *worker) moveCopied(ctx context.Context, e *core.CopyVolumes, to peer.ID) error {
	tell := w.progress()
	u := copies.Update{Volumes: slices.Sorted(maps.Keys(e.Volumes)), Jobs: e.Jobs, To: []peer.ID{to}, MaxPause: movePause, Tell: func(detail string) { tell(api.Running, detail) }}
	if !e.Last {
		if err := w.repairCopies(ctx, e.To, u); err != nil {
			return err
		}
	}
	updated, err := w.copies.Update(ctx, u)
	if err = cmp.Or(err, updated.Failed[to]); err != nil || !e.Last {
		return err
	}
	at, err := w.takeAt(ctx, e.To, u)
	if err == nil && at.Before(updated.At) {
		err = errors.New("its copy is an older one")
	}
	if err != nil {
		return err
	}
	e.Made = updated.Made[to]
	for name := range e.Volumes { // nothing was written since, so these can become copies
		if _, err := w.copies.SetAside(ctx, name, name+".aside", time.Now().UnixMilli(), updated.At); err != nil {
			w.Log.WithError(err).WithField("volume", name).Warn("what a task has left here cannot become a copy")
		}
	}
	return nil
}

// takeAt has a node use its copies of volumes as its own, and returns the moment that they show.
func (w *worker) takeAt(ctx context.Context, node api.NodeID, u copies.Update) (at time.Time, err error) {
	q := talk.Question{Op: "take copies", Names: u.Volumes, Work: core.TakeLimit}
	err = w.Ask(ctx, node, q, func(a talk.Answer) error {
		for _, v := range a.Volumes {
			at = *v.Shows
		}
		return nil
	})
	return at, err
}

// takeOwnCopies answers the question whether this node uses its copies of volumes as its own from now on.
func (p *Loop) takeOwnCopies(ctx context.Context, q talk.Question) talk.Answer {
	if p.copies == nil {
		return talk.Answer{Error: talk.AsError(errNoVolumes)}
	}
	p.endReaders(ctx, q.Names)
	at, err := p.copies.Take(ctx, q.Names)
	if err != nil {
		return talk.Answer{Error: api.Errorf(api.NotMovable, "node %s cannot use its copy of %s: %v", p.Config.Name, strings.Join(q.Names, ", "), err)}
	}
	return talk.Answer{Volumes: []api.VolumeCopy{{Name: q.Names[0], Shows: core.TimeOrNil(at)}}}
}

// ownCopies answers the question which moments the copies of volumes on this node show. Without Names, it is about all.
func (p *Loop) ownCopies(ctx context.Context, q talk.Question) talk.Answer {
	if p.copies == nil {
		return talk.Answer{}
	}
	loads := [][]string{q.Names}
	if len(q.Names) == 0 {
		loads = p.World().OwnCopies()
	}
	out := []api.VolumeCopy{}
	for _, names := range loads {
		at, err := p.copies.Moment(ctx, names)
		v := api.VolumeCopy{Node: p.ID, NodeName: p.Config.Name, Copy: true}
		switch {
		case err != nil:
			v.Reason = err.Error()
		case at.IsZero():
			v.Reason = "not whole yet"
		default:
			v.Shows = core.TimeOrNil(at)
		}
		for _, name := range slices.Sorted(slices.Values(names)) {
			v.Name = name
			out = append(out, v)
		}
	}
	return talk.Answer{Volumes: out}
}
