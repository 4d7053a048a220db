package capacity

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// PreemptionRules decide which running tasks may be stopped to free capacity for a task with a higher priority.
type PreemptionRules struct {
	facts        preemptionFacts
	index        *index.Index
	now          time.Time
	nodes        map[api.NodeID]*world.Node
	assignmentOf func(record.SlotKey) *record.Assignment
}

// preemptionFacts is the part of [world.World] that [PreemptionRules] use.
type preemptionFacts interface {
	MountedAnonymous(j *record.Job, k record.SlotKey) *record.AnonymousSet
	Condition(j *record.Job, k record.SlotKey) world.Condition
	DataHolders(j *record.Job, k record.SlotKey) *world.Holders
	RunningOldInstance(j *record.Job, k record.SlotKey) *record.OldInstance
	Node(id api.NodeID) *world.Node
	SidecarSlots(j *record.Job, k record.SlotKey) iter.Seq2[*record.Job, record.SlotKey]
	IsSuitable(n *world.Node, j *record.Job, k record.SlotKey) bool
	WhyMove(j *record.Job, a *record.Assignment) *reason.Reason
}

// Preemption returns the PreemptionRules for the given view of the cluster.
func Preemption(w *world.World) PreemptionRules {
	return PreemptionRules{facts: w, index: w.Index, now: w.Now, nodes: w.Nodes, assignmentOf: w.AssignmentOf}
}

// MayPreempt reports whether other tasks may be stopped to place the slot. That is allowed only if no instance serves the slot, or if its
// task must leave its node. The extra instance started by an update or a rebalance therefore never preempts.
func (r PreemptionRules) MayPreempt(j *record.Job, k record.SlotKey) bool {
	if r.facts.Condition(j, k) == world.Served {
		return r.facts.WhyMove(j, r.assignmentOf(k)) != nil
	}
	return r.facts.RunningOldInstance(j, k) == nil
}

// Victims returns, by node, the tasks that may be stopped to free capacity for the given job. The newest tasks come first, because they
// have done the least work. [bidding.ChooseVictims] picks from the result.
func (r PreemptionRules) Victims(spec *api.Job) map[api.NodeID][]bidding.Victim {
	if !r.outranksAny(spec) {
		return nil
	}

	tasks := r.preemptibleTasks(spec)
	slices.SortFunc(tasks, newestFirst)
	groups := r.groupWithSidecars(tasks)

	victims := map[api.NodeID][]bidding.Victim{}
	for _, task := range tasks {
		if group, ok := groups[task]; ok {
			node := task.Owner()
			victims[node] = append(victims[node], r.victimOf(group))
		}
	}
	return victims
}

// newestFirst orders tasks by when their nodes accepted them, latest first. Ties are ordered by slot.
func newestFirst(a, b *record.Assignment) int {
	return cmp.Or(b.AcceptedAt.Compare(a.AcceptedAt), b.Key.Compare(a.Key))
}

// preemptibleTasks returns the unfinished tasks whose capacity the preemptor may take.
func (r PreemptionRules) preemptibleTasks(preemptor *api.Job) []*record.Assignment {
	var tasks []*record.Assignment
	for name := range r.index.UnfinishedJobs() {
		job := r.index.Job(name)
		if job == nil {
			continue
		}

		for key, task := range r.index.Slots.Get(job.Spec.Name) {
			if key.Incarnation != job.Incarnation() || task.State.Final() {
				continue
			}
			if r.isPreemptible(job, task, preemptor) {
				tasks = append(tasks, task)
			}
		}
	}
	return tasks
}

// groupWithSidecars groups each preemptible task with its sidecars, because they can only stop together. The groups
// are keyed by their main task.
func (r PreemptionRules) groupWithSidecars(preemptible []*record.Assignment) map[*record.Assignment][]*record.Assignment {
	mustStay := func(task *record.Assignment) bool { return !slices.Contains(preemptible, task) }

	groups := map[*record.Assignment][]*record.Assignment{}
	var groupedSidecars []*record.Assignment
	for _, task := range preemptible {
		sidecars := r.sidecarsOf(task)
		if slices.ContainsFunc(sidecars, mustStay) {
			// The task must stay too, because the sidecar needs its network.
			continue
		}
		groups[task] = append(sidecars, task)
		groupedSidecars = append(groupedSidecars, sidecars...)
	}

	// A sidecar in another task's group does not form a group of its own.
	for _, sidecar := range groupedSidecars {
		delete(groups, sidecar)
	}
	return groups
}

// NodeByPreempting finds a node on which a running task's replacement would fit only if other tasks were stopped. It
// returns "" if there is none. It needs Index.Reserved, so it does not work on a snapshot of the cluster state.
func (r PreemptionRules) NodeByPreempting(job *record.Job, task *record.Assignment) api.NodeID {
	need := job.VersionForSlot(task.Key.Slot).Spec.Resources
	victims := r.Victims(&job.Spec)
	for _, id := range slices.Sorted(maps.Keys(victims)) {
		node := r.facts.Node(id)
		if !r.facts.IsSuitable(node, job, task.Key) {
			continue
		}

		free := node.Capacity.Sub(r.index.Reserved[id].Resources)
		if id == task.Owner() {
			// The replaced task frees its own resources.
			free = free.Add(job.SpecOfTask(task).Resources)
		}
		if need.Fits(free) {
			continue // no preemption is needed here
		}

		preemptible := bidding.TotalReserved(victims[id]...)
		if need.Fits(free.Add(preemptible)) {
			return id
		}
	}
	return ""
}

// outranksAny reports whether the given job may preempt any other job. It lets callers skip examining tasks in a cluster that does not use
// priorities.
func (r PreemptionRules) outranksAny(spec *api.Job) bool {
	if r.index == nil {
		return false
	}

	// Most jobs have the default priority, and could only preempt the few below it.
	candidates := index.Current
	if spec.Priority <= 0 {
		candidates = index.LowPriority
	}
	for j := range r.index.With(candidates).Values() {
		if r.mayPreemptJob(spec, j) {
			return true
		}
	}
	return false
}

// mayPreemptJob reports whether the preemptor may stop tasks of the victim job.
func (r PreemptionRules) mayPreemptJob(preemptor *api.Job, victim *record.Job) bool {
	if preemptor.Priority <= victim.Spec.Priority {
		return false
	}

	// A job preempts neither itself nor the job whose network it joins.
	name := victim.Spec.Name
	if name == preemptor.Name || name == preemptor.NetworkOf() {
		return false
	}

	// Global, at-most-once and unreadable jobs are never preempted.
	if victim.Lifecycle().Global || victim.Lifecycle().AtMostOnce {
		return false
	}
	return r.index.CanRead(name)
}

// isPreemptible reports whether the preemptor may take the capacity of one of the job's unfinished tasks.
func (r PreemptionRules) isPreemptible(job *record.Job, task *record.Assignment, preemptor *api.Job) bool {
	if task.State == api.Stopping {
		// A task that is stopping for good frees its capacity regardless of priority.
		if task.Preempted() || !job.WantsSlot(task.Key.Slot) {
			return true
		}
	}

	migratesVolumes := task.MigrationProgress != ""
	if task.Unreadable || migratesVolumes {
		return false
	}
	return r.mayPreemptJob(preemptor, job)
}

// sidecarsOf returns the assignments of the unfinished sidecars that share the given task's node and network.
func (r PreemptionRules) sidecarsOf(task *record.Assignment) []*record.Assignment {
	job := r.index.Job(task.Key.Job)

	var sidecars []*record.Assignment
	for _, key := range r.facts.SidecarSlots(job, task.Key) {
		sidecar := r.assignmentOf(key)
		if sidecar == nil || sidecar.State.Final() {
			continue
		}
		if sidecar.Owner() == task.Owner() {
			sidecars = append(sidecars, sidecar)
		}
	}
	return sidecars
}

// victimOf combines tasks that must stop together into one preemption candidate.
func (r PreemptionRules) victimOf(tasks []*record.Assignment) bidding.Victim {
	// Start at the lowest cost of preemption. Each task that is not stopping yet can raise it.
	victim := bidding.Victim{Priority: -api.MaxPriority, Stopping: true}
	for _, task := range tasks {
		job := r.index.Job(task.Key.Job)
		victim.Tasks = append(victim.Tasks, bidding.Claim{
			Job:         task.Key.Job,
			Incarnation: task.Key.Incarnation,
			Slot:        task.Key.Slot,
			Epoch:       task.Epoch(),
			Resources:   job.SpecOfTask(task).Resources,
		})
		if task.State == api.Stopping {
			continue
		}

		victim.Stopping = false
		victim.Priority = max(victim.Priority, job.Spec.Priority)
		victim.Repeats = max(victim.Repeats, task.Preemptions.RecentCount(r.now))
		victim.IsLast = victim.IsLast || r.isLastTask(job, task)
		victim.HasData = victim.HasData || r.hasData(job, task)
	}
	return victim
}

// hasData reports whether the task has anonymous volumes, or other data that is stored on particular nodes.
func (r PreemptionRules) hasData(job *record.Job, task *record.Assignment) bool {
	if task.AnonymousVolumes != "" {
		return true
	}
	version := job.VersionForSlot(task.Key.Slot)
	return r.facts.MountedAnonymous(version, task.Key) != nil || r.facts.DataHolders(version, task.Key) != nil
}

// isLastTask reports whether preempting the task would take its service down.
func (r PreemptionRules) isLastTask(job *record.Job, task *record.Assignment) bool {
	if job.Lifecycle().Batch {
		return false
	}

	for key, other := range r.index.Slots.Get(job.Spec.Name) {
		isLive := key.Incarnation == job.Incarnation() && other.State.Live()
		if !isLive || !r.facts.Node(other.Owner()).Up() {
			continue
		}
		if other.Owner() != task.Owner() {
			// The service also runs on another node.
			return false
		}
		if newestFirst(task, other) < 0 {
			// A node preempts its newest tasks first, so the other task outlasts this one.
			return false
		}
	}
	return true
}

// AnyHasCapacity reports whether, according to gossip, some suitable node has enough capacity for the slot or could free it by preemption.
func (r PreemptionRules) AnyHasCapacity(job *record.Job, key record.SlotKey) bool {
	var victims map[api.NodeID][]bidding.Victim
	if r.MayPreempt(job, key) {
		victims = r.Victims(&job.Spec)
	}

	for _, node := range r.nodes {
		preemptible := bidding.TotalReserved(victims[node.ID]...)
		available := node.Free.Add(preemptible)
		if job.Spec.Resources.Fits(available) && r.facts.IsSuitable(node, job, key) {
			return true
		}
	}
	return false
}
