package loop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// progressPause is the minimum time between two progress reports to a flow.
const progressPause = time.Second

// A worker executes the effects (I/O steps) that one flow requests, in order.
type worker struct {
	*Loop
	flow          *flow.Flow
	hasStartSlot  bool                                       // whether the worker holds a token in startSlots
	executeData   func(context.Context, effect.Effect) error // executes the effects that concern volumes
	endVolumeFlow func()                                     // tells the volume manager that the flow has finished
}

// startFlow takes the first step of a flow, and returns a function that runs the remaining steps. Call startFlow inside [Loop.update],
// and the returned function outside. When the node stops, the flow stops after its current effect.
func (l *Loop) startFlow(f *flow.Flow) func(context.Context) { return l.startFlowIn(l.state.Ctx, f) }

// startFlowIn starts a flow: an operation of the core that requests one I/O step at a time. The returned function
// performs the steps until the flow ends or parent is canceled.
//
// The core must be locked when startFlowIn is called, and unlocked when the returned function is.
func (l *Loop) startFlowIn(parent context.Context, f *flow.Flow) func(context.Context) {
	flowCtx, cancel := context.WithCancel(parent)
	f.Cancel = cancel
	pending := f.Resume(nil, time.Now())

	return func(loopCtx context.Context) {
		defer cancel()
		w := l.newWorker(f)
		defer w.releaseStartSlot()
		defer w.endVolumeFlow()

		for pending != nil {
			err := w.step(flowCtx, loopCtx, pending)
			if err != nil && parent.Err() != nil {
				return // abandon the flow on shutdown
			}

			// The flow handles any other error itself, and requests its next effect.
			l.update(func(*core.Core) { pending = f.Resume(err, time.Now()) })
		}
	}
}

// newWorker returns a worker for the flow. The caller must call its endVolumeFlow when the flow has finished.
func (l *Loop) newWorker(f *flow.Flow) *worker {
	w := &worker{Loop: l, flow: f}
	w.executeData, w.endVolumeFlow = l.volumes.BeginFlow(w.progressCallback)
	return w
}

// step executes one effect of the flow. A listing uses the loop's context, so that it works even if the flow was canceled.
func (w *worker) step(flowCtx, loopCtx context.Context, e effect.Effect) error {
	if _, ok := e.(effect.List); ok {
		w.ListContainers(loopCtx)
		return nil
	}
	return w.execute(flowCtx, e)
}

// execute performs the I/O that one effect describes. Any results other than the error are stored in the effect's fields. Effects that are
// not listed here go to executeRemote.
func (w *worker) execute(ctx context.Context, e effect.Effect) error {
	switch e := e.(type) {
	case effect.Queue:
		return w.acquireStartSlot(ctx)
	case effect.Fetch:
		return w.fetch(ctx, e)
	case effect.Join:
		return w.network.Join(ctx, e.Job, e.Spec)
	case *effect.Unseal:
		return w.unseal(e)
	case *effect.FindWriters:
		return w.findWriters(ctx, e)
	case *effect.FindChange:
		return w.findChange(ctx, e)
	case *effect.Run:
		return w.run(ctx, e)
	case effect.RunHooks:
		return w.runHooks(ctx, e)
	case effect.End:
		return w.stopContainer(ctx, e)
	case effect.EndAll:
		return w.removeContainers(ctx, e)
	case effect.CopyOutput:
		w.logCopies.Copy(ctx, e.Container)
		return ctx.Err()
	case effect.Withdraw:
		return w.withdraw(ctx)
	case effect.Delete:
		return w.state.Drivers[e.Container.Driver].Remove(ctx, e.Container.ID)
	case *effect.Store:
		var err error
		e.Greater, err = w.state.StoreRecords(ctx, e.Records...)
		return err
	case effect.Sync:
		// Wait until the record is on one disk.
		_, err := w.state.Table.CountDisks(ctx, 1, e.Key)
		return err
	case *effect.Locate:
		return w.findSharedPaths(ctx, e)
	case effect.Pause:
		timing.Sleep(ctx, e.For)
		return ctx.Err()
	}
	return w.executeRemote(ctx, e)
}

// executeRemote performs an effect that asks other nodes. Effects that are not listed here go to the volume manager.
func (w *worker) executeRemote(ctx context.Context, e effect.Effect) error {
	switch e := e.(type) {
	case *effect.DryAuction:
		return w.dryAuction(ctx, e)
	case *effect.AskCoordinates:
		return w.askCoordinates(ctx, e)
	case effect.AskRelease:
		return w.askRelease(ctx, e)
	}
	return w.executeData(ctx, e)
}

// askCoordinates asks another node whether it acts as the coordinator of a job, and stores the response in the effect.
func (w *worker) askCoordinates(ctx context.Context, e *effect.AskCoordinates) error {
	ctx, cancel := context.WithTimeout(ctx, e.Within)
	defer cancel()

	req := rpc.JobRequest{Job: e.Job, Incarnation: e.Incarnation}
	resp, err := rpc.Coordinates.Call(ctx, w.state.RPC, e.Node, req)
	e.Coordinates = resp.Coordinates // meaningful only if the call succeeded
	if err == nil {
		return nil
	}

	// If this node is overloaded, a timeout says nothing about a connected coordinator. Assume that it is still
	// active, because stepping in would start its tasks twice.
	if w.state.Membership.IsOverloaded() && w.state.RPC.Connected(e.Node) {
		e.Coordinates = true
		return nil
	}
	return err
}

// askRelease asks the owner of a slot to give it up, directly or through another node.
func (w *worker) askRelease(ctx context.Context, e effect.AskRelease) error {
	req := rpc.ReleaseRequest{
		Job:         e.Key.Job,
		Incarnation: e.Key.Incarnation,
		Slot:        e.Key.Slot,
		Epoch:       e.Epoch,
		Stamp:       e.Job,
	}
	if e.Node != e.Owner {
		req.Owner = e.Owner // the recipient relays the request to the owner
	}

	_, err := rpc.Release.Call(ctx, w.state.RPC, e.Node, req)
	return err
}

// findSharedPaths stores in the effect those of its paths that are not on local storage.
func (w *worker) findSharedPaths(ctx context.Context, e *effect.Locate) error {
	driver := w.state.Drivers[e.Driver]
	isLocal := func(path string) bool { return driver.Local(ctx, path) }
	e.Shared = slices.DeleteFunc(slices.Clone(e.Paths), isLocal)
	return ctx.Err()
}

// acquireStartSlot limits the number of concurrent task starts. It blocks until fewer than [state.MaxStarts] tasks are starting, and then
// takes a slot, which releaseStartSlot frees.
func (w *worker) acquireStartSlot(ctx context.Context) error {
	w.state.WaitingStarts.Add(1)
	defer w.state.WaitingStarts.Add(-1)
	select {
	case w.startSlots <- struct{}{}:
		w.hasStartSlot = true
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// releaseStartSlot frees the worker's start slot so that another task can start. It does nothing if the worker holds no slot.
func (w *worker) releaseStartSlot() {
	if w.hasStartSlot {
		w.hasStartSlot = false
		<-w.startSlots
	}
}

// progressCallback returns the progress callback for one effect. The callback forwards at most one report per progressPause to the flow.
func (w *worker) progressCallback() func(api.TaskState, string) {
	var lastReport time.Time
	return func(state api.TaskState, detail string) {
		now := time.Now()
		if now.Sub(lastReport) < progressPause {
			return
		}

		lastReport = now
		w.observe(func() { w.flow.Progress(state, detail, now) })
	}
}

// findWriters stores the foreign writers in the effect. Only a [runtime.WriterDriver] can have any.
func (w *worker) findWriters(ctx context.Context, e *effect.FindWriters) (err error) {
	if driver, ok := w.state.Drivers[e.Driver].(runtime.WriterDriver); ok {
		e.Writers, err = driver.ForeignWriters(ctx, e.Mounts)
	}
	return err
}

// findChange stores the first changed file of the effect's mounts in it.
func (w *worker) findChange(ctx context.Context, e *effect.FindChange) (err error) {
	driver, ok := w.state.Drivers[e.Driver].(runtime.ChangeFinder)
	if !ok {
		return fmt.Errorf("the driver %s cannot read the files of tasks", e.Driver)
	}

	ctx, cancel := context.WithTimeout(ctx, record.DataCheckLimit)
	defer cancel()
	for _, mount := range e.Mounts {
		e.File, err = driver.FindChange(ctx, mount, e.Since)
		if errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("searching %s took too long", mount.Target)
		}
		if e.File != "" || err != nil {
			return err
		}
	}
	return nil
}

// run starts a task: it fetches the images, attaches the volumes, and starts the container. The new container is stored in the effect.
func (w *worker) run(ctx context.Context, e *effect.Run) error {
	defer w.releaseStartSlot()

	if err := w.volumes.MayStart(ctx, e.Spec); err != nil {
		return err
	}

	driver := w.state.Drivers[e.Driver]
	report := w.progressCallback()
	if err := w.fetchImages(ctx, driver, e.Job, e.Spec, report); err != nil {
		return err
	}

	if err := w.stopOtherWriters(ctx, driver, e.Spec.Labels, e.OtherWriters); err != nil {
		return err
	}

	// Attach the volumes only now, because the fetch can take minutes.
	startDone, err := w.volumes.Attach(ctx, &e.Spec)
	if err != nil {
		return err
	}

	err = w.images.WithRoom(ctx, func() (err error) {
		e.Container, err = driver.Start(ctx, e.Spec, report)
		return err
	})
	startDone()
	if err != nil {
		return err
	}

	w.state.Metrics.Starts.WithLabelValues(e.Driver).Inc()
	return nil
}

// stopContainer stops a container.
func (w *worker) stopContainer(ctx context.Context, e effect.End) error {
	driver := w.state.Drivers[e.Container.Driver]
	if err := driver.Stop(ctx, e.Container.ID, e.Grace); err != nil {
		return err
	}

	w.state.Metrics.Stops.WithLabelValues(e.Container.Driver).Inc()
	return nil
}

// fetch gets the images of a task, without starting it.
func (w *worker) fetch(ctx context.Context, e effect.Fetch) error {
	driver := w.state.Drivers[e.Driver]
	report := w.progressCallback()
	if err := w.fetchImages(ctx, driver, e.Job, e.Spec, report); err != nil {
		return err
	}
	return w.images.WithRoom(ctx, func() error { return driver.Prepare(ctx, e.Spec, report) })
}

// fetchImages fetches the images for a task that is about to start. It does nothing if the driver uses no images, or if this node does not
// transfer images.
func (l *Loop) fetchImages(
	ctx context.Context, driver runtime.Driver, job string, spec runtime.Spec, progress func(api.TaskState, string),
) error {
	_, usesImages := driver.(runtime.ImageDriver)
	if !usesImages || l.images == nil {
		return nil
	}
	return l.images.Fetch(ctx, job, spec, progress)
}
