package core

import (
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// removalTries is how often a node that leaves writes its removal, if others change its record at the same time.
const removalTries = 5

// senderWait is how long a node that leaves waits for a migration from a node that has not yet heard of that.
const senderWait = 5 * time.Second

// departure is how far a node is with leaving its cluster.
type departure struct {
	leaving       bool
	forced        bool      // the node does not wait for its tasks to move
	leftAt        time.Time // the time of the first tick since the node began to leave
	awaitsVolumes bool      // the node stays for data that jobs need on it, or that are migrating to it
}

// Leave makes the node give up its tasks in order to leave the cluster. With force it does not wait until they run elsewhere. Once
// [Core.HasLeft] is true, the caller stops ticking, and executes the flow of [Core.Depart].
func (c *Core) Leave(force bool) error {
	if err := c.Ready(); err != nil {
		return err
	}
	c.departure.leaving, c.departure.forced = true, c.departure.forced || force
	return nil
}

// HasLeft reports whether the node is leaving and has nothing left to wait for.
func (c *Core) HasLeft() bool {
	if !c.departure.leaving || c.departure.forced {
		return c.departure.leaving
	}
	if _, tasks := c.Ledger(); tasks > 0 || c.departure.awaitsVolumes || c.departure.leftAt.IsZero() {
		return false
	}
	for _, m := range c.slots {
		if m.work != nil {
			return false
		}
	}
	return !slices.ContainsFunc(c.listing.Containers, func(h action.Container) bool { return h.State != runtime.Exited })
}

// noteLeaving notes whether a node that leaves has to stay for data that a job needs, or that are migrating to it.
// They would leave the cluster with it.
func (c *Core) noteLeaving(w *world.World) {
	if !c.departure.leaving {
		c.departure.leftAt, c.departure.awaitsVolumes = time.Time{}, false
		return
	}
	if c.departure.leftAt.IsZero() {
		c.departure.leftAt = w.Now
	}
	expects := w.Now.Sub(c.departure.leftAt) < senderWait && c.expectsVolume(w)
	needed := len(w.NeededOn(c.cfg.ID)) > 0 || len(w.AnonymousToSend(w.Node(c.cfg.ID))) > 0
	c.departure.awaitsVolumes = (expects || needed) && !c.faults.Bug.LeavesEarly()
}

// expectsVolume reports whether a volume may be migrating to this node.
func (c *Core) expectsVolume(w *world.World) bool {
	moving := func(id api.NodeID) bool { return w.Node(id).Moving() }
	for name := range c.index.Volumes {
		primary := w.PrimaryOf(name)
		if primary == nil || c.engine == "" || primary.Key.Engine == c.engine {
			continue
		}
		if primary.MigrateTo == c.cfg.ID || slices.ContainsFunc(w.NodesWith(primary), moving) {
			return true
		}
	}

	for _, set := range c.index.Anonymous {
		if set.Node != c.cfg.ID && (set.MoveTo == c.cfg.ID || moving(set.Node)) {
			return true
		}
	}
	return false
}

// Depart returns the flow with the last steps of leaving. A step that fails is logged, and the next one follows: the node ends in any
// case.
func (c *Core) Depart() *flow.Flow {
	return c.flow(func(f *nodeFlow) {
		_ = f.Do(effect.List{}) // a container may have started since the last list
		if err := f.Do(effect.EndAll{Containers: c.listing.Containers}); err != nil {
			c.log.WithError(err).Error("containers could not be stopped, and are left behind")
		}
		_ = f.Do(effect.List{})
		if err := f.storeRemoval(); err != nil {
			c.log.WithError(err).Warn(reason.New(reason.StillMember).String())
		}
		if err := f.Do(effect.Withdraw{}); err != nil {
			c.log.WithError(err).Warn("this node has not left cleanly")
		}
		for _, a := range c.volumes.Undeleted() { // no task has them any more
			if err := f.Do(effect.DeleteOf(a)); err != nil {
				c.log.WithError(err).Error(reason.New(reason.VolumeLeft, a.Volume.Name).String())
			}
		}
	}).Flow
}

// storeRemoval stores the record that removes this node from the members, and tries again if another write wins over it.
func (f *nodeFlow) storeRemoval() error {
	for range removalTries {
		r, err := f.core.Removal(f.core.cfg.ID, f.Now)
		if r == nil || err != nil {
			return err
		}
		if greater, err := f.Store(*r); !greater {
			return err
		}
	}
	return errors.New("others keep changing the record of this node")
}
