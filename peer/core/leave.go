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
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file has the steps by which a node leaves its cluster.

// removalTries is how often a node that leaves writes its removal, if others change its record at the same time.
const removalTries = 5

// How long a node that leaves waits for volumes that other nodes give it, from when it began to leave.
const (
	comingWait = 5 * time.Second // for the record of a sender that has not yet heard that this node leaves
	cameWait   = time.Minute     // for the award of the task; the task then moves on with its volumes
)

// Leave makes the node give up its tasks in order to leave the cluster. With force it does not wait
// until they run elsewhere. Once HasLeft is true, the caller takes no more turns, and carries out Depart.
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
	if _, tasks := c.Ledger(); tasks > 0 || c.departure.awaitsVolumes {
		return false
	}
	for _, m := range c.slots {
		if m.work != nil {
			return false
		}
	}
	return !slices.ContainsFunc(c.listing.Containers, func(h action.Container) bool { return h.State != runtime.Exited })
}

// noteLeaving notes whether a node that leaves has to stay for a volume that is on its way to it. Its task is not here yet, so
// nothing else would hold the node, and the data would leave the cluster with it.
func (c *Core) noteLeaving(w *world.World) {
	if !c.departure.leaving {
		c.departure.leftAt, c.departure.awaitsVolumes = time.Time{}, false
		return
	}
	if c.departure.leftAt.IsZero() {
		c.departure.leftAt = w.Now
	}
	c.departure.awaitsVolumes = false
	for name, copies := range c.index.Volumes {
		if home := record.PrimaryOf(copies); home != nil && c.engine != "" && !c.faults.Bug.LeavesEarly() {
			c.departure.awaitsVolumes = c.departure.awaitsVolumes || c.isComing(w, name, home, w.Now.Sub(c.departure.leftAt))
		}
	}
}

// isComing reports whether a volume may be on its way to this node, or has come ahead of its task.
func (c *Core) isComing(w *world.World, name string, home *record.Volume, waited time.Duration) bool {
	if home.Key.Engine != c.engine {
		return waited < comingWait && (home.MigrateTo == c.cfg.ID || slices.ContainsFunc(w.NodesWith(home), func(id api.NodeID) bool { return w.Node(id).Moving() }))
	}
	return waited < cameWait && slices.ContainsFunc(c.index.SlotsMounting(name), func(k record.SlotKey) bool {
		j, a := c.index.Jobs[k.Job], c.index.Slot(k)
		return a != nil && w.Node(a.Owner()).Engine() != c.engine && w.Wants(j, k.Slot) && w.Condition(j, k) != world.Done && w.Condition(j, k) != world.Spent
	})
}

// Depart returns the flow with the last steps of leaving. A step that fails is logged, and the next one follows: the node
// ends in any case.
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

// storeRemoval takes this node out of the members.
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

// departure is how far a node is with leaving its cluster.
type departure struct {
	leaving       bool
	forced        bool      // the node does not wait for its tasks to move
	leftAt        time.Time // of the first tick since it began to leave
	awaitsVolumes bool      // the node stays for volumes that other nodes are migrating to it
}
