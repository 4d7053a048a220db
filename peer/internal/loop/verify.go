package loop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/volume/replicate"
	"github.com/exitae337/orchestergo/peer/volume/scrub"
)

// This file has copies of volumes read against their checksums and repaired: see package scrub.

// openScrub makes the scrubber, if this node can have copies.
func (p *Loop) openScrub() {
	if p.copies == nil {
		return
	}
	p.scrub = scrub.New(scrub.Config{
		Volumes: func() []string { return slices.Concat(volumes.OwnReplicas(p.World())...) },
		Verify:  p.copies.Verify, Verified: p.copies.Verified, Check: p.copies.Check, Update: p.askForUpdate, Log: p.Log,
	})
}

// runScrub verifies the copies on this node in the background, until ctx ends.
func (p *Loop) runScrub(ctx context.Context) error {
	if p.scrub != nil {
		p.scrub.Run(ctx)
	}
	return nil
}

// Verify answers the question [talk.Verify]. It sends how far this node is, and returns what it has found.
func (p *Loop) Verify(ctx context.Context, q rpc.Question, send func(rpc.Answer) error) rpc.Answer {
	if p.scrub == nil || len(q.Names) != 1 || !api.ValidVolumeName(q.Names[0]) {
		return rpc.Answer{Error: api.Errorf(api.VolumeNotFound, "node %s has no such copy", p.Config.Name)}
	}
	found, err := p.scrub.Verify(ctx, q.Names[0], q.On, func(v api.Verification) error { return send(rpc.Answer{Verified: &v}) })
	if errors.Is(err, replicate.ErrNoCopy) {
		if why := p.copies.Hidden(ctx, q.Names); why != nil {
			return rpc.Answer{Error: api.Errorf(api.VolumeNotFound, "node %s: %v", p.Config.Name, why)}
		}
		return rpc.Answer{Error: api.Errorf(api.VolumeNotFound, "node %s has no whole copy yet", p.Config.Name)}
	}
	found.Reason = reason.Join(found.Reason, p.copies.LostHistory(ctx, q.Names[0]))
	return rpc.Answer{Verified: &found}
}

// askForUpdate is scrub.Config.Update.
func (p *Loop) askForUpdate(ctx context.Context, volume string) (says scrub.Home, err error) {
	w := p.World()
	home := volumes.PrimaryNode(w, volume)
	if home == "" {
		return says, errors.New("no node has the volume itself, from which they could be fetched")
	}
	err = p.Ask(ctx, home, rpc.Question{Op: "copy now", Names: []string{volume}}, func(a rpc.Answer) error {
		says = scrub.Home{Busy: a.On, Fault: a.Fault}
		return nil
	})
	if rpc.IsUnknown(err) {
		err = fmt.Errorf("%s, which has the volume, runs an earlier release and sends them with its next updates: upgrade orch on %[1]s", w.NameOf(home))
	}
	return says, err
}

// copyNow answers a node that wants its copy of a volume repaired.
func (p *Loop) copyNow(from api.NodeID, q rpc.Question) rpc.Answer {
	if len(q.Names) != 1 {
		return rpc.Answer{Error: api.Errorf(api.Invalid, "the question is about one volume")}
	}
	p.Lock()
	kept, busy, fault := p.Core.Volumes().ReplicateNow(q.Names[0], from, time.Now())
	p.Unlock()
	if !kept {
		return rpc.Answer{Error: api.Errorf(api.NotReady, "%s, which has the volume, does not update its copies now: that takes a job with --copies that is not being moved", p.Config.Name)}
	}
	p.Wake()
	return rpc.Answer{On: busy, Fault: fault}
}

// mostRepairs is how often a move tries to repair a copy. The first update may only learn of the damage.
const mostRepairs = 2

// repairCopies has the node to which u goes read its copies against their checksums, and sends what differs. It returns nil once
// they match, or if there is nothing to verify.
func (w *worker) repairCopies(ctx context.Context, node api.NodeID, u replicate.Update) error {
	for _, volume := range u.Volumes {
		var failed error
		for repairs := 0; ; repairs++ {
			found, err := w.verifyAt(ctx, node, volume, u.Tell)
			if err != nil {
				return fmt.Errorf("its copy of %s cannot be verified: %w", volume, err)
			}
			if found.State != api.CopyDamaged {
				break
			}
			if repairs == mostRepairs {
				return fmt.Errorf("its copy of %s stays damaged: %w", volume, cmp.Or(failed, errors.New("its disk may be failing")))
			}
			updated, err := w.copies.Update(ctx, u)
			failed = cmp.Or(err, updated.Failed[u.To[0]])
		}
	}
	return nil
}

// verifyAt has a node read its copy of a volume. What it returns has no state if the node has no whole copy, of which the next update
// reads all anyway, or if it runs a release that keeps no checksums.
func (w *worker) verifyAt(ctx context.Context, node api.NodeID, volume string, tell func(string)) (found api.Verification, err error) {
	err = w.Ask(ctx, node, rpc.Question{Op: rpc.Verify, Names: []string{volume}}, func(a rpc.Answer) error {
		if a.Verified != nil {
			found = *a.Verified
			tell(fmt.Sprintf("verifies its copy, %d%% of the %s of %s", 100*found.Read/max(1, found.Size), api.Bytes(found.Size), volume))
		}
		return nil
	})
	switch {
	case rpc.IsUnknown(err):
		w.Log.WithField("volume", volume).WithField("node", w.World().NameOf(node)).Warn("a copy is not verified before a move, since its node runs an earlier release: upgrade that")
		return api.Verification{}, nil
	case api.CodeOf(err) == api.VolumeNotFound:
		return api.Verification{}, nil
	case err == nil && found.State == api.CopyUnverified:
		err = errors.New(found.Reason)
	}
	return found, err
}
