package core

import (
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Tasks runs the attempts that this node has accepted. It builds the reconciler's input, starts and stops containers, and records the
// results in the slots' records.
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
	volumes  *volumes.Manager
	view     viewFunc

	slots     map[record.SlotKey]*slotState
	stopAsked map[string]time.Time // by container: when this boot first told it to end
	hookRuns  []*hookRun           // the flows that wait for hooks
}

// slotState is a node's private state for a slot. Unlike [world.SlotMemory], it is not part of snapshots.
type slotState struct {
	recordDataAt time.Time          // no action.RecordPin is executed before this time; the last may have failed
	restarts     reconcile.Restarts // starts of an earlier instance on this node
	reclaims     reclaims           // how often this node has reclaimed the slot
}

// stateOf returns this node's writable private state for a slot, creating it if necessary.
func (t *Tasks) stateOf(k record.SlotKey) *slotState {
	if t.slots[k] == nil {
		t.slots[k] = &slotState{}
	}
	return t.slots[k]
}

// localState returns the input of the reconciler: this node's slots and containers. It also forgets stop requests for containers that are
// gone.
func (t *Tasks) localState(w *world.World) *reconcile.State {
	nodes := w.Nodes
	ledger, _ := t.ledger.Committed()
	local := &reconcile.State{
		Self: t.cfg.ID, Name: t.cfg.Name, MissingDisk: t.mounts.awaitedDisk, DisksUnrecorded: t.mounts.hasUnrecordedDisks,
		MayWrite:          func(k record.SlotKey, runs bool) bool { return t.volumes.MayWrite(w, k, runs) },
		DoubtsReplacement: func(a *record.Assignment) bool { return t.replacedMayStillRun(w, a) },

		Boot: t.cfg.Boot, Started: t.cfg.Started, Now: w.Now, Jobs: t.index.Jobs, Slots: maps.Clone(t.index.Mine),
		Displaced: t.index.Displaced, Pins: t.index.Pin, Volumes: t.index.VolumesNamed,
		Containers: t.machine.listing.Containers, Unlisted: t.machine.listing.Unlisted, Busy: t.ledger.busySlots(),
		EarlierRestarts: map[record.SlotKey]reconcile.Restarts{}, StopRequested: map[string]time.Time{}, Changed: t.index.ChangedAt,
		Trusted:           func(id api.NodeID) bool { n := nodes[id]; return n != nil && n.Trusted(w.Now) },
		IncarnationsKnown: t.table.incarnationsKnown(w),
		EarlierRun:        func(job string, incarnation int64) bool { return t.index.IsRun(job, incarnation, w.Now) },
		Unwanted:          t.unwantedHere(w),
		DrainExpired:      t.phase.drainExpired(w.Now),
		ClockInDoubt:      !t.clock.trustsDates(w),
		Bug:               w.Bug,
		HeadStart:         stopNoticeDelay,
		ListAge:           w.Now.Sub(t.machine.listing.At),
		Overcommitted:     !ledger.Used().Fits(ledger.Capacity()),
		Unreadable: func(job string) (int64, bool) {
			u, ok := t.index.Unreadable[job]
			return int64(u.Stamp.Major), ok
		},
	}

	for k, m := range t.slots {
		if m.restarts.Count > 0 {
			local.EarlierRestarts[k] = m.restarts
		}
	}

	for i := range t.machine.listing.Containers {
		container := &t.machine.listing.Containers[i]
		if a := t.index.Slots[container.Labels.Job][container.Key()]; a != nil {
			local.Slots[a.Key] = a
		}
		if at, ok := t.stopAsked[container.ID]; ok {
			local.StopRequested[container.ID] = at
		}
	}

	t.stopAsked = local.StopRequested // containers that are gone are forgotten
	return local
}

// unwantedHere returns the set of global jobs that should not have a task on this node. A global job runs one task on each suitable
// node.
func (t *Tasks) unwantedHere(w *world.World) map[string]bool {
	running, unwanted := map[string]bool{}, map[string]bool{}
	for _, h := range t.machine.listing.Containers {
		if j := t.index.Jobs[h.Labels.Job]; j != nil && h.Key() == j.Slot(api.NodeIndex(t.cfg.ID)) && h.State != runtime.Exited {
			running[h.Labels.Job] = true
		}
	}

	for name, j := range t.index.Jobs {
		if j.Lifecycle().Global && !w.WantsOn(j, w.Node(t.cfg.ID), running[name]) {
			unwanted[name] = true
		}
	}
	return unwanted
}

// stopNoticeDelay is how long this node waits between announcing a stop and stopping the task, so that other nodes stop sending it new
// connections.
const stopNoticeDelay = time.Second

// replacedMayStillRun reports whether an attempt should wait because the task that it replaces may still be running. Agents that are
// killed together can accept each other's slots just before they exit. After the restart, such an attempt waits until this node's view
// is current and the previous owner has had time to reclaim the slot.
func (t *Tasks) replacedMayStillRun(w *world.World, a *record.Assignment) bool {
	// This applies only to unstarted attempts from a previous boot. Tasks with data have their own checks.
	if !a.StartedAt.IsZero() || !a.AcceptedAt.Before(t.cfg.Started) || w.Holders(w.Job(a.Key.Job), a.Key) != nil {
		return false
	}

	// Find the node whose apparent failure caused the attempt.
	for id, n := range w.Nodes {
		if id != w.Self && n.IsMember() && a.AuctionKind == reason.KindOwnerFailed(w.NameOf(id)) {
			return !w.IsCurrent() || n.Up() && w.Now.Sub(n.Since) < reclaimTime
		}
	}
	return false
}

// recordActions executes the actions that only update this node's slot records, and returns the remaining actions for the caller to
// execute. It also records stop requests and restarts of old instances, and rate-limits RecordPin actions.
func (t *Tasks) recordActions(actions []action.Action, now time.Time) (remaining []action.Action) {
	for _, a := range actions {
		switch a := a.(type) {
		case action.Report:
			t.report(a, now)
		case action.Adopt:
			t.adopt(a, now)
		case action.Serve:
			t.serve(a, now)
		case action.Stop:
			t.noteStopAsked(a.Container.ID, now)
			remaining = append(remaining, a)
		case action.Start:
			if a.Earlier {
				t.stateOf(a.Key).restarts = reconcile.Restarts{Epoch: a.Epoch, Count: a.Restarts, At: now}
			}
			remaining = append(remaining, a)
		case action.RecordPin:
			if m := t.stateOf(a.Key); !now.Before(m.recordDataAt) {
				m.recordDataAt = now.Add(recordDataPause)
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
}

// flowOn returns a flow that operates on a slot's containers. The slot is marked as busy until the flow ends, so the reconciler leaves
// it alone.
func (t *Tasks) flowOn(k record.SlotKey, body func(*taskFlow)) *taskFlow {
	f := &taskFlow{tasks: t}
	run := func(*flow.Flow) {
		body(f)
		_ = f.Do(effect.List{}) // refresh the container list before the reconciler sees the slot again
		t.ledger.endWork(k)
	}

	watch := func(local *reconcile.State) {
		// Only flows that start a task have a job. Only the simulator sets the planted bug.
		if f.job != nil && t.faults.Bug != planted.ForgetsStarts {
			t.watchStart(f, local)
		}
	}

	t.ledger.beginWork(k)
	f.Flow = t.flows.addWatched(run, watch)
	return f
}

// flowFor returns the flow that executes an action of the reconciler, or nil for any other action.
func (t *Tasks) flowFor(a action.Action) *flow.Flow {
	switch a := a.(type) {
	case action.Start:
		return t.startFlow(a, (*taskFlow).launch).Flow
	case action.Stop:
		return t.flowOn(a.Container.Key(), func(f *taskFlow) { f.stop(a) }).Flow
	case action.Remove:
		return t.flowOn(a.Container.Key(), func(f *taskFlow) { f.remove(a) }).Flow
	case action.RecordPin:
		return t.flowOn(a.Key, func(f *taskFlow) { f.recordRunning(a) }).Flow
	}
	return nil
}
