package core

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Some tasks have data on their node: in directories, see [record.Pin], or in named volumes, see
// [record.Volume]. Only a node that has all data of a slot may run it. A task of a global job is bound to
// its node in the same way, with or without data.

// maxHeld is how many slots that are bound to nodes go into one auction, since each excludes the nodes
// of all others.
const maxHeld = 64

// holders are the nodes that have all data of a slot.
type holders struct {
	nodes  []api.NodeID   // sorted; empty if no node has all
	has    *reason.Reason // who has what
	fenced bool           // the data is on the network, but only these nodes know when nobody writes to it any more
	of     record.SlotKey // the guest whose data it is, see withGuests; zero if it is that of the slot itself
	guest  bool           // the slot uses the network of another one, see withLender
}

// holders returns the nodes that can run slot k of j, since they have its data or the network that it uses, or nil if
// any node may run it.
func (w *World) holders(j *record.Job, k record.SlotKey) *holders {
	own := w.dataHolders(j, k)
	switch {
	case j == nil || w.Job == nil:
		return own
	case j.Spec.NetworkOf() != "":
		return w.withLender(j, k, own)
	case own == nil:
		return w.withGuests(j, k)
	}
	return own
}

// bound returns the nodes to which data bind slot k of j, its own or that of its guests, or nil.
func (w *World) bound(j *record.Job, k record.SlotKey) *holders {
	if h := w.holders(j, k); h == nil || !h.guest {
		return h
	}
	return w.dataHolders(j, k)
}

// dataHolders returns the nodes that have the data of slot k of j itself, or nil if it has none.
func (w *World) dataHolders(j *record.Job, k record.SlotKey) *holders {
	if j == nil {
		return nil
	}
	if n := w.nodeOf(k.Slot); j.Lifecycle().Global && n != nil {
		return &holders{nodes: []api.NodeID{n.ID}, has: reason.New(reason.OwnTask, w.NameOf(n.ID))}
	}
	if h := w.fence(j, k); h != nil {
		return &holders{nodes: []api.NodeID{h.Node}, has: reason.New(reason.MayWrite, w.NameOf(h.Node)), fenced: true}
	}
	var all *holders
	if h := w.home(j, k); h != nil {
		all = &holders{nodes: []api.NodeID{h.Node}, has: h.Describe(&j.Spec)}
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		c := w.copyFor(j, k, name)
		switch {
		case w.homeless(name):
			return &holders{has: reason.New(reason.OnlyReplicas, name)}
		case w.whyOldHomeWrites(name, k) != nil:
			return &holders{has: w.whyOldHomeWrites(name, k)}
		case c == nil:
		case all == nil:
			all = &holders{nodes: w.nodesWith(c), has: w.hasVolume(c)}
		default:
			with := w.nodesWith(c)
			all.nodes = slices.DeleteFunc(all.nodes, func(id api.NodeID) bool { return !slices.Contains(with, id) })
			all.has = reason.New(reason.Both, all.has, w.hasVolume(c))
		}
	}
	return all
}

// takers returns those of the holders that take tasks or, if none does, all of them: there is no
// other node that could take the slot.
func (w *World) takers(h *holders) []api.NodeID {
	able := slices.DeleteFunc(slices.Clone(h.nodes), func(id api.NodeID) bool {
		n := w.Node(id)
		return !n.Up() || n.Moving() || n.Cordoned()
	})
	if len(able) == 0 {
		return h.nodes
	}
	return able
}

// anyUp reports whether some holder is alive.
func (w *World) anyUp(h *holders) bool {
	return slices.ContainsFunc(h.nodes, func(id api.NodeID) bool { return w.Node(id).Up() })
}

// dataAway returns the nodes for which slot k of j waits, since only they can run it and all of them are away, or nil.
func (w *World) dataAway(j *record.Job, k record.SlotKey) *holders {
	if h := w.holders(j, k); h != nil && !w.anyUp(h) {
		return h
	}
	return nil
}

// whyDataAway says that a slot waits for a secret, for a copy that it reads, or for the node that has its data or on which it
// was deployed, and how to start it elsewhere. It returns nil if the slot does not wait for that.
func (w *World) whyDataAway(j *record.Job, k record.SlotKey) *reason.Reason {
	if why := cmp.Or(w.whyNoSecret(j), w.whyNoCopy(j, k)); why != nil {
		return why
	}
	h := w.dataAway(j, k)
	switch {
	case h == nil && w.holders(j, k) == nil:
		return w.whyDeployedElsewhere(j)
	case h == nil:
		return nil
	case h.guest, h.has.Is(reason.OldPrimaryMayWrite), h.has.Is(reason.OldPrimaryStops):
		return h.has
	case h.of != record.SlotKey{}:
		j, k = w.Job(h.of.Job), h.of
	}
	how, way := reason.New(reason.StartsWithout, k), w.wayWithCopy(k)
	if without := w.wayWithout(j, k); way != nil && without != nil {
		way = reason.New(reason.OneAndOther, way, without)
	}
	if h.has.Is(reason.OnlyReplicas) && way != nil {
		return reason.New(reason.OneAndOther, h.has, way)
	}
	warning := w.whyUnfenced(j, k)
	if len(h.nodes) == 0 && warning != nil {
		return reason.New(reason.OneAndOther, reason.New(reason.DataApart, h.has, k), warning)
	}
	if len(h.nodes) == 0 {
		return reason.New(reason.DataApart, h.has, k)
	}
	if h.fenced {
		how = reason.New(reason.StartsIfSure, k)
	} else if way != nil {
		how = way
	} else if old, hint := w.onlyOld(j, k, w.oldCopies(j, k)); hint != nil {
		how = reason.New(reason.OneAndOther, old, hint)
	}
	if !h.fenced && way == nil && !j.Lifecycle().Global {
		how = reason.New(reason.OneAndOther, w.wayPutBack(j, k, h.nodes[0]), how)
	}
	if warning != nil {
		how = reason.New(reason.OneAndOther, warning, how)
	}
	if soon := w.whyNotTaken(j, k); soon != nil && !(soon.Is(reason.FailsOver) && w.wayWithCopy(k).Is(reason.ReplicaDamaged)) {
		how = reason.New(reason.OneAndOther, soon, how)
	}
	last := w.Node(h.nodes[0])
	for _, id := range h.nodes {
		if n := w.Node(id); n.Member && !n.Left && n.AbsentSince.After(last.AbsentSince) {
			last = n
		}
	}
	if last.Left || !last.Member {
		return reason.New(reason.DataLeft, h.has, how)
	}
	return reason.New(reason.DataGone, h.has, last.AbsentSince.UTC().Format(time.RFC3339), how)
}

// whyDataStays says why a slot stays on its node although that drains or leaves, or nil.
func (w *World) whyDataStays(j *record.Job, a *record.Assignment) *reason.Reason {
	if why := w.whyNotSent(j, a); why != nil {
		return why
	}
	h := w.holders(j, a.Key)
	if h == nil || !w.Node(a.Owner()).Moving() || !slices.Contains(w.takers(h), a.Owner()) {
		return nil
	}
	if h.guest {
		return w.whyGuestStays(j, a)
	}
	of := cmp.Or(h.of, a.Key)
	why := cmp.Or(w.whyNotCarried(w.jobOf(j, of), of), reason.FromText(a.MigrationError))
	if why == nil {
		return nil // its node copies the data, and it follows them
	}
	if strings.Contains(why.String(), reason.AdviceToMove) { // which is better advice than to copy the data by hand
		return reason.New(reason.StaysSince, why)
	}
	return reason.New(reason.DataStays, h.has, why, of.Job, of)
}

// jobOf returns the job of slot k, which is j or shares a network with it.
func (w *World) jobOf(j *record.Job, k record.SlotKey) *record.Job {
	if k.Job == j.Spec.Name {
		return j
	}
	return w.Job(k.Job)
}

// auctionedTogether picks the slots that go into one auction. Slots with data come first and alone,
// since only the nodes with the data are asked, and not too many at once. Slots with volumes that
// nobody has recorded yet go one at a time: they may share a volume, which only one node should make,
// or an engine may have it. If a node is about to make it, they wait.
func (w *World) auctionedTogether(j *record.Job, slots []int) []int {
	if len(slots) > 0 && len(j.Spec.BindingVolumes(slots[0])) > 0 {
		soon := w.volumesSoon(j)
		slots = slices.DeleteFunc(slices.Clone(slots), func(i int) bool {
			return slices.ContainsFunc(j.Spec.BindingVolumes(i), func(name string) bool { return soon[name] })
		})
	}
	held := slices.DeleteFunc(slices.Clone(slots), func(i int) bool { return w.keepers(j, j.Slot(i)) == nil })
	switch {
	case len(held) > 0 && len(j.Spec.BindingVolumes(held[0])) > 0 && w.bound(j, j.Slot(held[0])) == nil: // guests
		return held[:1]
	case len(held) > 0:
		return held[:min(len(held), maxHeld)]
	case len(slots) > 0 && len(j.Spec.BindingVolumes(slots[0])) > 0:
		return slots[:1]
	}
	return slots
}

// volumesSoon returns the volumes that no task has used yet, and that nodes are about to use for tasks of j. If
// such a task cannot start, its node gives the volume up.
func (w *World) volumesSoon(j *record.Job) map[string]bool {
	out := map[string]bool{}
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
		if a == nil || a.State == api.Running || a.Hash != j.Hash || w.Condition(j, a.Key) != Served {
			continue
		}
		for _, name := range j.Spec.BindingVolumes(i) {
			if w.Volumes == nil {
				continue
			}
			if copies := w.Volumes(name); len(copies) == 0 || copies[0].Unused {
				out[name] = true
			}
		}
	}
	return out
}

// keepersOf lists the nodes that are to have slots of j, see keepers.
func (w *World) keepersOf(j *record.Job, slots []int) (nodes []api.NodeID) {
	if j == nil {
		return nil
	}
	for _, i := range slots {
		if h := w.keepers(j, j.Slot(i)); h != nil {
			nodes = append(nodes, w.takers(h)...)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// onlyHolders picks the holders of the auctioned slots from the nodes that could be asked, even
// those that take no new tasks, and says why the others are not asked. If there are no holders, it
// picks all nodes.
func (w *World) onlyHolders(j *record.Job, slots []int, holders []api.NodeID, all []bidding.Candidate) (ask []bidding.Candidate, not []api.NotAsked) {
	if len(holders) == 0 {
		return all, nil
	}
	lacks := reason.New(reason.LacksData)
	if k := j.Slot(slots[0]); w.holders(j, k) == nil && w.Slots(k).EarlierRuns(j) {
		lacks = reason.New(reason.LacksInstance)
	} else if w.CopiesOf(k) != nil {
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

// otherHolders returns those nodes that are not to have slot k of j, see keepers.
func (w *World) otherHolders(j *record.Job, k record.SlotKey, nodes []api.NodeID) []api.NodeID {
	h := w.keepers(j, k)
	if h == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(id api.NodeID) bool { return slices.Contains(w.takers(h), id) })
}

// dataElsewhere returns the refusal of a slot whose data or network other nodes have, or the copies that it reads, or of which
// this node has only old data. It returns nil if this node may run it.
func (w *World) dataElsewhere(j *record.Job, k record.SlotKey) *api.Refusal {
	if why := cmp.Or(w.lacksCopies(j, k, w.Self), w.WhyDirectoryLeft(j)); why != nil {
		return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryNever, Reason: why.String()}
	}
	if w.dataHolders(j, k) == nil {
		if refused := w.onlyOldCopy(j, k); refused != nil {
			return refused
		}
	}
	h := w.holders(j, k)
	if h == nil || slices.Contains(h.nodes, w.Self) {
		return nil
	}
	return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryNever, Reason: h.has.String()}
}
