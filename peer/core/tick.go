package core

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Tick is one pass of the node's loop. It returns a snapshot of what the node knows, and the actions that the caller has to execute. The
// records that it writes are in the outbox. Both results are nil while the node is not ready.
func (c *Core) Tick(now time.Time) (*world.World, []action.Action) {
	if !c.acts() {
		return nil, nil
	}
	member, enroll := c.enroll(now)
	if c.slotsStale {
		c.slotsStale = false
		c.forgetSlots()
	}
	c.repeatWrites(now)
	w := c.view(now)
	c.rememberContacts(w.Nodes)
	c.noteClock(w)
	c.noteOff(w)
	c.lastNodes = w.Nodes
	c.volumes.RestoreRemoved(w)
	c.expirePins(w)
	c.tendProjects(w)
	c.forgetRuns(w)
	c.forgetDismissals(w)
	// Jobs that this release cannot read are left to nodes that can.
	w.Jobs = slices.DeleteFunc(c.index.SortedJobs(), func(j *record.Job) bool { return !c.index.CanRead(j.Spec.Name) })
	c.publishValues(w)
	c.collectValues(w)
	c.noteEmpty(w)
	c.volumes.UpdateQuorums(w)
	c.noteLeaving(w)
	actions := c.decide(w, now)
	if enroll {
		c.outbox = append(c.outbox, member)
	}
	return c.snapshot(w), actions
}

// decide runs the scheduler, the reconciler and the volume manager. It executes the reports about this node's own slots, which only write
// records, and returns the other actions.
func (c *Core) decide(w *world.World, now time.Time) (do []action.Action) {
	l := c.localState(w)
	w.Memory = c.memory // the map may have been copied on write since w was made
	if c.faults.World != nil {
		c.faults.World(w)
	}
	if c.faults.Local != nil {
		c.faults.Local(l)
	}
	c.reclaim(w, l)
	c.rankCache.Begin(w.Nodes)
	w.RankCache = &c.rankCache
	planned := c.plan(w)
	actions := slices.Concat(plan.FollowSecrets(w), c.dueRuns(w), planned, reconcile.Reconcile(l), c.volumes.Reconcile(w))
	if c.faults.Actions != nil {
		actions = c.faults.Actions(actions, l)
	}
	for _, a := range actions {
		switch a := a.(type) {
		case action.Report:
			c.report(a, now)
		case action.Adopt:
			c.adopt(a, now)
		case action.Serve:
			c.serve(a, now)
		case action.Stop:
			c.noteStopAsked(a.Container.ID, now)
			do = append(do, a)
		case action.Start:
			if a.Earlier {
				c.stateOf(a.Key).restarts = reconcile.Restarts{Epoch: a.Epoch, Count: a.Restarts, At: now}
			}
			do = append(do, a)
		case action.RecordPin:
			if m := c.stateOf(a.Key); !now.Before(m.recordDataAt) {
				m.recordDataAt = now.Add(recordDataPause)
				do = append(do, a)
			}
		default:
			do = append(do, a)
		}
	}
	c.watchFlows(l)
	c.liftFences(l, now)
	return do
}

// plan notes which slots are vacant, and returns the actions of the scheduler. It examines only the jobs that are not steady.
func (c *Core) plan(w *world.World) []action.Action {
	all := w.Jobs
	defer func() { w.Jobs = all }()
	w.Jobs = c.steady.Unsteady(w)
	for k, v := range plan.Observe(w, c.cfg.Random) {
		c.memoryOf(k).Vacancy = v
	}
	w.Memory = c.memory

	queue := c.noteQueue(w)
	c.noteRoom(w, queue)
	w.Memory = c.memory
	actions := c.inQueueOrder(w, queue, plan.Plan(w))
	w.Memory = c.memory
	return actions
}

// localState returns the input of the reconciler: this node's slots and containers. It also forgets stop requests for containers that are
// gone.
func (c *Core) localState(w *world.World) *reconcile.State {
	nodes := w.Nodes
	ledger, _ := c.Ledger()
	l := &reconcile.State{
		Self: c.cfg.ID, Name: c.cfg.Name, MissingDisk: c.awaitedDisk,
		MayWrite: func(k record.SlotKey, runs bool) bool { return c.volumes.MayWrite(w, k, runs) }, DisksUnrecorded: c.newDisks,
		DoubtsReplacement: func(a *record.Assignment) bool { return c.doubtsReplacement(w, a) },

		Boot: c.cfg.Boot, Started: c.cfg.Started, Now: w.Now, Jobs: c.index.Jobs, Slots: maps.Clone(c.index.Mine),
		Displaced: c.index.Displaced, Pins: c.index.Pin, Volumes: c.index.VolumesNamed,
		Containers: c.listing.Containers, Unlisted: c.listing.Unlisted, Busy: map[record.SlotKey]bool{},
		EarlierRestarts: map[record.SlotKey]reconcile.Restarts{}, StopRequested: map[string]time.Time{}, Changed: c.index.ChangedAt,
		Trusted:           func(id api.NodeID) bool { n := nodes[id]; return n != nil && n.Trusted(w.Now) },
		IncarnationsKnown: c.incarnationsKnown(w),
		EarlierRun:        func(job string, incarnation int64) bool { return c.index.IsRun(job, incarnation, w.Now) },
		Unwanted:          c.unwantedHere(w),
		DrainExpired:      c.drainExpired(w.Now),
		ClockInDoubt:      !c.trustsDates(w),
		Bug:               w.Bug,
		HeadStart:         headStart,
		ListAge:           w.Now.Sub(c.listing.At),
		Overcommitted:     !ledger.Used().Fits(ledger.Capacity()),
		Unreadable: func(job string) (int64, bool) {
			u, ok := c.index.Unreadable[job]
			return int64(u.Stamp.Major), ok
		},
	}
	for k, m := range c.slots {
		if m.work != nil {
			l.Busy[k] = true
		}
		if m.restarts.Count > 0 {
			l.EarlierRestarts[k] = m.restarts
		}
	}
	for i := range c.listing.Containers {
		h := &c.listing.Containers[i]
		if a := c.index.Slots[h.Labels.Job][h.Key()]; a != nil {
			l.Slots[a.Key] = a
		}
		if at, ok := c.stopAsked[h.ID]; ok {
			l.StopRequested[h.ID] = at
		}
	}
	c.stopAsked = l.StopRequested // containers that are gone are forgotten
	return l
}

// incarnationsKnown reports whether this node's table is complete enough to conclude that a job incarnation which it lacks was removed.
// That is so once the node has been up for bootGrace and has compared tables with every live node and, if it knows any others, with at
// least one. Nodes that only gossip has reached for long do not count: what they know has come from other nodes. It is never so while the
// table is lost.
func (c *Core) incarnationsKnown(w *world.World) bool {
	if w.Now.Sub(c.cfg.Started) < bootGrace || c.loss != nil && !c.faults.Bug.TrustsLostTable() {
		return false
	}
	others, synced := 0, 0
	for id, n := range w.Nodes {
		if id == c.cfg.ID || n.Left {
			continue
		}
		others++
		switch {
		case c.cfg.Cluster.Synced(id):
			synced++
		case n.Alive && !n.GossipOnly:
			return false
		}
	}
	return others == 0 || synced > 0
}
