package core

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Tick runs one pass of the node's control loop. It returns a snapshot of the node's view, and the actions that the
// caller must execute. Any records that it writes are queued in the outbox. Both results are nil until the node is ready.
func (c *Core) Tick(now time.Time) (*world.World, []action.Action) {
	if !c.Phase.isOperating() || c.isBanned() {
		return nil, nil
	}

	member, memberChanged := c.Membership.buildMemberRecord(now)
	if c.Table.slotsStale {
		c.Table.slotsStale = false
		c.forgetSlots()
	}

	c.runTimer.reapplyLostWrites(now)

	// Observe the cluster.
	w := c.view(now)
	c.Freshness.noteAnswers(w)
	c.Peers.rememberContacts(w.Nodes)
	c.Clock.noteClock(w)
	c.Freshness.noteDownMembers(w)
	c.Peers.lastNodes = w.Nodes
	c.Machine.tests.notePeers(w)

	// Maintain the table.
	c.Membership.followRemovals(now)
	c.Volumes.RestoreRemoved(w)
	c.housekeeper.expirePins(w)
	c.housekeeper.maintainProjects(w)
	c.housekeeper.followJobs(w)
	c.housekeeper.forgetDismissals(w)
	c.housekeeper.removeUnusedValues(w)
	c.Auctioneer.noteEmpty(w)
	c.Volumes.UpdateQuorums(w)
	c.Departure.noteLeaving(w)

	actions := c.decide(w, now)
	if memberChanged {
		c.Table.outbox = append(c.Table.outbox, member)
	}
	return c.snapshot(w), actions
}

// decide runs the scheduler, the reconciler and the volume planner. It directly executes the actions that only update
// this node's slot records, and returns the rest.
func (c *Core) decide(w *world.World, now time.Time) []action.Action {
	local := c.Tasks.localState(w)
	w.Memory = c.Auctioneer.memory // the map may have been copied on write since the view was built

	c.Tasks.reclaim(w, local)
	c.Tasks.stopForFault(w, local)
	planned := c.Auctioneer.plan(w)
	actions := slices.Concat(
		plan.FollowSecrets(w),
		c.runTimer.dueRuns(w),
		planned,
		reconcile.Reconcile(local),
		c.Volumes.Reconcile(w),
	)

	remaining := c.Tasks.recordActions(actions, now)
	c.Tasks.watchHooks(local.Now)
	c.flows.watchAll(local)
	c.Tasks.liftFences(local, now)
	return remaining
}

// BeforeTick must be called before every [Core.Tick]. It detects stalls, and reports whether a node that is not ready yet may
// now become ready. If so, the caller persists the required state and calls [Core.BecomeReady].
//
// A node may become ready after syncing with another node, after timing out waiting for other nodes, or if it is the
// first node of a new cluster. Its containers must have been listed at least once.
func (c *Core) BeforeTick(now time.Time) (begin bool) {
	c.Tasks.outages.noteTick(c.Freshness.lastTick.at, now)
	if wasStalled := c.Freshness.noteStall(now); wasStalled {
		c.Volumes.NoteStall(now) // the grants of volume leases may have expired
	}
	c.Freshness.noteSyncs(now)

	if why := c.Membership.whyBanned(); why != nil {
		c.Phase.notReady = why
		return false
	}
	if c.Phase.isOperating() {
		return false // the node is already ready
	}

	c.Peers.rememberContacts(c.Peers.nodes(now))
	if c.Machine.listing.At.IsZero() {
		return false // the containers have not been listed yet
	}
	if why := c.Membership.whyNotReady(now); why != nil {
		c.Phase.notReady = why
		return false
	}

	c.Phase.notReady = reason.New(reason.Starting) // until the caller calls BecomeReady
	return true
}

// BecomeReady makes the node ready after [Core.BeforeTick] has returned true. The caller passes the result of persisting the required
// state. If that failed, the node stays unready and reports the error as the reason.
func (c *Core) BecomeReady(now time.Time, storeErr error) {
	if storeErr != nil {
		c.Phase.notReady = reason.FromText(storeErr.Error())
		return
	}
	if c.CloneCheck.isExcluded() { // the result of the clone check may have changed since BeforeTick
		return
	}

	c.Phase.activeSince = now
	c.Phase.notReady = nil
	c.Freshness.noteSyncs(now)
	c.Tasks.yieldToStarted(now)
	c.Tasks.recoverDisplaced(now)
	c.log.WithField("after", now.Sub(c.cfg.Started).Round(time.Millisecond)).Info("ready")
}

// Flow returns the flow that executes an action, or nil if the action needs none.
func (c *Core) Flow(a action.Action) *flow.Flow {
	if ask, ok := a.(action.AskHigher); ok {
		return c.flows.add(func(f *flow.Flow) { c.Auctioneer.askHigher(f, ask) })
	}
	if f := c.Tasks.flowFor(a); f != nil {
		return f
	}
	return c.Volumes.Flow(a)
}

// StopFlows abandons all flows at their current step. It is called when the agent stops.
func (c *Core) StopFlows() {
	c.flows.stopAll()
	c.Tasks.hookRuns = nil
}

// forgetSlots frees the in-memory state of tasks whose job has been removed or recreated. The state is kept while the
// task still has a record or an operation in progress.
func (c *Core) forgetSlots() {
	isGone := func(key record.SlotKey) bool {
		if c.index.IsArchived(key.Job) {
			return !c.Ledger.isBusy(key)
		}

		job := c.index.Job(key.Job)
		if matchesIncarnation(job, key) && !job.Removed {
			return false
		}
		return c.index.Slot(key) == nil && !c.Ledger.isBusy(key)
	}

	c.Auctioneer.forgetMemory(isGone)
	deleteSlots(c.Tasks.slots, isGone)
	deleteSlots(c.Mounts.recorded, isGone)
	deleteSlots(c.runTimer.due, isGone)
}

func deleteSlots[V any](bySlot map[record.SlotKey]V, gone func(record.SlotKey) bool) {
	maps.DeleteFunc(bySlot, func(key record.SlotKey, _ V) bool { return gone(key) })
}

// recordApplied implements [tableListener]. It invalidates the caches and backoffs that depend on the changed record.
func (c *Core) recordApplied(key string, before, after Entry) {
	if before.Job != nil && after.Job != nil {
		name := after.Job.Spec.Name
		if after.Job.Removed {
			c.Prefetcher.forgetFetches(name)
		}
		if after.Job.Version() != before.Job.Version() {
			c.failures.clearFailures(name) // the change may have removed the cause of the failures
		}
		c.Auctioneer.noteJobChange(before.Job, after.Job)
	}

	if volume, ok := c.index.Get(key).(*record.Volume); ok && volume.Exists() {
		c.Auctioneer.noteVolumeChosen(volume.Key.Name)
	}

	// If a slot's anonymous volumes have changed, other nodes may be able to take it now.
	if anonymous, ok := c.index.Get(key).(*record.AnonymousSet); ok {
		if job := c.index.Job(anonymous.Key.Job); job != nil {
			c.Auctioneer.clearBackoff(job.Slot(anonymous.Key.Slot))
		}
	}
}
