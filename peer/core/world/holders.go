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

// Holders returns the nodes to which the slot is tied, or nil if it may run anywhere. A slot is tied by its own data, by its sidecars'
// data, and by any network or anonymous volumes that it shares with another task.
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

// BoundNodes returns the nodes that store the data of the slot or its sidecars, or nil if there is no such data. Unlike [World.Holders], it
// ignores that a sidecar must follow the task whose network it joins.
func (w *World) BoundNodes(j *record.Job, k record.SlotKey) *Holders {
	if h := w.Holders(j, k); h == nil || !h.Sidecar {
		return h
	}
	return w.DataHolders(j, k)
}

// DataHolders returns the nodes that have all of the slot's own data, or nil if the slot has no data. The list is empty if no node can
// safely run the slot. Sidecars' data is ignored. For a global job, the result is always the node that the slot belongs to.
func (w *World) DataHolders(j *record.Job, k record.SlotKey) *Holders {
	if j == nil {
		return nil
	}
	if n := w.nodeOfGlobalSlot(k.Slot); j.Lifecycle().Global && n != nil {
		return &Holders{Nodes: []api.NodeID{n.ID}, Why: reason.New(reason.BelongsToNode, w.NameOf(n.ID))}
	}
	if pin := w.FencingPin(j, k); pin != nil {
		return &Holders{Nodes: []api.NodeID{pin.Node}, Why: reason.New(reason.MayWrite, w.NameOf(pin.Node)), Fenced: true}
	}

	// Intersect the node that has the slot's host directories with the nodes that have each volume's primary.
	var holders *Holders
	if pin := w.Pin(j, k); pin != nil {
		holders = &Holders{Nodes: []api.NodeID{pin.Node}, Why: pin.Describe(&j.Spec)}
	}

	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		primary := w.PrimaryFor(j, k, name)
		switch {
		case w.Bug == planted.SkipsGate: // only the simulator plants bugs
		case w.LacksPrimary(name): // any node would start the task empty, or on old data
			return &Holders{Why: reason.New(reason.OnlyReplicas, name)}
		case w.WhyOldPrimaryWrites(name, k) != nil: // two writers would diverge
			return &Holders{Why: w.WhyOldPrimaryWrites(name, k)}
		case primary == nil: // the volume is not tied to any node
		case holders == nil:
			holders = &Holders{Nodes: w.NodesWith(primary), Why: w.DescribeVolume(primary)}
		default:
			nodes := w.NodesWith(primary)
			holders.Nodes = slices.DeleteFunc(holders.Nodes, func(id api.NodeID) bool { return !slices.Contains(nodes, id) })
			holders.Why = reason.New(reason.JoinedByComma, holders.Why, w.DescribeVolume(primary))
		}
	}
	return holders
}

// Pin returns the record that ties the slot to the node with its host directories. It returns nil if there is no such record, or if the job
// no longer mounts any of those directories.
func (w *World) Pin(j *record.Job, k record.SlotKey) *record.Pin {
	if w.Pins == nil || j == nil || j.Lifecycle().Global {
		return nil
	}
	pin := w.Pins(k.Pin())
	if len(pin.PinnedPaths(&j.Spec)) == 0 {
		return nil
	}
	return pin
}

// FencingPin prevents a second writer after a job with on_partition "freeze" is recreated. It returns the slot's pin if a task of the job's
// earlier incarnation may still be writing to one of the slot's volumes. Only the pinned node may then start the slot. Otherwise it returns
// nil.
func (w *World) FencingPin(j *record.Job, k record.SlotKey) *record.Pin {
	if w.Pins == nil || !j.Spec.Frozen() {
		return nil
	}

	pin := w.Pins(k.Pin())
	inPin := func(name string) bool { return slices.Contains(pin.Sources, name) }
	if pin == nil || pin.Node == "" || pin.OfIncarnation(k) || !slices.ContainsFunc(record.FencedVolumes(&j.Spec, k.Slot), inPin) {
		return nil
	}

	// A node that is no longer a member is assumed to have stopped writing.
	if n := w.Node(pin.Node); n.Left || !n.Member {
		return nil
	}
	return pin
}

// MayBeFenced reports whether a pin may still be needed to keep a second writer off a volume. That is the case if the pin names a volume
// and its node is still a member. See [World.FencingPin].
func (w *World) MayBeFenced(pin *record.Pin) bool {
	n := w.Node(pin.Node)
	return pin.Node != "" && !n.Left && n.Member &&
		slices.ContainsFunc(pin.Sources, func(source string) bool { return !record.IsPath(source) })
}

// EligibleHolders returns the holders that accept new tasks. If none does, it returns all holders, because no other node could run the
// slot.
func (w *World) EligibleHolders(holders *Holders) []api.NodeID {
	inService := slices.DeleteFunc(slices.Clone(holders.Nodes), func(id api.NodeID) bool {
		n := w.Node(id)
		return !n.InService()
	})
	if len(inService) == 0 {
		return holders.Nodes
	}
	return inService
}

// AnyUp reports whether one of the holders is up.
func (w *World) AnyUp(h *Holders) bool {
	return slices.ContainsFunc(h.Nodes, func(id api.NodeID) bool { return w.Node(id).Up() })
}

// AbsentHolders returns the nodes to which the slot is tied if all of them are down, which means that the slot has to wait. Otherwise it
// returns nil.
func (w *World) AbsentHolders(j *record.Job, k record.SlotKey) *Holders {
	if h := w.Holders(j, k); h != nil && !w.AnyUp(h) {
		return h
	}
	return nil
}

// PreferredNodes returns the nodes that should run the slot's next task, or nil if any node will do. Nodes to which the slot is tied come
// first, see [World.Holders]. Otherwise a node is preferred if it has anonymous volumes of the slot or a sidecar, or if it still runs an
// earlier instance with the job's current version.
//
// Unlike named volumes, anonymous volumes are only a preference: if their node fails, the task starts elsewhere without them.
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

// preferredFor returns the node that stores the slot's anonymous volumes, or that still runs an earlier instance with the job's current
// version. It returns nil if there is no such node, or if the slot has to leave it.
func (w *World) preferredFor(j *record.Job, k record.SlotKey) *Holders {
	if set := w.AnonymousOf(j.ForSlot(k.Slot), k); set != nil {
		return w.anonymousHolder(j, k, set)
	}

	a := w.Slots(k)
	if a == nil || j.Lifecycle().Batch {
		return nil
	}
	if a.EarlierStillRuns(j) {
		// Build an assignment for the earlier instance. Stamp.Mid holds an assignment's owner.
		earlier := *a
		earlier.Stamp.Mid = string(a.Earlier.Node)
		if w.mayStay(j, &earlier) && w.Node(earlier.Owner()).CanRead(j.Format) {
			return &Holders{Nodes: []api.NodeID{earlier.Owner()}, Why: reason.New(reason.StillRuns, w.NameOf(earlier.Owner()))}
		}
	}

	// Older versions of orch keep no separate record of anonymous volumes.
	paths := w.UnrecordedPaths(j, a)
	if len(paths) == 0 || !w.mayStay(j, a) {
		return nil
	}
	return &Holders{Nodes: []api.NodeID{a.Owner()}, Why: reason.New(reason.HasData, w.NameOf(a.Owner()), reason.List(paths))}
}

// mayStay reports whether the slot's next task may run on the same node as the given assignment. It ignores whether that node can read the
// job, because waiting for an upgrade is better than leaving anonymous volumes behind.
func (w *World) mayStay(j *record.Job, a *record.Assignment) bool {
	n := w.Node(a.Owner())
	return n.InService() && w.WhyDriverLost(j, a) == nil && w.WhyMisplaced(j, a) == nil
}

// PreferredNodesOf returns the sorted union of the eligible [World.PreferredNodes] of the given slots.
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

// RestrictToHolders restricts an auction to the holders, the nodes to which its slots are tied. It returns the candidates to ask for bids,
// and an explanation for the skipped ones. Holders are asked even if they are draining or cordoned. If there are no holders, all candidates
// are asked.
func (w *World) RestrictToHolders(
	j *record.Job, slots []int, holders []api.NodeID, candidates []bidding.Candidate,
) (ask []bidding.Candidate, skipped []api.NotAsked) {
	if len(holders) == 0 {
		return candidates, nil
	}

	skipReason := reason.New(reason.LacksData)
	if k := j.Slot(slots[0]); w.Holders(j, k) == nil && w.Slots(k).EarlierStillRuns(j) {
		skipReason = reason.New(reason.LacksInstance)
	} else if w.ReplicasOf(k) != nil {
		skipReason = reason.New(reason.NotPrimary)
	}

	for _, c := range candidates {
		switch {
		case !slices.Contains(holders, c.ID) && j.Lifecycle().Global: // the node has a slot of its own in this job
			continue
		case !slices.Contains(holders, c.ID) && j.Spec.NetworkOf() != "":
			skipped = append(skipped, notAsked(c, reason.New(reason.LacksNetworkOwner)))
			continue
		case !slices.Contains(holders, c.ID):
			skipped = append(skipped, notAsked(c, skipReason))
			continue
		case c.State == StateDraining || c.State == StateLeaving:
			c.State = StateReady
		}
		c.Cordoned = false
		ask = append(ask, c)
	}
	return ask, skipped
}

// notAsked returns the auction record entry that explains why a candidate was not asked to bid.
func notAsked(c bidding.Candidate, why *reason.Reason) api.NotAsked {
	return api.NotAsked{Node: c.ID, NodeName: c.Name, Reason: why.String(), Free: c.Free, Capacity: c.Capacity}
}

// BarredNodes returns the subset of nodes that must not win the slot because other nodes are preferred for it. This matters when one
// auction covers several slots whose data is on different nodes.
func (w *World) BarredNodes(j *record.Job, k record.SlotKey, nodes []api.NodeID) []api.NodeID {
	h := w.PreferredNodes(j, k)
	if h == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(id api.NodeID) bool { return slices.Contains(w.EligibleHolders(h), id) })
}

// TemplateOf returns the template hash of the task in a local container. A container that was reused for a later attempt still has the old
// hash in its labels, so the assignment takes precedence.
func (w *World) TemplateOf(c *runtime.Container) string {
	if j := w.Index.Jobs[c.Labels.Job]; j != nil && j.Incarnation() == c.Labels.Incarnation {
		if a := w.Index.Slot(j.Slot(c.Labels.Slot)); a != nil && a.Owner() == w.Self && a.ReusedContainer == c.ID {
			return a.Hash
		}
	}
	return c.Labels.TemplateHash
}
