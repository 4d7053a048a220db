package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Holders are the nodes to which a slot is tied, because they have its data or the network that it joins. A nil *Holders
// means that the slot is tied to no node.
type Holders struct {
	Nodes   []api.NodeID   // the nodes, sorted; empty if no node has all that the slot needs
	Why     *reason.Reason // which node has what, for users
	Fenced  bool           // the data is on network storage, but only these nodes know when its last writer has ended
	DataOf  record.SlotKey // the sidecar whose data ties the slot; zero if the data is the slot's own
	Sidecar bool           // the slot is tied to the node of another task, whose network or anonymous volumes it uses
}

// Holders returns the nodes that can run slot k of j, because they have its data, the data of its sidecars, or the network or
// the anonymous volumes that it shares with another task. It returns nil if any node may run the slot.
func (w *World) Holders(j *record.Job, k record.SlotKey) *Holders {
	own := w.withShared(j, k, w.DataHolders(j, k))
	switch {
	case j == nil || w.Job == nil:
		return own
	case j.Spec.NetworkOf() != "":
		return w.withNetworkOwner(j, k, own)
	case own == nil:
		return w.withSidecars(j, k)
	}
	return own
}

// BoundNodes returns the nodes to which data binds slot k of j, its own or that of its sidecars, or nil. Unlike [World.Holders],
// it ignores that a sidecar has to follow its network owner.
func (w *World) BoundNodes(j *record.Job, k record.SlotKey) *Holders {
	if h := w.Holders(j, k); h == nil || !h.Sidecar {
		return h
	}
	return w.DataHolders(j, k)
}

// DataHolders returns the nodes that have all data of slot k of j, or nil if it has none. Data of its sidecars do not count. For a
// global job it returns the slot's own node, with or without data.
func (w *World) DataHolders(j *record.Job, k record.SlotKey) *Holders {
	if j == nil {
		return nil
	}
	if n := w.nodeOfGlobalSlot(k.Slot); j.Lifecycle().Global && n != nil {
		return &Holders{Nodes: []api.NodeID{n.ID}, Why: reason.New(reason.OwnTask, w.NameOf(n.ID))}
	}
	if pin := w.FencingPin(j, k); pin != nil {
		return &Holders{Nodes: []api.NodeID{pin.Node}, Why: reason.New(reason.MayWrite, w.NameOf(pin.Node)), Fenced: true}
	}

	var all *Holders
	if pin := w.Pin(j, k); pin != nil {
		all = &Holders{Nodes: []api.NodeID{pin.Node}, Why: pin.Describe(&j.Spec)}
	}

	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		primary := w.PrimaryFor(j, k, name)
		switch {
		case w.Bug == planted.SkipsGate:
		case w.LacksPrimary(name): // any node would start the task empty, or on old data
			return &Holders{Why: reason.New(reason.OnlyReplicas, name)}
		case w.WhyOldPrimaryWrites(name, k) != nil: // two writers would diverge
			return &Holders{Why: w.WhyOldPrimaryWrites(name, k)}
		case primary == nil:
		case all == nil:
			all = &Holders{Nodes: w.NodesWith(primary), Why: w.DescribeVolume(primary)}
		default:
			with := w.NodesWith(primary)
			all.Nodes = slices.DeleteFunc(all.Nodes, func(id api.NodeID) bool { return !slices.Contains(with, id) })
			all.Why = reason.New(reason.Both, all.Why, w.DescribeVolume(primary))
		}
	}
	return all
}

// Pin returns the record that ties slot k of j to the node with its directories. It returns nil if there is none, or if j
// no longer mounts any of those directories.
func (w *World) Pin(j *record.Job, k record.SlotKey) *record.Pin {
	if w.Pins == nil || j == nil || j.Lifecycle().Global {
		return nil
	}
	pin := w.Pins(k.Pin())
	if len(pin.Holds(&j.Spec)) == 0 {
		return nil
	}
	return pin
}

// FencingPin returns the pin of slot k if j has on_partition "freeze" and a task of an earlier incarnation of j may still
// write to one of the slot's volumes on the pinned node. Only that node may start the slot then. Otherwise it returns nil.
func (w *World) FencingPin(j *record.Job, k record.SlotKey) *record.Pin {
	if w.Pins == nil || !j.Spec.Frozen() {
		return nil
	}

	pin := w.Pins(k.Pin())
	listed := func(name string) bool { return slices.Contains(pin.Sources, name) }
	if pin == nil || pin.Node == "" || pin.OfIncarnation(k) || !slices.ContainsFunc(record.FencedVolumes(&j.Spec, k.Slot), listed) {
		return nil
	}

	if n := w.Node(pin.Node); n.Left || !n.Member {
		return nil
	}
	return pin
}

// MayBeFenced reports whether a pin may still be needed to keep a second writer from a volume: it names volumes, and its
// node is still a member. See [World.FencingPin].
func (w *World) MayBeFenced(pin *record.Pin) bool {
	n := w.Node(pin.Node)
	return pin.Node != "" && !n.Left && n.Member &&
		slices.ContainsFunc(pin.Sources, func(source string) bool { return !record.IsPath(source) })
}

// EligibleHolders returns those of the holders that take new tasks or, if none does, all of them, since no other node could take
// the slot.
func (w *World) EligibleHolders(h *Holders) []api.NodeID {
	able := slices.DeleteFunc(slices.Clone(h.Nodes), func(id api.NodeID) bool {
		n := w.Node(id)
		return !n.InService()
	})
	if len(able) == 0 {
		return h.Nodes
	}
	return able
}

// AnyUp reports whether one of the holders is up.
func (w *World) AnyUp(h *Holders) bool {
	return slices.ContainsFunc(h.Nodes, func(id api.NodeID) bool { return w.Node(id).Up() })
}

// AbsentHolders returns the holders of slot k of j if none of them is up, so that the slot has to wait. Otherwise it returns
// nil.
func (w *World) AbsentHolders(j *record.Job, k record.SlotKey) *Holders {
	if h := w.Holders(j, k); h != nil && !w.AnyUp(h) {
		return h
	}
	return nil
}

// PreferredNodes returns the nodes that should get the next attempt at slot k of j, or nil if any node will do. Those are
// its holders, if it has any. Otherwise it is the node that has anonymous volumes of the slot or of a sidecar, or an older
// instance that runs the current version of the job.
//
// Anonymous volumes do not bind a slot as named volumes do: when their node fails, the task starts elsewhere without them.
func (w *World) PreferredNodes(j *record.Job, k record.SlotKey) *Holders {
	if h := w.Holders(j, k); h != nil || j == nil {
		return h
	}
	if h := w.preferredFor(j, k); h != nil {
		return h
	}
	for sidecar, slot := range w.SidecarSlots(j, k) {
		if h := w.preferredFor(sidecar, slot); h != nil {
			return h
		}
	}
	return nil
}

// preferredFor returns the node that has an older instance of slot k which runs the current version of j, or else the
// slot's anonymous volumes. It returns nil if there is none, or if that node may not keep the slot.
func (w *World) preferredFor(j *record.Job, k record.SlotKey) *Holders {
	if set := w.AnonymousOf(j.ForSlot(k.Slot), k); set != nil {
		return w.anonymousHolder(j, k, set)
	}

	a := w.Slots(k)
	if a == nil || j.Lifecycle().Batch {
		return nil
	}
	if a.EarlierStillRuns(j) {
		before := *a
		before.Stamp.Mid = string(a.Earlier.Node)
		if w.mayStay(j, &before) && w.Node(before.Owner()).CanRead(j.Format) {
			return &Holders{Nodes: []api.NodeID{before.Owner()}, Why: reason.New(reason.StillRuns, w.NameOf(before.Owner()))}
		}
	}

	paths := w.UnrecordedPaths(j, a)
	if len(paths) == 0 || !w.mayStay(j, a) {
		return nil
	}
	return &Holders{Nodes: []api.NodeID{a.Owner()}, Why: reason.New(reason.HasData, w.NameOf(a.Owner()), reason.List(paths))}
}

// mayStay reports whether the owner of attempt a may also get the slot's next attempt. It ignores whether that node can read j, since
// waiting for an upgrade is better than leaving anonymous volumes behind.
func (w *World) mayStay(j *record.Job, a *record.Assignment) bool {
	n := w.Node(a.Owner())
	return n.InService() && w.WhyDriverLost(j, a) == nil && w.WhyMisplaced(j, a) == nil
}

// PreferredNodesOf lists the nodes that should get one of these slots of j, sorted. See [World.PreferredNodes].
func (w *World) PreferredNodesOf(j *record.Job, slots []int) (nodes []api.NodeID) {
	if j == nil {
		return nil
	}
	for _, i := range slots {
		if h := w.PreferredNodes(j, j.Slot(i)); h != nil {
			nodes = append(nodes, w.EligibleHolders(h)...)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// OnlyHolders narrows the candidates for an auction of slots of j to the given holders, and says why each other node is not
// asked. Holders are asked even if they drain or are cordoned. Without holders, all candidates are asked.
func (w *World) OnlyHolders(
	j *record.Job, slots []int, holders []api.NodeID, all []bidding.Candidate,
) (ask []bidding.Candidate, not []api.NotAsked) {
	if len(holders) == 0 {
		return all, nil
	}

	lacks := reason.New(reason.LacksData)
	if k := j.Slot(slots[0]); w.Holders(j, k) == nil && w.Slots(k).EarlierStillRuns(j) {
		lacks = reason.New(reason.LacksInstance)
	} else if w.ReplicasOf(k) != nil {
		lacks = reason.New(reason.NotPrimary)
	}

	for _, c := range all {
		switch {
		case !slices.Contains(holders, c.ID) && j.Lifecycle().Global: // the node has a slot of its own in this job
			continue
		case !slices.Contains(holders, c.ID) && j.Spec.NetworkOf() != "":
			not = append(not, notAsked(c, reason.New(reason.LacksNetworkOwner)))
			continue
		case !slices.Contains(holders, c.ID):
			not = append(not, notAsked(c, lacks))
			continue
		case c.State == StateDraining || c.State == StateLeaving:
			c.State = StateReady
		}
		c.Cordoned = false
		ask = append(ask, c)
	}
	return ask, not
}

// notAsked returns the entry of an auction record which says why the candidate c was not asked to bid.
func notAsked(c bidding.Candidate, why *reason.Reason) api.NotAsked {
	return api.NotAsked{Node: c.ID, NodeName: c.Name, Reason: why.String(), Free: c.Free, Capacity: c.Capacity}
}

// BarredNodes returns those of the given nodes that must not get slot k of j, because other nodes are preferred for it.
// One auction can cover slots with different holders, and each slot is barred from the holders of the others.
func (w *World) BarredNodes(j *record.Job, k record.SlotKey, nodes []api.NodeID) []api.NodeID {
	h := w.PreferredNodes(j, k)
	if h == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(id api.NodeID) bool { return slices.Contains(w.EligibleHolders(h), id) })
}

// TemplateOf returns the template hash of the task that a container of this node runs. If the container was reused for a
// later attempt, its labels still have the earlier hash, so the slot's record decides.
func (w *World) TemplateOf(c *runtime.Container) string {
	if j := w.Index.Jobs[c.Labels.Job]; j != nil && j.Incarnation() == c.Labels.Incarnation {
		if a := w.Index.Slot(j.Slot(c.Labels.Slot)); a != nil && a.Owner() == w.Self && a.ReusedContainer == c.ID {
			return a.Hash
		}
	}
	return c.Labels.TemplateHash
}
