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

// Steady remembers the jobs about which no node has anything to do, so that a tick examines only those that have changed. A job is steady
// if it is a replicated service without data and sidecars, and all its tasks run as they should on ready nodes, or if it is a batch job
// without data whose tasks are all complete. It stays so until its record, one of its slots or one of these nodes changes. The zero
// value is ready to use.
type Steady struct {
	jobs  map[string]steadyJob
	nodes map[api.NodeID]ownerState // as of the last call of Unsteady
}

type steadyJob struct {
	job    *record.Job
	owners []api.NodeID
	until  time.Time
}

// ownerState is all that isSteady reads of a node.
type ownerState struct {
	fit    bool
	boot   string
	record *record.Member
}

func ownerStateOf(n *world.Node) ownerState {
	isWell := n.Alive && !n.IsSilent() && n.State == world.StateReady && !n.Unsynced && len(n.LostDrivers) == 0
	return ownerState{isWell, n.Boot, n.Record}
}

// Forget has a job examined again. The caller must call it when the record of one of the job's slots, or its [world.Memory], changes.
func (s *Steady) Forget(job string) { delete(s.jobs, job) }

// Unsteady returns those of w.Jobs that are not steady, in their order. [Observe] and [Plan] have the same results with these as with all.
func (s *Steady) Unsteady(w *world.World) (out []*record.Job) {
	s.forgetChangedOwners(w)
	for _, j := range w.Jobs {
		name := j.Spec.Name
		if len(w.Sidecars(name)) > 0 {
			out = append(out, j)
		} else if known := s.jobs[name]; known.job == j && (w.Now.Before(known.until) || w.Bug == planted.StaysSteady) {
			continue
		} else if owners, ok := isSteady(w, j); ok {
			s.jobs[name] = steadyJob{j, owners, w.Now.Add(steadyFor)}
		} else {
			out = append(out, j)
		}
	}
	return out
}

// forgetChangedOwners forgets the jobs that have a task on a node that has changed since the last call.
func (s *Steady) forgetChangedOwners(w *world.World) {
	if s.jobs == nil || len(s.jobs) > 2*len(w.Jobs) { // most have been removed
		s.jobs, s.nodes = map[string]steadyJob{}, map[api.NodeID]ownerState{}
	}

	changed := map[api.NodeID]bool{}
	for id, before := range s.nodes {
		if n := w.Nodes[id]; n == nil || ownerStateOf(n) != before {
			changed[id] = true
			delete(s.nodes, id)
		}
	}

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

// isSteady reports whether j, which has no sidecars, is steady, and if so returns the nodes with its tasks.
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

// isFinished reports whether all tasks of the batch job j are complete, and no schedule runs them again.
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
