package loop

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// progressPause is the pause between two reports to a flow about how far an effect is.
const progressPause = time.Second

// worker carries out the effects of one flow, one after the other.
type worker struct {
	*Loop
	flow *flow.Flow
	turn bool // it takes one of startSlots

	sending carrying // volumes on their way to another node
}

// carryOut returns a function that carries out the effects of a flow. Lock held; the function runs without
// it. If the node ends, so does the flow, once the effect under way has.
func (p *Loop) carryOut(f *flow.Flow) func(context.Context) { return p.carryOutIn(p.Ctx, f) }

// carryOutIn is carryOut for a flow that ends with life.
func (p *Loop) carryOutIn(life context.Context, f *flow.Flow) func(context.Context) {
	ctx, cancel := context.WithCancel(life)
	f.Cancel = cancel
	e := f.Resume(nil, time.Now())
	return func(loop context.Context) {
		defer cancel()
		w := &worker{Loop: p, flow: f}
		defer w.endTurn()
		defer func() { w.sending.close() }()
		for e != nil {
			var err error
			if _, ok := e.(effect.List); ok {
				p.list(loop) // also if the flow was called off
			} else {
				err = w.do(ctx, e)
			}
			if err != nil && life.Err() != nil {
				return
			}
			unmounted := p.unmounted()
			p.Lock()
			p.Core.SetUnmounted(unmounted)
			e = f.Resume(err, time.Now())
			p.UnlockAndPut()
		}
	}
}

// do carries out one effect.
func (w *worker) do(ctx context.Context, e effect.Effect) error {
	switch e := e.(type) {
	case effect.Queue:
		return w.awaitTurn(ctx)
	case effect.Fetch:
		return w.fetch(ctx, e)
	case effect.Join:
		return w.join(ctx, e.Job, e.Spec)
	case *effect.Unseal:
		return w.unseal(e)
	case *effect.Run:
		return w.run(ctx, e)
	case effect.End:
		return w.end(ctx, e)
	case effect.EndAll:
		return w.endAll(ctx, e)
	case effect.Withdraw:
		return w.withdraw(ctx)
	case effect.Delete:
		return w.Drivers[e.Container.Driver].Remove(ctx, e.Container.ID)
	case *effect.Store:
		var err error
		e.Greater, err = w.StoreData(ctx, e.Records...)
		return err
	case effect.Sync:
		_, err := w.Replica.CountDisks(ctx, 1, e.Key)
		return err
	case *effect.Locate:
		d := w.Drivers[e.Driver]
		e.Shared = slices.DeleteFunc(slices.Clone(e.Paths), func(path string) bool { return d.Local(ctx, path) })
		return ctx.Err()
	case *effect.FindMounts:
		return w.findMounts(ctx, e)
	case effect.SaveMounts:
		return w.saveMounts()
	case *effect.MigrateVolumes:
		return w.copyVolumes(ctx, e)
	case *effect.RequestLeases:
		return w.askMembers(ctx, e)
	case action.Lease:
		return w.lease(ctx, e)
	case *effect.AskReplicas:
		return w.findCopies(ctx, e)
	case *effect.PromoteReplicas:
		return w.takeCopies(ctx, e)
	case *effect.DemoteVolumes:
		return w.demote(ctx, e)
	case effect.VerifyReplicas:
		return w.verifyCopies(ctx, e)
	case *effect.InspectVolumes:
		return w.inspectVolumes(ctx, e)
	case *effect.UpdateReplicas:
		return w.updateCopies(ctx, e)
	case *effect.ReadSnapshotTime:
		return w.findMoment(ctx, e)
	case *effect.DryAuction:
		return w.askTakers(ctx, e)
	case *effect.AskCoordinates:
		return w.askCare(ctx, e)
	case effect.AskRelease:
		return w.askRelease(ctx, e)
	case effect.Pause:
		pause(ctx, e.For)
		return ctx.Err()
	case effect.AskEngine, *effect.FindVolumes, *effect.MakeVolume, effect.DeleteVolume:
		return w.doVolume(ctx, e)
	}
	return fmt.Errorf("this node does not know the effect %T", e)
}

func (w *worker) askCare(ctx context.Context, e *effect.AskCoordinates) error {
	ctx, cancel := context.WithTimeout(ctx, e.Within)
	defer cancel()
	return w.Ask(ctx, e.Node, rpc.Question{Op: "on", Job: e.Job, Life: e.Incarnation}, func(a rpc.Answer) error {
		e.Coordinates = a.On
		return nil
	})
}

func (w *worker) askRelease(ctx context.Context, e effect.AskRelease) error {
	q := rpc.Question{Op: "release", Job: e.Key.Job, Life: e.Key.Incarnation, Slot: e.Key.Slot, Epoch: e.Epoch, Stamp: e.Job}
	if e.Node != e.Owner {
		q.Owner = e.Owner
	}
	return w.Tell(ctx, e.Node, q)
}

// awaitTurn waits until fewer than maxStarts tasks are starting.
func (w *worker) awaitTurn(ctx context.Context) error {
	w.waiting.Add(1)
	defer w.waiting.Add(-1)
	select {
	case w.startSlots <- struct{}{}:
		w.turn = true
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// endTurn lets the next task start.
func (w *worker) endTurn() {
	if w.turn {
		w.turn = false
		<-w.startSlots
	}
}

// progress returns a function for drivers that tells the flow how far they are, though not at each call.
func (w *worker) progress() func(api.TaskState, string) {
	var told time.Time
	return func(state api.TaskState, detail string) {
		now := time.Now()
		if now.Sub(told) < progressPause {
			return
		}
		told = now
		w.observe(func() { w.flow.Progress(state, detail, now) })
	}
}

func (w *worker) run(ctx context.Context, e *effect.Run) error {
	defer w.endTurn()
	if err := w.dataRecorded(e.Spec); err != nil {
		return err
	}
	d, tell := w.Drivers[e.Driver], w.progress()
	err := w.fetchImages(ctx, d, e.Job, e.Spec, tell)
	for _, v := range e.Spec.Access.Volumes {
		if err == nil && v.Named() {
			err = w.revive(ctx, v.Source)
		}
	}
	if err == nil {
		view, over := w.view(e.Spec)
		e.Spec.View, e.Spec.Lease = view, w.firstLease(e.Spec.Labels)
		e.Container, err = d.Start(ctx, e.Spec, tell)
		over()
	}
	if err == nil {
		w.Metrics.Starts.WithLabelValues(e.Driver).Inc()
	}
	return err
}

// dataRecorded returns an error if a full disk lacks a record that says where the data of a task are. The task must not write
// to them then, since this node could forget that it has them.
func (w *worker) dataRecorded(spec runtime.Spec) error {
	full := w.Replica.DiskFull()
	if full == nil || w.Replica.Unwritten(record.PinKey{Job: spec.Labels.Job, Slot: spec.Labels.Slot}.Record()) {
		return full
	}
	for _, v := range spec.Access.Volumes {
		if v.Named() && w.Replica.Unwritten(record.VolumePrefix+v.Source+"/") {
			return full
		}
	}
	return nil
}

func (w *worker) end(ctx context.Context, e effect.End) error {
	err := w.Drivers[e.Container.Driver].Stop(ctx, e.Container.ID, e.Grace)
	if err == nil {
		w.Metrics.Stops.WithLabelValues(e.Container.Driver).Inc()
	}
	return err
}

func (w *worker) fetch(ctx context.Context, e effect.Fetch) error {
	d, tell := w.Drivers[e.Driver], w.progress()
	if err := w.fetchImages(ctx, d, e.Job, e.Spec, tell); err != nil {
		return err
	}
	return d.Prepare(ctx, e.Spec, tell)
}
