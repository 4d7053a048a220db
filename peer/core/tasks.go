package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Tasks runs the attempts that this node has accepted. It builds the reconciler's input, starts and stops containers, and
// records the results in the slots' records.
type Tasks struct {
	*basis
	table    *Table
	machine  *Machine
	phase    *Phase
	clock    *Clock
	flows    *flowSet
	failures *failureMemory
	ledger   *Ledger
	mounts   *Mounts
	volumes  *volumes.Planner
	view     viewFunc

	changes      index.Cursor // the jobs to reconcile
	slots        map[record.SlotKey]*slotState
	listings     uint64               // Machine.listings at the last tick
	stopRequests map[string]time.Time // by container: when this boot first told it to end
	failedCalls  map[string]time.Time // by container: when a stop or removal has recently failed
	seenHealthy  map[string]time.Time // by container: the start of the run that was seen healthy
	hookRuns     []*hookRun           // the flows that wait for hooks
	outages      outageHistory

	stoppedWithJob map[string]bool // see [reconcile.State.StoppedWithJob]
}

// slotState is a node's private state for a slot. Unlike [world.SlotMemory], it is not part of snapshots.
type slotState struct {
	recordDataAt   time.Time          // no action.RecordPin is executed before this time; the last may have failed
	checkWritersAt time.Time          // no action.CheckWriters is executed before this time
	checksData     bool               // an action.CheckData is being executed
	restarts       reconcile.Restarts // starts of an earlier instance on this node
	reclaims       reclaims           // how often this node has reclaimed the slot
}

// stateOf returns this node's writable private state for a slot, creating it if necessary.
func (t *Tasks) stateOf(key record.SlotKey) *slotState {
	if t.slots[key] == nil {
		t.slots[key] = &slotState{}
	}
	return t.slots[key]
}

// localState returns the input of the reconciler: this node's slots and containers, except those of
// jobs at rest. It also forgets stop requests for containers that are gone, and notes which
// containers are healthy.
func (t *Tasks) localState(w *world.World) *reconcile.State {
	t.pruneFailedCalls(w.Now)
	if t.listings != t.machine.listings {
		t.listings = t.machine.listings
		t.pruneStopRequests()
		t.noteHealthy()
	}

	ledger, _ := t.ledger.Committed()
	local := &reconcile.State{
		Self:                t.cfg.ID,
		Name:                t.cfg.Name,
		Boot:                t.cfg.Boot,
		Started:             t.cfg.Started,
		Now:                 w.Now,
		Jobs:                t.index.Jobs,
		Displaced:           t.index.Displaced,
		UnresponsiveDrivers: t.machine.listing.Unlisted,
		Busy:                t.ledger.blockedSlots(),
		OldInstanceRestarts: t.oldInstanceRestarts(),
		StopRequested:       t.stopRequests,
		StoppedWithJob:      t.stoppedWithJob,
		SeenHealthy:         t.seenHealthy,
		AllJobsKnown:        t.table.isComplete(w),
		Unwanted:            t.unwantedGlobalJobs(w),
		Finishing:           t.ledger.finishing,
		Evacuating:          w.Node(w.Self).IsEvacuating(),
		DrainExpired:        t.phase.drainExpired(w.Now),
		ClockInDoubt:        !t.clock.trustsDates(w),
		StopDelay:           stopNoticeDelay,
		ListAge:             w.Now.Sub(t.machine.listing.At),
		Overcommitted:       !ledger.Used().Fits(ledger.Capacity()),
	}
	t.attachLookups(w, local)

	t.addJobs(local, t.jobsToReconcile(local))
	t.noteFinishing(local)
	t.keepUnsettled(local)
	if t.cfg.Mismatch != nil {
		t.compareWithAllJobs(local)
	}
	return local
}

// attachLookups sets the functions through which the reconciler queries the rest of this node's state.
func (t *Tasks) attachLookups(w *world.World, local *reconcile.State) {
	local.Pins = t.index.Pin
	local.Volumes = t.index.VolumesNamed
	local.Changed = t.index.ChangedAt
	local.MissingDisk = t.mounts.awaitedDisk
	local.DisksUnrecorded = t.mounts.hasUnrecordedDisks

	nodes := w.Nodes
	local.Trusted = func(id api.NodeID) bool {
		node := nodes[id]
		return node != nil && node.Trusted(w.Now)
	}
	local.MayWrite = func(key record.SlotKey, isRunning bool) bool {
		return t.volumes.MayWrite(w, key, isRunning)
	}
	local.PredecessorMayRun = func(assignment *record.Assignment) bool {
		return t.replacedMayStillRun(w, assignment)
	}
	local.GroupArrivedSince = func(key record.SlotKey, since time.Time) bool {
		job := t.index.Job(key.Job)
		hasArrived := func(other *record.Job) bool { return t.ledger.hasArrivedSince(other, since) }
		return slices.ContainsFunc(w.JobsApartFrom(&job.Spec), hasArrived) && !w.IsExemptFromApart(w.Self, job, key)
	}
	local.HasBusyConnections = func(id string) bool {
		return t.cfg.HasBusyConnections != nil && t.cfg.HasBusyConnections(id)
	}
	local.StandsIn = w.StandsIn
	local.HasWorked = t.index.HasWorked
	local.EarlierRun = func(job string, incarnation int64) bool {
		return t.index.InRunHistory(job, incarnation, w.Now)
	}
	local.Unreadable = func(job string) (int64, bool) {
		unreadable, ok := t.index.UnreadableJobs[job]
		return int64(unreadable.Stamp.Major), ok
	}
}

// pruneStopRequests forgets the stop requests for containers that are gone.
func (t *Tasks) pruneStopRequests() {
	remaining := map[string]time.Time{}
	withJob := map[string]bool{}
	for i := range t.machine.listing.Containers {
		id := t.machine.listing.Containers[i].ID
		if requestedAt, ok := t.stopRequests[id]; ok {
			remaining[id] = requestedAt
			withJob[id] = t.stoppedWithJob[id]
		}
	}
	t.stopRequests = remaining
	t.stoppedWithJob = withJob
}

// noteHealthy remembers which containers have been healthy since they last started.
func (t *Tasks) noteHealthy() {
	seen := make(map[string]time.Time, len(t.seenHealthy))
	for i := range t.machine.listing.Containers {
		container := &t.machine.listing.Containers[i]
		startedAt, wasHealthy := t.seenHealthy[container.ID]
		if container.Health == runtime.Healthy {
			seen[container.ID] = container.StartedAt
		} else if wasHealthy && !container.StartedAt.After(startedAt) {
			seen[container.ID] = startedAt
		}
	}
	t.seenHealthy = seen
}

// oldInstanceRestarts returns, by slot, how often this node has restarted an old instance.
func (t *Tasks) oldInstanceRestarts() map[record.SlotKey]reconcile.Restarts {
	restarts := map[record.SlotKey]reconcile.Restarts{}
	for key, state := range t.slots {
		if state.restarts.Count > 0 {
			restarts[key] = state.restarts
		}
	}
	return restarts
}

// unwantedGlobalJobs returns the set of global jobs that should not have a task on this node. A global job runs one task on
// each suitable node.
func (t *Tasks) unwantedGlobalJobs(w *world.World) map[string]bool {
	ownSlot := api.NodeIndex(t.cfg.ID) // this node's slot number in every global job
	self := w.Node(t.cfg.ID)
	awaitsOthers := self.IsEvacuating() && slices.ContainsFunc(t.machine.listing.Containers, func(c action.Container) bool {
		return c.State != runtime.Exited && !isGlobalTask(c)
	})

	unwanted := map[string]bool{}
	for name, job := range t.index.With(index.Global).All() {
		running := slices.ContainsFunc(t.machine.byJob[name], func(c action.Container) bool {
			return c.State != runtime.Exited && c.Key() == job.Slot(ownSlot)
		})
		if w.WantsTaskOn(job, self, running) {
			continue
		}

		// The table does not show old instances that are being stopped, and a global task outlasts those too.
		outlasts := awaitsOthers && w.MeetsConstraints(self, job.VersionForSlot(ownSlot))
		if !outlasts {
			unwanted[name] = true
		}
	}
	return unwanted
}

// isGlobalTask reports whether the container belongs to a global job. See [api.NodeIndex].
func isGlobalTask(container action.Container) bool { return container.Labels.Slot >= api.MaxReplicas }

// stopNoticeDelay is how long this node waits between announcing a stop and stopping the task, so that other nodes stop
// sending it new connections.
const stopNoticeDelay = time.Second

// replacedMayStillRun reports whether a task should wait to start, because the task that it replaces may still be
// running. This happens when several agents are killed together: each may take over the others' tasks just before it
// exits.
func (t *Tasks) replacedMayStillRun(w *world.World, assignment *record.Assignment) bool {
	if !assignment.StartedAt.IsZero() {
		return false
	}
	fromPreviousBoot := assignment.AcceptedAt.Before(t.cfg.Started)
	if !fromPreviousBoot {
		return false
	}
	if w.Holders(w.Job(assignment.Key.Job), assignment.Key) != nil {
		return false // tasks with data have their own checks
	}

	// Wait until this node's view is current, and the previous owner has had time to reclaim the slot.
	return slices.ContainsFunc(failedOwnersOf(w, assignment), func(owner *world.Node) bool {
		justReturned := owner.Up() && w.Now.Sub(owner.AliveChangedAt) < reclaimTime
		return !w.IsCaughtUp() || justReturned
	})
}

// failedOwnersOf returns the other members whose apparent failure may have caused the attempt, in no fixed order. The attempt records only
// a name, which a reinstalled host shares with its former self.
func failedOwnersOf(w *world.World, assignment *record.Assignment) (owners []*world.Node) {
	for id, node := range w.Nodes {
		if id == w.Self || !node.IsMember() {
			continue
		}
		if assignment.AuctionKind == reason.KindOwnerFailed(w.NameOf(id)) {
			owners = append(owners, node)
		}
	}
	return owners
}

// recordActions executes the actions that only update task records, and returns those that the caller must execute. Along
// the way, it remembers stop requests and restarts of old containers, and drops actions that repeat too soon.
func (t *Tasks) recordActions(actions []action.Action, now time.Time) (remaining []action.Action) {
	for _, a := range actions {
		switch a := a.(type) {
		case action.Report:
			if copyOutput, ok := t.copyBefore(a); ok {
				remaining = append(remaining, copyOutput)
			} else {
				t.report(a, now)
			}
		case action.Adopt:
			t.adopt(a, now)
		case action.Serve:
			t.recordOldInstance(a, now)
		case action.Stop:
			t.recordStopRequest(a.Container.ID, now)
			if t.mayRetry(a.Container, now) {
				remaining = append(remaining, a)
			}
		case action.Remove:
			if t.mayRetry(a.Container, now) {
				remaining = append(remaining, a)
			}
		case action.Start:
			if a.Earlier {
				t.stateOf(a.Key).restarts = reconcile.Restarts{Epoch: a.Epoch, Count: a.Restarts, At: now}
			}
			remaining = append(remaining, a)
		case action.RecordPin:
			state := t.stateOf(a.Key)
			if now.Before(state.recordDataAt) {
				continue // too soon after the last try
			}
			state.recordDataAt = now.Add(recordDataPause)
			remaining = append(remaining, a)
		case action.CheckWriters:
			if state := t.stateOf(a.Key); !now.Before(state.checkWritersAt) {
				state.checkWritersAt = now.Add(writerWarningPause)
				remaining = append(remaining, a)
			}
		case action.CheckData:
			if t.beginDataCheck(a) {
				remaining = append(remaining, a)
			}
		default:
			remaining = append(remaining, a)
		}
	}
	return remaining
}

// A taskFlow is a flow that works on the containers of one slot. If it starts a task, it has the state of that start.
type taskFlow struct {
	*flow.Flow
	tasks *Tasks

	// These are for a flow that starts a task.
	start    action.Start
	job      *record.Job      // captured at the start, since the job may be removed meanwhile; nil for other flows
	secrets  []api.SecretFile // the job's secret files when the flow began
	slowAt   time.Time        // when to record the task as starting; zero means never
	unwanted bool             // nobody wants the task any more

	// These are for a restart in place.
	restarted *record.Assignment // the slot's record before the restart
	stop      *stopRun           // set while the old container stops
	yielded   bool               // an update has taken over the slot, so the flow only completes the stop
}

// flowOn returns a background operation that runs body on a task's containers. The task is marked as busy until the
// operation ends, so the reconciler leaves it alone.
func (t *Tasks) flowOn(key record.SlotKey, body func(*taskFlow)) *taskFlow {
	f := &taskFlow{tasks: t}
	run := func(*flow.Flow) {
		body(f)
		_ = f.Do(effect.List{}) // refresh the container list before the reconciler sees the slot again
		if f.yielded {
			t.ledger.endStop(f.stop.container)
		} else {
			t.ledger.endWork(key)
		}
	}

	watch := func(local *reconcile.State) {
		if f.yielded {
			t.watchStop(f.stop, local)
		} else if f.job != nil { // only flows that start a task have a job
			t.failStalledRepair(f, local.Now)
			t.watchStart(f, local)
			f.yieldToUpdate(local.Now)
		}
	}

	t.ledger.beginWork(key)
	f.Flow = t.flows.addWatched(run, watch)
	return f
}

// flowFor returns the flow that executes an action of the reconciler, or nil for any other action.
func (t *Tasks) flowFor(a action.Action) *flow.Flow {
	switch a := a.(type) {
	case action.Start:
		return t.startFlow(a, (*taskFlow).launch).Flow
	case action.Stop:
		return t.stopFlow(a)
	case action.Remove:
		return t.flowOn(a.Container.Key(), func(f *taskFlow) { f.remove(a) }).Flow
	case action.RecordPin:
		return t.flowOn(a.Key, func(f *taskFlow) { f.recordDataOfRunningTask(a) }).Flow
	case action.CopyOutput:
		return t.copyOutputFlow(a)
	case action.CheckWriters:
		return t.flows.add(func(f *flow.Flow) { t.refreshWriterWarning(f, a) })
	case action.CheckData:
		return t.flows.add(func(f *flow.Flow) { t.checkData(f, a) })
	}
	return nil
}
