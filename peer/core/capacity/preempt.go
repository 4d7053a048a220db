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
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// PreemptionRules decide which running tasks may be stopped to free capacity for a task with a higher priority.
type PreemptionRules struct {
	facts      preemptionFacts
	index      *index.Index
	now        time.Time
	nodes      map[api.NodeID]*world.Node
	slotRecord func(record.SlotKey) *record.Assignment
	bug        planted.Bug
}

// preemptionFacts is the part of [world.World] that [PreemptionRules] use.
type preemptionFacts interface {
	AnonymousOf(j *record.Job, k record.SlotKey) *record.AnonymousSet
	Condition(j *record.Job, k record.SlotKey) world.Condition
	DataHolders(j *record.Job, k record.SlotKey) *world.Holders
	Earlier(j *record.Job, k record.SlotKey) *record.Earlier
	Node(id api.NodeID) *world.Node
	SidecarSlots(j *record.Job, k record.SlotKey) iter.Seq2[*record.Job, record.SlotKey]
	Suits(n *world.Node, j *record.Job, k record.SlotKey) bool
	WhyMove(j *record.Job, a *record.Assignment) *reason.Reason
}

// Preemption returns the PreemptionRules for the given view of the cluster.
func Preemption(w *world.World) PreemptionRules {
	return PreemptionRules{facts: w, index: w.Index, now: w.Now, nodes: w.Nodes, slotRecord: w.Slots, bug: w.Bug}
}

// MayPreempt reports whether other tasks may be stopped to place the slot. That is allowed only if no instance serves the slot, or if its
// task must leave its node. The extra instance started by an update or a rebalance therefore never preempts.
func (r PreemptionRules) MayPreempt(j *record.Job, k record.SlotKey) bool {
	if r.facts.Condition(j, k) == world.Served {
		return r.facts.WhyMove(j, r.slotRecord(k)) != nil
	}
	return r.facts.Earlier(j, k) == nil
}

// Victims returns, by node, the tasks that may be stopped to free capacity for the given job. The newest tasks come first, because they
// have done the least work. [bidding.ChooseVictims] picks from the result.
func (r PreemptionRules) Victims(spec *api.Job) map[api.NodeID][]bidding.Victim {
	var attempts []*record.Assignment
	if !r.outranksAny(spec) {
		return nil
	}

	for _, j := range r.index.Jobs {
		for k, a := range r.index.Slots[j.Spec.Name] {
			if k.Incarnation == j.Incarnation() && !a.State.Final() && r.isPreemptible(j, a, spec) {
				attempts = append(attempts, a)
			}
		}
	}

	slices.SortFunc(attempts, func(a, b *record.Assignment) int {
		return cmp.Or(b.AcceptedAt.Compare(a.AcceptedAt), b.Key.Compare(a.Key))
	})

	// A task and its sidecars can only stop together, so they form a single victim.
	groups := map[*record.Assignment][]*record.Assignment{}
	follows := map[*record.Assignment]bool{} // sidecars that stop together with their network owner
	for _, a := range attempts {
		sidecars := r.sidecarsBeside(a)
		if slices.ContainsFunc(sidecars, func(s *record.Assignment) bool { return !slices.Contains(attempts, s) }) {
			continue // a sidecar that has to stay needs this network
		}
		groups[a] = append(sidecars, a)
		for _, s := range sidecars {
			follows[s] = true
		}
	}

	victims := map[api.NodeID][]bidding.Victim{}
	for _, a := range attempts {
		if groups[a] != nil && !follows[a] {
			victims[a.Owner()] = append(victims[a.Owner()], r.victimOf(groups[a]))
		}
	}
	return victims
}

// NodeByPreempting returns a node that could run the replacement of a running task, but only by preempting other tasks. It returns "" if
// there is none. It reads Index.Reserved, so the world must not be a snapshot.
func (r PreemptionRules) NodeByPreempting(j *record.Job, a *record.Assignment) api.NodeID {
	need := j.ForSlot(a.Key.Slot).Spec.Resources
	victims := r.Victims(&j.Spec)
	for _, id := range slices.Sorted(maps.Keys(victims)) {
		n := r.facts.Node(id)
		free := n.Capacity.Sub(r.index.Reserved[id].Resources)
		if id == a.Owner() { // the replaced task frees its own resources
			free = free.Add(j.SpecFor(a).Resources)
		}
		if r.facts.Suits(n, j, a.Key) && !need.Fits(free) && need.Fits(free.Add(bidding.TotalReserved(victims[id]...))) {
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
	for _, j := range r.index.Jobs {
		if !j.Removed && r.outranks(spec, j) {
			return true
		}
	}
	return false
}

// outranks reports whether the preemptor may stop tasks of the victim job. The victim must have a lower priority. Global, at-most-once and
// unreadable jobs are never preempted, nor is the job whose network the preemptor joins.
func (r PreemptionRules) outranks(preemptor *api.Job, victim *record.Job) bool {
	// Only the simulator sets planted bugs.
	lower := victim.Spec.Priority < preemptor.Priority || victim.Spec.Priority == preemptor.Priority && r.bug == planted.PreemptsEquals
	if !lower {
		return false
	}
	name := victim.Spec.Name
	needed := name == preemptor.Name || name == preemptor.NetworkOf()
	return !needed && !victim.Lifecycle().Global && !victim.Lifecycle().AtMostOnce && r.index.CanRead(name)
}

// isPreemptible reports whether the preemptor may take the capacity of an unfinished task, given by its job and assignment. A task whose
// volumes are migrating is not preempted.
func (r PreemptionRules) isPreemptible(j *record.Job, a *record.Assignment, preemptor *api.Job) bool {
	// A task that is already stopping for good frees its capacity regardless of priority.
	if a.State == api.Stopping && (a.Preempted() || !j.Wants(a.Key.Slot)) {
		return true
	}
	return r.outranks(preemptor, j) && !a.Unreadable && a.Migration == ""
}

// sidecarsBeside returns the assignments of the unfinished sidecars that share the given task's node and network.
func (r PreemptionRules) sidecarsBeside(a *record.Assignment) (sidecars []*record.Assignment) {
	for _, k := range r.facts.SidecarSlots(r.index.Jobs[a.Key.Job], a.Key) {
		if s := r.slotRecord(k); s != nil && s.Owner() == a.Owner() && !s.State.Final() {
			sidecars = append(sidecars, s)
		}
	}
	return sidecars
}

// victimOf combines tasks that must stop together into one preemption candidate.
func (r PreemptionRules) victimOf(attempts []*record.Assignment) bidding.Victim {
	v := bidding.Victim{Priority: -api.MaxPriority, Leaving: true}
	for _, a := range attempts {
		k := a.Key
		j := r.index.Jobs[k.Job]
		v.Tasks = append(v.Tasks, bidding.Claim{
			Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Epoch: a.Epoch(), Resources: j.SpecFor(a).Resources,
		})

		// Tasks that are already stopping add nothing to the cost of preemption.
		if a.State != api.Stopping {
			v.Leaving = false
			v.Priority = max(v.Priority, j.Spec.Priority)
			v.IsLast = v.IsLast || r.isLastTask(j, a)
			v.Repeats = max(v.Repeats, a.Preemptions.Recent(r.now))

			hasAnonymous := a.AnonymousVolumes != "" || r.facts.AnonymousOf(j.ForSlot(k.Slot), k) != nil
			v.HasData = v.HasData || hasAnonymous || r.facts.DataHolders(j.ForSlot(k.Slot), k) != nil
		}
	}
	return v
}

// isLastTask reports whether preempting the assignment would take its service down. A node preempts its newest tasks first, so this is true
// for the service's oldest task on the node, unless the service also runs on another node.
func (r PreemptionRules) isLastTask(j *record.Job, a *record.Assignment) bool {
	if j.Lifecycle().Batch || r.bug == planted.PreemptsLastTasks { // only the simulator plants bugs
		return false
	}

	for k, other := range r.index.Slots[j.Spec.Name] {
		serves := k.Incarnation == j.Incarnation() && other.State.Live() && r.facts.Node(other.Owner()).Up()
		isOlder := cmp.Or(other.AcceptedAt.Compare(a.AcceptedAt), k.Compare(a.Key)) < 0
		if serves && (other.Owner() != a.Owner() || isOlder) {
			return false
		}
	}
	return true
}

// AnyHasCapacity reports whether, according to gossip, some suitable node has enough capacity for the slot or could free it by preemption.
func (r PreemptionRules) AnyHasCapacity(j *record.Job, k record.SlotKey) bool {
	var victims map[api.NodeID][]bidding.Victim
	if r.MayPreempt(j, k) {
		victims = r.Victims(&j.Spec)
	}
	for _, n := range r.nodes {
		available := n.Free.Add(bidding.TotalReserved(victims[n.ID]...))
		if j.Spec.Resources.Fits(available) && r.facts.Suits(n, j, k) {
			return true
		}
	}
	return false
}
