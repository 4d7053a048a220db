package world

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// World is what a node knows of the cluster at one moment. The plan decides by it, and events and users tell
// what it says. None of them changes anything by looking, and a World stays as it is while the Core goes on. Only one
// goroutine at a time may use it.
type World struct {
	Self     api.NodeID
	Now      time.Time
	Jobs     []*record.Job                           // to plan for, by name: they are not removed, and can be read
	Slots    func(record.SlotKey) *record.Assignment // nil if the slot was never placed
	Pins     func(record.PinKey) *record.Pin         // nil if no node has data of the slot
	Volumes  func(string) []*record.Volume           // the copies of a named volume, first that which tasks use
	Secrets  func(string) *record.Secret             // nil if there is no such secret
	Job      func(string) *record.Job                // nil if there is no such job; the function may be nil
	Sidecars func(string) []*record.Job              // the jobs that use the network of that one, by name; may be nil
	Changed  func(record.SlotKey) time.Time          // when this node last saw the slot's record change
	Nodes    map[api.NodeID]*Node                    // all that are known
	Unseen   Node                                    // stands for a node that is not in Nodes
	Memory   map[record.SlotKey]*Memory              // what the node remembers of slots, of those where that is something
	Auctions map[string]bool                         // jobs of which this node auctions slots at the moment
	NotReady *reason.Reason                          // why this node does not act; nil if it does
	Clock    ClockState                              // of this node

	NodeName  string                       // of this node
	Engine    string                       // the id of its container engine
	Loss      *TableLoss                   // of its table, or nil
	Clones    []members.Member             // see Core.SetClones
	Index     *index.Index                 // nil in tests of the plan
	Surpluses map[*record.Job]map[int]bool // what surplus has returned
	owners    map[int]api.NodeID           // the nodes of the slots of global jobs; nil until indexes is called
	order     []int                        // the keys of owners, sorted
	RankCache *RankCache                   // of the nodes, by job; nil if they are not remembered
	Bug       planted.Bug
}

// Node returns what is known of a node. It is never nil.
func (w *World) Node(id api.NodeID) *Node {
	if n := w.Nodes[id]; n != nil {
		return n
	}
	n := w.Unseen
	n.ID = id
	if w.Index != nil && w.Index.Members[id] != nil {
		n.Left = w.Index.Members[id].Removed
	}
	return &n
}

// NameOf returns the name of a node, or its short id if the name is not known.
func (w *World) NameOf(id api.NodeID) string {
	if n := w.Nodes[id]; n != nil && n.Name != "" {
		return n.Name
	}
	if w.Index != nil && w.Index.Members[id] != nil {
		return cmp.Or(w.Index.Members[id].Name, id.Short())
	}
	return id.Short()
}

// Condition says how a wanted slot stands.
type Condition int

// The conditions.
const (
	Unserved  Condition = iota // it has to be placed
	Undecided                  // wait: its owner may come back, or is ending it
	Served                     // a live node has it
	Done                       // it is complete, for ever
	Spent                      // it must not run again: its only attempt is over or lost, or its program has ended by itself
)

// When a partition heals, records of owners on the other side arrive before the owners are seen
// to be alive. A record that changes more than healGap after its owner was last seen is a sign
// of life, and the owner gets healWait to follow.
const (
	healGap  = 5 * time.Second
	healWait = 10 * time.Second
)

// Condition says how slot k of j stands. It is
//   - Done when its batch task is complete, even if its node dies;
//   - Served when its owner is alive and has it in a live state;
//   - Undecided while its owner is away but may come back, or is ending a task of which there
//     must never be two. With on_partition "freeze" it is also Undecided while this node has
//     just met the owner, which may know of a later attempt on a node that is out of reach.
//
// An owner that has not got the task running after twice its start timeout, and the pause
// before a restart, does not serve the slot, whatever its record says. Frozen slots are left to
// such an owner all the same, since the task may run there without others hearing of it.
func (w *World) Condition(j *record.Job, k record.SlotKey) Condition {
	a := w.Slots(k)
	switch {
	case a == nil:
		return Unserved
	case j.Lifecycle().AtMostOnce:
		return w.conditionAtMostOnce(j, a)
	case a.State == api.Complete:
		return Done
	case a.IsOver(j):
		return Spent
	case j.Spec.Frozen() && w.Node(a.Owner()).Unsynced:
		return Undecided
	case !a.State.Live() && !(a.State == api.Stopping && j.Spec.StopFirst()):
		return Unserved
	}
	owner := w.Node(a.Owner())
	switch owner.At(w.Now, time.Duration(j.Spec.FailoverAfter)) {
	case Gone:
		if j.Spec.Frozen() && owner.Member && !owner.Left {
			return Undecided // it may only be cut off: the slot is free once its owner leaves or is removed
		}
		if changed := w.Changed(k); !owner.Left && changed.Sub(owner.AbsentSince) > healGap && w.Now.Sub(changed) < healWait {
			return Undecided
		}
		return Unserved
	case Unknown:
		if w.abandoned(j, a) {
			return Unserved
		}
		return Undecided
	}
	if a.State == api.Stopping {
		return Undecided // there must not be two at once: nobody starts it before its owner says that it is gone
	}
	if a.Stuck(j.Spec, w.Now.Sub(w.Changed(k))) {
		return Unserved
	}
	return Served
}
