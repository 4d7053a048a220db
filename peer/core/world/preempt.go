package world

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// MayPreempt reports whether other tasks may be stopped for the next attempt at slot k of j: nothing serves the slot, or its task has to
// leave its node. So the spare task of an update or a rebalance stops none.
func (w *World) MayPreempt(j *record.Job, k record.SlotKey) bool {
	if w.Condition(j, k) == Served {
		return w.WhyMove(j, w.Slots(k)) != nil
	}
	return w.Earlier(j, k) == nil
}

// Victims returns what each node may stop for a task of spec, the youngest first, since those have done the least work.
// [bidding.ChooseVictims] picks from them.
func (w *World) Victims(spec *api.Job) map[api.NodeID][]bidding.Victim {
	var attempts []*record.Assignment
	if !w.outranksAny(spec) {
		return nil
	}
	for _, j := range w.Index.Jobs {
		for k, a := range w.Index.Slots[j.Spec.Name] {
			if k.Incarnation == j.Incarnation() && !a.State.Final() && w.givesWay(j, a, spec) {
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
		sidecars := w.sidecarsBeside(a)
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
			victims[a.Owner()] = append(victims[a.Owner()], w.victimOf(groups[a]))
		}
	}
	return victims
}

// NodeByPreempting returns a node that has room to replace a, a running attempt of j, only if it stops victims, or "". It reads
// Index.Reserved, so w must not be a snapshot.
func (w *World) NodeByPreempting(j *record.Job, a *record.Assignment) api.NodeID {
	need := j.ForSlot(a.Key.Slot).Spec.Resources
	victims := w.Victims(&j.Spec)
	for _, id := range slices.Sorted(maps.Keys(victims)) {
		n := w.Node(id)
		free := n.Capacity.Sub(w.Index.Reserved[id].Resources)
		if id == a.Owner() {
			free = free.Add(j.SpecFor(a).Resources)
		}
		if w.suits(n, j, a.Key) && !need.Fits(free) && need.Fits(free.Add(bidding.RoomOf(victims[id]...))) {
			return id
		}
	}
	return ""
}

// outranksAny reports whether spec outranks some job. In a cluster without priorities, no task has to be examined.
func (w *World) outranksAny(spec *api.Job) bool {
	if w.Index == nil {
		return false
	}
	for _, j := range w.Index.Jobs {
		if !j.Removed && w.outranks(spec, j) {
			return true
		}
	}
	return false
}

// outranks reports whether tasks of j may be stopped for one of spec.
func (w *World) outranks(spec *api.Job, j *record.Job) bool {
	lower := j.Spec.Priority < spec.Priority || j.Spec.Priority == spec.Priority && w.Bug.PreemptsEquals()
	if !lower {
		return false
	}
	name := j.Spec.Name
	needed := name == spec.Name || name == spec.NetworkOf()
	return !needed && !j.Lifecycle().Global && !j.Lifecycle().AtMostOnce && w.Index.CanRead(name)
}

// givesWay reports whether a task of spec may have the room of a, an attempt of j that has not ended. A task whose volumes are on their
// way to another node is left to that migration.
func (w *World) givesWay(j *record.Job, a *record.Assignment, spec *api.Job) bool {
	if a.State == api.Stopping && (a.Preempted() || !j.Wants(a.Key.Slot)) {
		return true
	}
	return w.outranks(spec, j) && !a.Unreadable && a.Migration == ""
}

// sidecarsBeside returns the attempts that use the network of a on its node.
func (w *World) sidecarsBeside(a *record.Assignment) (sidecars []*record.Assignment) {
	for _, k := range w.SidecarSlots(w.Index.Jobs[a.Key.Job], a.Key) {
		if s := w.Slots(k); s != nil && s.Owner() == a.Owner() && !s.State.Final() {
			sidecars = append(sidecars, s)
		}
	}
	return sidecars
}

// victimOf describes attempts that stop together.
func (w *World) victimOf(attempts []*record.Assignment) bidding.Victim {
	v := bidding.Victim{Priority: -api.MaxPriority, Leaving: true}
	for _, a := range attempts {
		k := a.Key
		j := w.Index.Jobs[k.Job]
		v.Tasks = append(v.Tasks, bidding.Claim{
			Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Epoch: a.Epoch(), Resources: j.SpecFor(a).Resources,
		})
		if a.State != api.Stopping {
			v.Leaving = false
			v.Priority = max(v.Priority, j.Spec.Priority)
			v.IsLast = v.IsLast || w.isLastTask(j, a)
			v.Repeats = max(v.Repeats, a.Preemptions.Recent(w.Now))

			hasAnonymous := a.AnonymousVolumes != "" || w.AnonymousOf(j.ForSlot(k.Slot), k) != nil
			v.HasData = v.HasData || hasAnonymous || w.DataHolders(j.ForSlot(k.Slot), k) != nil
		}
	}
	return v
}

// isLastTask reports whether a is the task that the service j loses last if its node preempts. That is its oldest, unless another node
// has one.
func (w *World) isLastTask(j *record.Job, a *record.Assignment) bool {
	if j.Lifecycle().Batch || w.Bug.PreemptsLastTasks() {
		return false
	}

	for k, other := range w.Index.Slots[j.Spec.Name] {
		serves := k.Incarnation == j.Incarnation() && other.State.Live() && w.Node(other.Owner()).Up()
		isOlder := cmp.Or(other.AcceptedAt.Compare(a.AcceptedAt), k.Compare(a.Key)) < 0
		if serves && (other.Owner() != a.Owner() || isOlder) {
			return false
		}
	}
	return true
}
