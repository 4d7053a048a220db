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

// PreemptionRules say which running tasks may be stopped to make room for one of a higher priority.
type PreemptionRules struct {
	facts      preemptionFacts
	index      *index.Index
	now        time.Time
	nodes      map[api.NodeID]*world.Node
	slotRecord func(record.SlotKey) *record.Assignment
	bug        planted.Bug
}

// preemptionFacts is what [PreemptionRules] ask of a [world.World].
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

// Preemption returns the PreemptionRules for the cluster that w shows.
func Preemption(w *world.World) PreemptionRules {
	return PreemptionRules{facts: w, index: w.Index, now: w.Now, nodes: w.Nodes, slotRecord: w.Slots, bug: w.Bug}
}

// MayPreempt reports whether other tasks may be stopped for the next attempt at slot k of j: nothing serves the slot, or its task has to
// leave its node. So the spare task of an update or a rebalance stops none.
func (r PreemptionRules) MayPreempt(j *record.Job, k record.SlotKey) bool {
	if r.facts.Condition(j, k) == world.Served {
		return r.facts.WhyMove(j, r.slotRecord(k)) != nil
	}
	return r.facts.Earlier(j, k) == nil
}

// Victims returns what each node may stop for a task of spec, the youngest first, since those have done the least work.
// [bidding.ChooseVictims] picks from them.
func (r PreemptionRules) Victims(spec *api.Job) map[api.NodeID][]bidding.Victim {
	var attempts []*record.Assignment
	if !r.outranksAny(spec) {
		return nil
	}

	for _, j := range r.index.Jobs {
		for k, a := range r.index.Slots[j.Spec.Name] {
			if k.Incarnation == j.Incarnation() && !a.State.Final() && r.givesWay(j, a, spec) {
				attempts = append(attempts, a)
			}
		}
	}

	slices.SortFunc(attempts, func(a, b *record.Assignment) int {
		return cmp.Or(b.AcceptedAt.Compare(a.AcceptedAt), b.Key.Compare(a.Key))
	})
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

// NodeByPreempting returns a node that has room to replace a, a running attempt of j, only if it stops victims, or "". It reads
// Index.Reserved, so the world must not be a snapshot.
func (r PreemptionRules) NodeByPreempting(j *record.Job, a *record.Assignment) api.NodeID {
	need := j.ForSlot(a.Key.Slot).Spec.Resources
	victims := r.Victims(&j.Spec)
	for _, id := range slices.Sorted(maps.Keys(victims)) {
		n := r.facts.Node(id)
		free := n.Capacity.Sub(r.index.Reserved[id].Resources)
		if id == a.Owner() {
			free = free.Add(j.SpecFor(a).Resources)
		}
		if r.facts.Suits(n, j, a.Key) && !need.Fits(free) && need.Fits(free.Add(bidding.RoomOf(victims[id]...))) {
			return id
		}
	}
	return ""
}

// outranksAny reports whether spec outranks some job. In a cluster without priorities, no task has to be examined.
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

// outranks reports whether tasks of j may be stopped for one of spec.
func (r PreemptionRules) outranks(spec *api.Job, j *record.Job) bool {
	lower := j.Spec.Priority < spec.Priority || j.Spec.Priority == spec.Priority && r.bug == planted.PreemptsEquals
	if !lower {
		return false
	}
	name := j.Spec.Name
	needed := name == spec.Name || name == spec.NetworkOf()
	return !needed && !j.Lifecycle().Global && !j.Lifecycle().AtMostOnce && r.index.CanRead(name)
}

// givesWay reports whether a task of spec may have the room of a, an attempt of j that has not ended. A task whose volumes are on their
// way to another node is left to that migration.
func (r PreemptionRules) givesWay(j *record.Job, a *record.Assignment, spec *api.Job) bool {
	if a.State == api.Stopping && (a.Preempted() || !j.Wants(a.Key.Slot)) {
		return true
	}
	return r.outranks(spec, j) && !a.Unreadable && a.Migration == ""
}

// sidecarsBeside returns the attempts that use the network of a on its node.
func (r PreemptionRules) sidecarsBeside(a *record.Assignment) (sidecars []*record.Assignment) {
	for _, k := range r.facts.SidecarSlots(r.index.Jobs[a.Key.Job], a.Key) {
		if s := r.slotRecord(k); s != nil && s.Owner() == a.Owner() && !s.State.Final() {
			sidecars = append(sidecars, s)
		}
	}
	return sidecars
}

// victimOf describes attempts that stop together.
func (r PreemptionRules) victimOf(attempts []*record.Assignment) bidding.Victim {
	v := bidding.Victim{Priority: -api.MaxPriority, Leaving: true}
	for _, a := range attempts {
		k := a.Key
		j := r.index.Jobs[k.Job]
		v.Tasks = append(v.Tasks, bidding.Claim{
			Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Epoch: a.Epoch(), Resources: j.SpecFor(a).Resources,
		})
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

// isLastTask reports whether a is the task that the service j loses last if its node preempts. That is its oldest, unless another node
// has one.
func (r PreemptionRules) isLastTask(j *record.Job, a *record.Assignment) bool {
	if j.Lifecycle().Batch || r.bug == planted.PreemptsLastTasks {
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

// AnyHasRoom reports whether gossip shows some node that could take slot k of j and has room for it, or may make room.
func (r PreemptionRules) AnyHasRoom(j *record.Job, k record.SlotKey) bool {
	var victims map[api.NodeID][]bidding.Victim
	if r.MayPreempt(j, k) {
		victims = r.Victims(&j.Spec)
	}
	for _, n := range r.nodes {
		room := n.Free.Add(bidding.RoomOf(victims[n.ID]...))
		if j.Spec.Resources.Fits(room) && r.facts.Suits(n, j, k) {
			return true
		}
	}
	return false
}
