package plan

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// steadyFor is how long a job counts as steady without being examined again. It limits the harm if somebody adds a
// rule to [Plan] and forgets isSteady.
const steadyFor = 10 * time.Second

// Steady caches which jobs need no scheduling, so that a tick examines only the others. Two kinds of job are steady: a replicated
// service without data or sidecars whose tasks all run as desired on ready nodes, and a batch job without data whose tasks have all
// completed. An entry is invalidated when the job, one of its slots, or a node that runs one of its tasks changes. The zero value is
// ready to use.
type Steady struct {
	jobs  map[string]steadyJob
	nodes map[api.NodeID]ownerState // as of the last call of Unsteady
}

type steadyJob struct {
	job    *record.Job
	owners []api.NodeID
	until  time.Time
}

// ownerState holds the properties of a node that isSteady depends on.
type ownerState struct {
	fit    bool
	boot   string
	record *record.Member
}

func ownerStateOf(n *world.Node) ownerState {
	isWell := n.Alive && !n.IsSilent() && n.State == world.StateReady && !n.Unsynced && len(n.LostDrivers) == 0
	return ownerState{isWell, n.Boot, n.Record}
}

// Forget removes a job from the cache. It must be called whenever the record or the [world.SlotMemory] of one of the job's slots changes.
func (s *Steady) Forget(job string) { delete(s.jobs, job) }

// Unsteady returns the jobs that may need scheduling, in their original order, and caches the others as steady. [Observe] and [Plan]
// give the same results for the returned jobs as for all jobs.
func (s *Steady) Unsteady(w *world.World) (out []*record.Job) {
	s.forgetChangedOwners(w)
	for _, j := range w.Jobs {
		name := j.Spec.Name
		if len(w.Sidecars(name)) > 0 {
			out = append(out, j)
		} else if known := s.jobs[name]; known.job == j && (w.Now.Before(known.until) || w.Bug == planted.StaysSteady) {
			// The cache entry is still valid. Only the simulator sets the planted bug.
			continue
		} else if owners, ok := isSteady(w, j); ok {
			s.jobs[name] = steadyJob{j, owners, w.Now.Add(steadyFor)}
		} else {
			out = append(out, j)
		}
	}
	return out
}

// forgetChangedOwners invalidates the cached jobs that have a task on a node whose state has changed since the last call.
func (s *Steady) forgetChangedOwners(w *world.World) {
	// Start with an empty cache on first use, or when most cached jobs have been removed.
	if s.jobs == nil || len(s.jobs) > 2*len(w.Jobs) {
		s.jobs, s.nodes = map[string]steadyJob{}, map[api.NodeID]ownerState{}
	}

	changed := map[api.NodeID]bool{}
	for id, before := range s.nodes {
		if n := w.Nodes[id]; n == nil || ownerStateOf(n) != before {
			changed[id] = true
			delete(s.nodes, id)
		}
	}

	// Record the state of new and changed nodes.
	if len(s.nodes) < len(w.Nodes) {
		for id, n := range w.Nodes {
			s.nodes[id] = ownerStateOf(n)
		}
	}

	if len(changed) == 0 || w.Bug == planted.StaysSteady {
		return
	}
	for name, known := range s.jobs {
		if slices.ContainsFunc(known.owners, func(id api.NodeID) bool { return changed[id] }) {
			delete(s.jobs, name)
		}
	}
}

// isSteady reports whether a job needs no scheduling. If so, it also returns the nodes that run its tasks. Global jobs, and jobs that
// volumes or a shared network may tie to a node, are never steady. The job must not have sidecars.
func isSteady(w *world.World, j *record.Job) (owners []api.NodeID, ok bool) {
	kind := j.Lifecycle()
	mayBeTied := len(j.Spec.Volumes) > 0 || j.Spec.NetworkOf() != "" || world.SharesAnonymous(&j.Spec)
	if kind.Global || mayBeTied {
		return nil, false
	}
	if kind.Batch || kind.AtMostOnce {
		return nil, isFinished(w, j)
	}

	for i := range w.Wanted(j) {
		k := j.Slot(i)
		a := w.Slots(k)
		if !w.IsSettled(j, k) || !ownerStateOf(w.Node(a.Owner())).fit || w.Now.Before(w.MemoryOf(k).Rebalancing.Until) {
			return nil, false
		}
		owners = append(owners, a.Owner())
	}
	return owners, true
}

// isFinished reports whether all tasks of a batch job have completed and no schedule will run them again.
func isFinished(w *world.World, j *record.Job) bool {
	if j.Lifecycle().Scheduled || becomesAwarder(w, j) {
		return false
	}

	for i := range w.Wanted(j) {
		k := j.Slot(i)
		if a := w.Slots(k); a == nil || a.State != api.Complete || !a.IsCurrent(j) || w.VacancyOf(k) != nil {
			return false
		}
	}
	return true
}
