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

// removalTries limits how often a leaving node tries to write its removal while other nodes change its record.
const removalTries = 5

// senderWait is how long a leaving node waits for an incoming volume migration, whose sender may not know yet that the node is leaving.
const senderWait = 5 * time.Second

// Departure removes this node from its cluster. It waits for tasks and data to move, and then performs the final steps.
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

	// Data that jobs need must not leave with the node. Only a tick checks for such data, so wait for at least one.
	if _, tasks := d.ledger.Committed(); tasks > 0 || d.awaitsVolumes || d.leftAt.IsZero() {
		return false
	}

	runs := func(container action.Container) bool { return container.State != runtime.Exited }
	return len(d.ledger.busySlots()) == 0 && !slices.ContainsFunc(d.machine.listing.Containers, runs)
}

// abandonsTasks reports whether this node has stopped waiting for its tasks to move, because it was forced to leave or its drain
// deadline has passed.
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

	mayReceiveData := w.Now.Sub(d.leftAt) < senderWait && d.expectsVolume(w)
	holdsNeededData := len(policy.Moves(w).NeededOn(d.cfg.ID)) > 0 || len(policy.Anonymous(w).ToSend(w.Node(d.cfg.ID))) > 0

	// Only the simulator sets the planted bug.
	d.awaitsVolumes = (mayReceiveData || holdsNeededData) && d.faults.Bug != planted.LeavesEarly
}

// expectsVolume reports whether a named or anonymous volume may be migrating to this node. That is possible if this node is the
// recorded target, or if the volume's current node is being emptied.
func (d *Departure) expectsVolume(w *world.World) bool {
	moving := func(id api.NodeID) bool { return w.Node(id).IsEvacuating() }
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

// Depart returns the flow for the final steps of leaving. It stops all containers, removes the member record, withdraws from the
// cluster, and finishes pending volume deletions. A failed step is logged and skipped, because the node shuts down in any case.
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

		for _, a := range d.volumes.Undeleted() { // no task uses these volumes anymore
			if err := f.Do(effect.DeleteOf(a)); err != nil {
				d.log.WithError(err).Error(reason.New(reason.VolumeNotDeleted, a.Volume.Name).String())
			}
		}
	})
}

// storeRemoval stores the record that removes this node from the cluster. It retries if a concurrent write supersedes the record.
func (d *Departure) storeRemoval(f *flow.Flow) error {
	for range removalTries {
		r, err := d.membership.Removal(d.cfg.ID, f.Now)
		if r == nil || err != nil {
			return err
		}
		if superseded, err := f.Store(*r); !superseded {
			return err
		}
	}
	return errors.New("too many concurrent changes to this node's record")
}
