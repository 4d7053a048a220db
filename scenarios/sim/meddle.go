package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// What the bugs change in what a node knows and in what it decides.

// slotsAs changes how a plan sees the records of slots.
func slotsAs(w *world.World, change func(a *record.Assignment)) {
	slots := w.Slots
	w.Slots = func(k record.SlotKey) *record.Assignment {
		a := slots(k)
		if a == nil {
			return nil
		}
		c := *a
		change(&c)
		return &c
	}
}

// jobsAs changes how a plan sees the jobs.
func jobsAs(w *world.World, change func(j *api.Job)) {
	for i, j := range w.Jobs {
		c := *j
		change(&c.Spec)
		w.Jobs[i] = &c
	}
}

// nodesAs changes how a plan sees the nodes, including those that it has not seen.
func nodesAs(w *world.World, change func(n *world.Node)) {
	nodes := make(map[api.NodeID]*world.Node, len(w.Nodes)) // Reconcile needs w.Nodes unchanged
	for id, n := range w.Nodes {
		changed := *n
		change(&changed)
		nodes[id] = &changed
	}
	w.Nodes = nodes
	change(&w.Unseen)
}

func stopSuperseded(actions []action.Action, l *reconcile.State) []action.Action {
	for _, h := range l.Containers {
		k := h.Key()
		if a := l.Slots[k]; a != nil && h.State == runtime.Running && a.Epoch() > h.Labels.Epoch && a.Owner() != l.Self && !l.Busy[k] {
			actions = append(actions, action.Stop{Container: h})
		}
	}
	return actions
}

func neverStopSuperseded(actions []action.Action, _ *reconcile.State) []action.Action {
	return slices.DeleteFunc(actions, func(a action.Action) bool {
		s, ok := a.(action.Stop)
		return ok && s.Why.Is(reason.Followed)
	})
}

func trustNewcomers(c *core.Core) core.Faults {
	return core.Faults{Local: func(l *reconcile.State) {
		l.Trusted = func(id api.NodeID) bool { return id == l.Self || slices.Contains(c.Alive(), string(id)) }
	}}
}

func neverPaused(w *world.World) {
	nodesAs(w, func(n *world.Node) { n.New = n.New && n.ID != w.Self })
}

func dropAsks(actions []action.Action, _ *reconcile.State) []action.Action {
	return slices.DeleteFunc(actions, func(a action.Action) bool { _, ok := a.(action.AskHigher); return ok })
}

func neverTakeOver(w *world.World) {
	for _, m := range w.Memory {
		if m.Vacancy != nil {
			m.Vacancy.StepIn = false
		}
	}
}

func nobodyDies(w *world.World) {
	nodesAs(w, func(n *world.Node) {
		if !n.Alive && !n.Left {
			n.UnknownUntil = w.Now.Add(time.Hour)
		}
	})
}

func noGrace(w *world.World) { nodesAs(w, func(n *world.Node) { n.UnknownUntil = time.Time{} }) }

func noFreeze(w *world.World) { jobsAs(w, func(j *api.Job) { j.OnPartition = "replace" }) }

func nobodyLeaves(w *world.World) {
	nodesAs(w, func(n *world.Node) { n.Left, n.Member = false, true })
}

func allSynced(w *world.World) { nodesAs(w, func(n *world.Node) { n.Unsynced = false }) }

func ignoreTemplate(w *world.World) {
	hashes := map[string]string{}
	for _, j := range w.Jobs {
		hashes[j.Spec.Name] = j.Hash
	}
	slotsAs(w, func(a *record.Assignment) { a.Hash = hashes[a.Key.Job] })
}

func neverAdopt(actions []action.Action, _ *reconcile.State) []action.Action {
	return slices.DeleteFunc(actions, func(a action.Action) bool { _, ok := a.(action.Adopt); return ok })
}

func noStartTimeout(w *world.World) { w.Changed = func(record.SlotKey) time.Time { return w.Now } }

func noStartTimeoutLocal(l *reconcile.State) {
	l.Changed = func(record.SlotKey) time.Time { return l.Now }
}

func noBackoff(w *world.World) {
	changed := w.Changed
	w.Changed = func(k record.SlotKey) time.Time {
		if a := w.Slots(k); a != nil && a.State == api.Failed {
			return time.Time{}
		}
		return changed(k)
	}
}

func noPause(w *world.World) {
	for _, m := range w.Memory {
		if m.Vacancy != nil {
			m.Vacancy.RetryAt = time.Time{}
		}
	}
}

func keepUnwanted(actions []action.Action, _ *reconcile.State) []action.Action {
	return slices.DeleteFunc(actions, func(a action.Action) bool {
		s, ok := a.(action.Stop)
		return ok && (s.Why.Is(reason.NotWanted) || s.Why.Is(reason.JobRemoved))
	})
}

func forgetComplete(w *world.World) {
	slots := w.Slots
	w.Slots = func(k record.SlotKey) *record.Assignment {
		if a := slots(k); a != nil && a.State != api.Complete {
			return a
		}
		return nil
	}
}

func endedServe(w *world.World) {
	slotsAs(w, func(a *record.Assignment) {
		if a.State == api.Stopped || a.State == api.Failed {
			a.State = api.Running
		}
	})
}

func restartFailed(l *reconcile.State) {
	for k, a := range l.Slots {
		if a.Owner() == l.Self && a.State == api.Failed {
			c := *a
			c.State = api.Accepted
			l.Slots[k] = &c
		}
	}
}

func reportStoppedEarly(actions []action.Action, l *reconcile.State) []action.Action {
	for _, a := range actions {
		s, ok := a.(action.Stop)
		if !ok {
			continue
		}
		k := s.Container.Key()
		if rec := l.Slots[k]; rec != nil && rec.Owner() == l.Self && rec.Epoch() == s.Container.Labels.Epoch {
			actions = append(actions, action.Report{Key: k, Epoch: rec.Epoch(), State: api.Stopped, Reason: "planted"})
		}
	}
	return actions
}

func completeIsServed(*core.Core) core.Faults {
	return core.Faults{
		World: func(w *world.World) {
			slotsAs(w, func(a *record.Assignment) {
				if a.State == api.Complete {
					a.State = api.Running
				}
			})
		},
		Standing: func(st *bidding.SlotView) { st.Complete = false },
	}
}

// leaveRecords keeps a node from correcting records that another run of its agent wrote.
func leaveRecords(actions []action.Action, l *reconcile.State) []action.Action {
	foreign := func(k record.SlotKey) bool {
		a := l.Slots[k]
		return a != nil && !strings.HasSuffix(a.Stamp.Writer, "."+l.Boot)
	}
	return slices.DeleteFunc(actions, func(a action.Action) bool {
		switch a := a.(type) {
		case action.Start:
			return foreign(a.Key)
		case action.Report:
			return foreign(a.Key)
		}
		return false
	})
}

func allLivesKnown(l *reconcile.State) { l.IncarnationsKnown = true }

func noLivesKnown(l *reconcile.State) { l.IncarnationsKnown = false }

func noFailoverAfter(w *world.World) { jobsAs(w, func(j *api.Job) { j.FailoverAfter = 0 }) }

func allParallel(w *world.World) { jobsAs(w, func(j *api.Job) { j.MaxParallel = j.Replicas }) }

func allCoordinate(w *world.World) {
	nodesAs(w, func(n *world.Node) {
		if n.ID != w.Self && n.State == world.StateReady {
			n.State = world.StateStarting
		}
	})
}

func nobodyDrains(w *world.World) {
	nodesAs(w, func(n *world.Node) {
		if n.State == world.StateDraining {
			n.State = world.StateReady
		}
	})
}

func neverStopFirst(l *reconcile.State) {
	for k, a := range l.Slots {
		c := *a
		c.StopFirst = false
		l.Slots[k] = &c
	}
}

// deafToRoom makes a core wait until the end of each pause that it has begun.
func deafToRoom(*core.Core) core.Faults {
	until := map[record.SlotKey]time.Time{}
	return core.Faults{World: func(w *world.World) {
		for k, m := range w.Memory {
			if m.Vacancy == nil {
				continue
			}
			if m.Vacancy.RetryAt.After(until[k]) {
				until[k] = m.Vacancy.RetryAt
			}
			m.Vacancy.RetryAt = until[k]
		}
	}}
}

// provenAtOnce makes a node take each attempt for good as soon as it runs.
func provenAtOnce(l *reconcile.State) {
	for k, a := range l.Slots {
		if a.Replaces != "" {
			c := *a
			c.Replaces = ""
			l.Slots[k] = &c
		}
	}
}

// forgetTrials is provenAtOnce for the plan.
func forgetTrials(w *world.World) {
	slots := w.Slots
	w.Slots = func(k record.SlotKey) *record.Assignment {
		a := slots(k)
		if a == nil || a.Replaces == "" {
			return a
		}
		c := *a
		c.Replaces = ""
		return &c
	}
}

// ignoreVolumes makes a node treat its tasks as if they had no volumes.
func ignoreVolumes(l *reconcile.State) {
	jobs := map[string]*record.Job{}
	for name, j := range l.Jobs {
		c := *j
		c.Spec.Volumes = nil
		jobs[name] = &c
	}
	l.Jobs = jobs
	neverStopFirst(l)
}
