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

// removalTries is how often a node that leaves writes its removal, if others change its record at the same time.
const removalTries = 5

// How long a node that leaves waits for volumes that migrate to it, from when it began to leave.
const (
	senderWait = 5 * time.Second // for a migration from a node that has not yet heard that this one leaves
	awardWait  = time.Minute     // for the award of the task; the task then moves on with its volumes
)

// departure is how far a node is with leaving its cluster.
type departure struct {
	leaving       bool
	forced        bool      // the node does not wait for its tasks to move
	leftAt        time.Time // the time of the first tick since the node began to leave
	awaitsVolumes bool      // the node stays for volumes that other nodes are migrating to it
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

// noteLeaving notes whether a node that leaves has to stay for a volume that is migrating to it. The volume's task is not here yet, so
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
	for name, records := range c.index.Volumes {
		if primary := record.PrimaryOf(records); primary != nil && c.engine != "" && !c.faults.Bug.LeavesEarly() {
			c.departure.awaitsVolumes = c.departure.awaitsVolumes || c.awaitsVolume(w, name, primary, w.Now.Sub(c.departure.leftAt))
		}
	}
}

// awaitsVolume reports whether this node, which has been leaving for the time waited, should stay for a volume: it may be migrating here,
// or has arrived and its task has not yet.
func (c *Core) awaitsVolume(w *world.World, name string, primary *record.Volume, waited time.Duration) bool {
	if primary.Key.Engine != c.engine {
		return waited < senderWait && (primary.MigrateTo == c.cfg.ID || slices.ContainsFunc(w.NodesWith(primary), func(id api.NodeID) bool {
			return w.Node(id).Moving()
		}))
	}
	return waited < awardWait && slices.ContainsFunc(c.index.SlotsMounting(name), func(k record.SlotKey) bool {
		j, a := c.index.Jobs[k.Job], c.index.Slot(k)
		if a == nil || w.Node(a.Owner()).Engine() == c.engine || !w.Wants(j, k.Slot) {
			return false
		}
		condition := w.Condition(j, k)
		return condition != world.Done && condition != world.Spent
	})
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
