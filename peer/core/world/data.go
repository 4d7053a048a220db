package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// holders are the nodes that have all data of a slot.
type holders struct {
	Nodes   []api.NodeID   // sorted; empty if no node has all
	Why     *reason.Reason // who has what
	Fenced  bool           // the data is on the network, but only these nodes know when nobody writes to it any more
	Of      record.SlotKey // the guest whose data it is, see withSidecars; zero if it is that of the slot itself
	Sidecar bool           // the slot uses the network of another one, see withNetworkOwner
}

// Holders returns the nodes that can run slot k of j, since they have its data or the network that it uses, or nil if
// any node may run it.
func (w *World) Holders(j *record.Job, k record.SlotKey) *holders {
	own := w.DataHolders(j, k)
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

// Bound returns the nodes to which data bind slot k of j, its own or that of its guests, or nil.
func (w *World) Bound(j *record.Job, k record.SlotKey) *holders {
	if h := w.Holders(j, k); h == nil || !h.Sidecar {
		return h
	}
	return w.DataHolders(j, k)
}

// DataHolders returns the nodes that have the data of slot k of j itself, or nil if it has none.
func (w *World) DataHolders(j *record.Job, k record.SlotKey) *holders {
	if j == nil {
		return nil
	}
	if n := w.nodeOf(k.Slot); j.Lifecycle().Global && n != nil {
		return &holders{Nodes: []api.NodeID{n.ID}, Why: reason.New(reason.OwnTask, w.NameOf(n.ID))}
	}
	if h := w.FencingPin(j, k); h != nil {
		return &holders{Nodes: []api.NodeID{h.Node}, Why: reason.New(reason.MayWrite, w.NameOf(h.Node)), Fenced: true}
	}
	var all *holders
	if h := w.Pin(j, k); h != nil {
		all = &holders{Nodes: []api.NodeID{h.Node}, Why: h.Describe(&j.Spec)}
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		c := w.PrimaryFor(j, k, name)
		switch {
		case w.LacksPrimary(name):
			return &holders{Why: reason.New(reason.OnlyReplicas, name)}
		case w.WhyOldPrimaryWrites(name, k) != nil:
			return &holders{Why: w.WhyOldPrimaryWrites(name, k)}
		case c == nil:
		case all == nil:
			all = &holders{Nodes: w.NodesWith(c), Why: w.DescribeVolume(c)}
		default:
			with := w.NodesWith(c)
			all.Nodes = slices.DeleteFunc(all.Nodes, func(id api.NodeID) bool { return !slices.Contains(with, id) })
			all.Why = reason.New(reason.Both, all.Why, w.DescribeVolume(c))
		}
	}
	return all
}

// Candidates returns those of the holders that take tasks or, if none does, all of them: there is no
// other node that could take the slot.
func (w *World) Candidates(h *holders) []api.NodeID {
	able := slices.DeleteFunc(slices.Clone(h.Nodes), func(id api.NodeID) bool {
		n := w.Node(id)
		return !n.Up() || n.Moving() || n.Cordoned()
	})
	if len(able) == 0 {
		return h.Nodes
	}
	return able
}

// AnyUp reports whether some holder is alive.
func (w *World) AnyUp(h *holders) bool {
	return slices.ContainsFunc(h.Nodes, func(id api.NodeID) bool { return w.Node(id).Up() })
}

// DataAway returns the nodes for which slot k of j waits, since only they can run it and all of them are away, or nil.
func (w *World) DataAway(j *record.Job, k record.SlotKey) *holders {
	if h := w.Holders(j, k); h != nil && !w.AnyUp(h) {
		return h
	}
	return nil
}

// PreferredNodesOf lists the nodes that are to have slots of j, see keepers.
func (w *World) PreferredNodesOf(j *record.Job, slots []int) (nodes []api.NodeID) {
	if j == nil {
		return nil
	}
	for _, i := range slots {
		if h := w.PreferredNodes(j, j.Slot(i)); h != nil {
			nodes = append(nodes, w.Candidates(h)...)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// OnlyHolders picks the holders of the auctioned slots from the nodes that could be asked, even
// those that take no new tasks, and says why the others are not asked. If there are no holders, it
// picks all nodes.
func (w *World) OnlyHolders(j *record.Job, slots []int, holders []api.NodeID, all []bidding.Candidate) (ask []bidding.Candidate, not []api.NotAsked) {
	if len(holders) == 0 {
		return all, nil
	}
	lacks := reason.New(reason.LacksData)
	if k := j.Slot(slots[0]); w.Holders(j, k) == nil && w.Slots(k).EarlierRuns(j) {
		lacks = reason.New(reason.LacksInstance)
	} else if w.ReplicasOf(k) != nil {
		lacks = reason.New(reason.NotPrimary)
	}
	for _, c := range all {
		switch {
		case !slices.Contains(holders, c.ID) && j.Lifecycle().Global: // it has a task of its own
			continue
		case !slices.Contains(holders, c.ID) && j.Spec.NetworkOf() != "":
			not = append(not, api.NotAsked{Node: c.ID, NodeName: c.Name, Reason: reason.New(reason.LacksNetworkOwner).String(), Free: c.Free, Capacity: c.Capacity})
			continue
		case !slices.Contains(holders, c.ID):
			not = append(not, api.NotAsked{Node: c.ID, NodeName: c.Name, Reason: lacks.String(), Free: c.Free, Capacity: c.Capacity})
			continue
		case c.State == StateDraining || c.State == StateLeaving:
			c.State = StateReady
		}
		c.Cordoned = false
		ask = append(ask, c)
	}
	return ask, not
}

// OtherHolders returns those nodes that are not to have slot k of j, see keepers.
func (w *World) OtherHolders(j *record.Job, k record.SlotKey, nodes []api.NodeID) []api.NodeID {
	h := w.PreferredNodes(j, k)
	if h == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(id api.NodeID) bool { return slices.Contains(w.Candidates(h), id) })
}

// DataElsewhere returns the refusal of a slot whose data or network other nodes have, or the copies that it reads, or of which
// this node has only old data. It returns nil if this node may run it.
func (w *World) DataElsewhere(j *record.Job, k record.SlotKey) *api.Refusal {
	if why := cmp.Or(w.LacksReplicas(j, k, w.Self), w.WhyDirectoryLeft(j)); why != nil {
		return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryNever, Reason: why.String()}
	}
	if w.DataHolders(j, k) == nil {
		if refused := w.refuseOldData(j, k); refused != nil {
			return refused
		}
	}
	h := w.Holders(j, k)
	if h == nil || slices.Contains(h.Nodes, w.Self) {
		return nil
	}
	return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryNever, Reason: h.Why.String()}
}
