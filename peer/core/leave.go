package core

import (
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// removalTries is how often a node that leaves writes its removal, if others change its record at the same time.
const removalTries = 5

// senderWait is how long a node that leaves waits for a migration from a node that has not yet heard of that.
const senderWait = 5 * time.Second

// Departure takes this node out of its cluster. It owns the wait for tasks and data to move, and the last steps after that.
type Departure struct {
	*basis
	machine    *Machine
	phase      *Phase
	flows      *flowSet
	ledger     *Ledger
	membership *Membership
	volumes    *volumes.Manager

	forced        bool      // the node does not wait for its tasks to move
	leftAt        time.Time // the time of the first tick since the node began to leave
	awaitsVolumes bool      // the node stays for data that jobs need on it, or that are migrating to it
}

// Leave makes the node give up its tasks in order to leave the cluster. With force it does not wait until they run elsewhere. Once
// [Departure.HasLeft] is true, the caller stops ticking, and executes the flow of [Departure.Depart].
func (d *Departure) Leave(force bool) error {
	if err := d.phase.Ready(); err != nil {
		return err
	}

	d.phase.leaving = true
	d.forced = d.forced || force
	return nil
}

// HasLeft reports whether the node is leaving and has nothing left to wait for.
func (d *Departure) HasLeft() bool {
	if !d.phase.leaving || d.forced {
		return d.phase.leaving
	}

	// Data that jobs need would leave with the node. Only a tick finds out whether there are any.
	if _, tasks := d.ledger.Committed(); tasks > 0 || d.awaitsVolumes || d.leftAt.IsZero() {
		return false
	}

	runs := func(container action.Container) bool { return container.State != runtime.Exited }
	return len(d.ledger.busySlots()) == 0 && !slices.ContainsFunc(d.machine.listing.Containers, runs)
}

// abandonsTasks reports whether a node that drains or leaves no longer waits for its tasks to move.
func (d *Departure) abandonsTasks(now time.Time) bool {
	return d.forced || d.phase.drainExpired(now) && !d.phase.leaving
}

// noteLeaving records whether a leaving node must wait, because it holds or is receiving data that a job needs. That data would
// otherwise leave the cluster with the node.
func (d *Departure) noteLeaving(w *world.World) {
	if !d.phase.leaving {
		d.leftAt, d.awaitsVolumes = time.Time{}, false
		return
	}
	if d.leftAt.IsZero() {
		d.leftAt = w.Now
	}

	expects := w.Now.Sub(d.leftAt) < senderWait && d.expectsVolume(w)
	needed := len(policy.Moves(w).NeededOn(d.cfg.ID)) > 0 || len(policy.Anonymous(w).ToSend(w.Node(d.cfg.ID))) > 0
	d.awaitsVolumes = (expects || needed) && d.faults.Bug != planted.LeavesEarly
}

// expectsVolume reports whether a volume may be migrating to this node.
func (d *Departure) expectsVolume(w *world.World) bool {
	moving := func(id api.NodeID) bool { return w.Node(id).Moving() }
	for name := range d.index.Volumes {
		primary := w.PrimaryOf(name)
		if primary == nil || d.machine.engine == "" || primary.Key.Engine == d.machine.engine {
			continue
		}
		if primary.MigrateTo == d.cfg.ID || slices.ContainsFunc(w.NodesWith(primary), moving) {
			return true
		}
	}

	for _, set := range d.index.Anonymous {
		if set.Node != d.cfg.ID && (set.MoveTo == d.cfg.ID || moving(set.Node)) {
			return true
		}
	}
	return false
}

// Depart returns the flow with the last steps of leaving. A step that fails is logged, and the next one follows: the node ends in any
// case.
func (d *Departure) Depart() *flow.Flow {
	return d.flows.add(func(f *flow.Flow) {
		_ = f.Do(effect.List{}) // a container may have started since the last list
		if err := f.Do(effect.EndAll{Containers: d.machine.listing.Containers}); err != nil {
			d.log.WithError(err).Error("failed to stop containers, leaving them behind")
		}
		_ = f.Do(effect.List{})

		if err := d.storeRemoval(f); err != nil {
			d.log.WithError(err).Warn(reason.New(reason.StillMember).String())
		}
		if err := f.Do(effect.Withdraw{}); err != nil {
			d.log.WithError(err).Warn("failed to leave the cluster cleanly")
		}

		for _, a := range d.volumes.Undeleted() { // no task has them any more
			if err := f.Do(effect.DeleteOf(a)); err != nil {
				d.log.WithError(err).Error(reason.New(reason.VolumeLeft, a.Volume.Name).String())
			}
		}
	})
}

// storeRemoval stores the record that removes this node from the members, and tries again if another write wins over it.
func (d *Departure) storeRemoval(f *flow.Flow) error {
	for range removalTries {
		r, err := d.membership.Removal(d.cfg.ID, f.Now)
		if r == nil || err != nil {
			return err
		}
		if greater, err := f.Store(*r); !greater {
			return err
		}
	}
	return errors.New("too many concurrent changes to this node's record")
}
