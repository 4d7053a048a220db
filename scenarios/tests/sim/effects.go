package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/runtime"
)

// worker executes the effects of one flow of an agent, as a real node does with its drivers.
type worker struct {
	*agent
	flow      *flow.Flow
	cancelled bool
	early     func() // cancels the effect under way, if it is not too late; may be nil
}

// execute begins to execute the effects of a flow, one after the other.
func (a *agent) execute(f *flow.Flow) {
	w := &worker{agent: a, flow: f}
	f.Cancel = func() {
		if !w.cancelled && w.early != nil {
			w.early()
		}
		w.cancelled = true
	}
	w.resume(nil)
}

func (w *worker) resume(err error) {
	e := w.flow.Resume(err, w.now())
	w.early = nil
	w.flush()
	if e == nil {
		w.tickSoon()
		return
	}
	w.do(e, w.resume)
}

// do executes one effect, and calls done at its end unless the agent has ended by then.
func (w *worker) do(e effect.Effect, done func(error)) {
	engine := &w.host.engine
	if _, ok := e.(effect.List); !ok && w.cancelled {
		done(context.Canceled)
		return
	}
	switch e := e.(type) {
	case effect.Queue, effect.Join, effect.AskEngine, *effect.Unseal, *effect.Locate:
		done(nil)
	case effect.List:
		w.relist()
		done(nil)
	case effect.Sync:
		w.durable(func() { done(nil) })
	case effect.Pause:
		w.after(e.For, func() { done(nil) })
	case effect.Fetch:
		w.fetch(e, done)
	case *effect.Run:
		w.run(e, done)
	case effect.End:
		w.whenUp(func() {
			engine.ending[e.Container.ID] = true
			w.sim.after(w.sim.between(10*time.Millisecond, 300*time.Millisecond), func() {
				engine.exit(e.Container.ID, exitStopped)
				w.whenAwake(func() { done(nil) })
			})
		})
	case effect.EndAll:
		for _, h := range e.Containers { // none runs, since nobody forces a node to leave
			engine.remove(h.ID)
		}
		done(nil)
	case effect.Withdraw:
		w.withdraw()
		done(nil)
	case effect.Delete:
		w.whenUp(func() {
			engine.remove(e.Container.ID)
			done(nil)
		})
	case *effect.Store:
		w.storeAll(e, done)
	case *effect.AskCoordinates:
		w.askCoordinates(e, done)
	case effect.AskRelease:
		w.askRelease(e, done)
	case *effect.FindChange:
		w.whenUp(func() { done(nil) }) // volumes have no contents
	case *effect.DryAuction:
		w.dryAuction(e, done)
	default:
		w.doVolumes(e, done)
	}
}

// doVolumes is do for the effects about mounts, volumes and leases.
func (w *worker) doVolumes(e effect.Effect, done func(error)) {
	engine := &w.host.engine
	switch e := e.(type) {
	case *effect.FindMounts:
		e.At = w.mountsOf(e.Dirs)
		done(nil)
	case effect.SaveMounts:
		if w.sim.plan.checksMounts {
			w.host.mounts = w.core.Mounts.Mounted()
		}
		done(nil)
	case *effect.FindVolumes:
		e.Lost = engine.lostVolumes(slices.Clone(e.Names))
		done(nil)
	case *effect.MakeVolume:
		e.Made = engine.makeVolume(e.Volume, e.Incarnation)
		done(nil)
	case *effect.MigrateVolumes:
		w.migrateVolumes(e, done)
	case *effect.UpdateCopies:
		w.updateCopies(e, done)
	case *effect.ReadSnapshotTime:
		w.readSnapshotTime(e, done)
	case *effect.RequestLeases:
		w.requestLeases(e, done)
	case action.Lease:
		w.lease(e, done)
	case *effect.AskCopies:
		w.askCopies(e, done)
	case *effect.DemoteVolumes:
		w.demote(e, done)
	case effect.VerifyCopies, effect.PrepareFailover, effect.AbandonFailover:
		// simulated copies have no checksums and no earlier snapshots
		done(nil)
	case *effect.InspectVolumes:
		e.Lost = engine.lostVolumes(slices.Clone(e.Volumes))
		done(nil)
	case *effect.PromoteCopies:
		w.promoteCopies(e, done)
	case effect.DeleteVolume:
		w.whenUp(func() { done(engine.deleteVolume(e)) })
	default:
		panic(fmt.Sprintf("the simulator does not know the effect %T", e))
	}
}

// fetch gets the image of a task, which takes a moment.
func (w *worker) fetch(e effect.Fetch, done func(error)) {
	image := e.Spec.Labels.TemplateHash
	takes := w.sim.between(time.Millisecond, 400*time.Millisecond)
	w.after(takes, func() {
		if e.Job == jobNoImage || !w.host.engine.fetch(image) {
			done(errors.New("the image cannot be fetched"))
			return
		}
		done(nil)
	})
}

// run starts a container. The engine finishes that even if the agent has ended.
func (w *worker) run(e *effect.Run, done func(error)) {
	engine := &w.host.engine
	lease, err := w.core.Volumes.FirstLease(e.Spec.Labels, w.now())
	if err != nil {
		done(err)
		return
	}
	called := false
	stuck := false
	over := false
	finish := func(err error) {
		if !over {
			over = true
			w.whenAwake(func() { done(err) })
		}
	}
	w.early = func() {
		called = stuck || w.sim.chance(0.5)
		if called { // otherwise it is too late to stop it
			w.after(0, func() { finish(context.Canceled) })
		}
	}
	hangs := engine.hanging
	fails := engine.failing || e.Job == jobNoImage || !engine.fetch(e.Spec.Labels.TemplateHash)
	deaths := engine.deaths
	takes := w.sim.between(20*time.Millisecond, 300*time.Millisecond) + w.sim.upTo(engine.slow+w.host.slack())
	w.sim.after(takes, func() {
		switch {
		case called:
		case hangs, engine.down, engine.deaths != deaths:
			stuck = true
			if w.cancelled {
				finish(context.Canceled)
			}
		case fails, len(engine.lostVolumes(volumesOf(e.Spec))) > 0:
			w.sim.failed(action.Container{Labels: e.Spec.Labels}.Key())
			finish(errors.New("the engine cannot start it"))
		case !w.running() && w.sim.chance(0.5):
		default:
			before := engine.attempt(e.Spec.Labels)
			if before != nil && before.State != runtime.Exited {
				finish(runtime.ErrBusy)
				return
			}
			if before == nil {
				before = engine.find(e.Spec.Again)
			}
			if !engine.hasNetworkOwner(e.Spec) {
				finish(runtime.ErrNoNetworkOwner)
				return
			}
			if before != nil && engine.networkOwners[before.ID] != e.Spec.Network { // an engine cannot change that
				if before.Labels.Task() == e.Spec.Labels.Task() {
					engine.remove(before.ID)
				}
				before = nil
			}
			e.Container = *engine.run(before, e.Spec, w.now())
			w.leaseUntil(e.Container.ID, lease)
			w.notifySuccessor()
			finish(nil)
		}
	})
}

// notifySuccessor gives the host's next agent the engine's event for an effect that has outlasted
// the agent which began it.
func (w *worker) notifySuccessor() {
	if !w.running() {
		w.host.changed()
	}
}

// storeAll writes records, and calls done when each is on enough disks or has timed out.
func (w *worker) storeAll(e *effect.Store, done func(error)) {
	left := len(e.Records)
	if left == 0 {
		done(nil)
		return
	}
	for _, r := range e.Records {
		w.hold(r, func() {
			if cur, ok := w.table.Get(r.Key); ok && cur.Stamp.Compare(r.Stamp) > 0 {
				e.Greater = append(e.Greater, cur)
			}
			left--
			if left == 0 {
				done(nil)
			}
		})
	}
}
