package core

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// The id of an engine is stored among its volumes, so that it goes where they go. Clones of a machine therefore have the same id,
// as several agents on one engine do. Nothing that a machine knows of itself tells these apart from each other, or from a machine
// on new hardware. So nodes with one id try it out: one makes a volume, and asks the others whether they have it. If a node that
// joined earlier does not, the engine of the later one gets another id, and takes the records of its volumes along.

// compareWait is how long a node that is new on its engine waits for that before it acts.
const compareWait = 20 * time.Second

// CompareEngines has this node wait, before it first acts on its engine, until the caller has compared that with others of its id.
func (c *Core) CompareEngines() { c.compared = map[api.NodeID]string{} }

// sharers lists the other live nodes that have the id of this node's engine, in the order in which they joined.
func (c *Core) sharers(w *world.World) (out []*world.Node) {
	for id, n := range w.Nodes {
		if id != c.cfg.ID && n.Alive && c.engine != "" && n.Engine() == c.engine {
			out = append(out, n)
		}
	}
	slices.SortFunc(out, byJoining)
	return out
}

// byJoining orders nodes by when they became members. One that has no record yet comes last.
func byJoining(a, b *world.Node) int {
	if (a.Record == nil) != (b.Record == nil) {
		return cmp.Compare(b.Joined, a.Joined)
	}
	return cmp.Or(cmp.Compare(a.Joined, b.Joined), cmp.Compare(a.ID, b.ID))
}

// A Comparison finds out which nodes are on the engine of this one.
type Comparison struct {
	Engine  string
	With    []api.NodeID // the other live nodes with that id, in the order in which they joined
	Volumes []string     // that the table has for that id

	// The caller fills these in.
	Here    map[string]int64          // those of Volumes that this engine has, with what it has noted as Made
	Answers map[api.NodeID]EngineView // of the nodes that have answered

	boots []string // of With
	older int      // how many of With have joined before this node
}

// An EngineView is what another node says of its engine.
type EngineView struct {
	Unknown bool     // its release cannot say
	Same    bool     // it is this node's
	Has     []string // those of the volumes that it has
}

// ToCompare returns the comparison that is due, or nil. One is due for each run of the first node with the id of the engine, and
// for a node that is new on its engine.
func (c *Core) ToCompare(now time.Time) *Comparison {
	if c.compared == nil || c.stands.is.Apart() || !c.anySharer() {
		return nil
	}
	w := c.view(now)
	self, all := w.Node(c.cfg.ID), c.sharers(w)
	out := &Comparison{Engine: c.engine, Here: map[string]int64{}, Answers: map[api.NodeID]EngineView{}}
	for _, n := range all {
		out.With, out.boots = append(out.With, n.ID), append(out.boots, n.Boot)
		if self.Engine() != c.engine || byJoining(n, self) < 0 {
			out.older++
		}
	}
	if out.older == 0 || c.compared[out.With[0]] == out.boots[0] {
		return nil
	}
	for _, v := range c.volumesOf(c.engine) {
		out.Volumes = append(out.Volumes, v.Key.Name)
	}
	return out
}

// anySharer is a quick test for ToCompare, which is called often.
func (c *Core) anySharer() bool {
	for id, m := range c.index.Members {
		if id != c.cfg.ID && !m.Removed && m.Engine == c.engine && c.engine != "" {
			return true
		}
	}
	return false
}

// volumesOf lists the records of the volumes of an engine, by name.
func (c *Core) volumesOf(engine string) (out []*record.Volume) {
	for k, v := range c.index.Records {
		if k.Engine == engine && !v.Removed {
			out = append(out, v)
		}
	}
	slices.SortFunc(out, func(a, b *record.Volume) int { return strings.Compare(a.Key.Name, b.Key.Name) })
	return out
}

// whyUncompared says that a node that is new on its engine does not know yet whose volumes it has, or nil.
func (c *Core) whyUncompared(now time.Time) *reason.Reason {
	if own := c.index.Members[c.cfg.ID]; own != nil && !own.Removed && own.Engine == c.engine || now.Sub(c.cfg.Started) >= compareWait {
		return nil
	}
	if due := c.ToCompare(now); due != nil {
		return reason.New(reason.ComparesEngine, c.view(now).NameOf(due.With[0]))
	}
	return nil
}

// Compared takes a comparison that was carried out. If the engine needs an id of its own now, it returns that and the node
// that keeps the present one. Of several nodes on the engine, the one that joined first does that.
func (c *Core) Compared(done *Comparison) (id string, keeper api.NodeID) {
	var sibling bool
	for _, other := range done.With[:done.older] {
		switch a, answered := done.Answers[other]; {
		case !answered, a.Unknown:
		case a.Same:
			sibling = true
		default:
			keeper = cmp.Or(keeper, other)
		}
	}
	_, answered := done.Answers[done.With[0]]
	if first := done.Answers[done.With[0]]; answered && (keeper == "" || first.Same) {
		c.compared[done.With[0]] = done.boots[0]
	}
	if keeper == "" || sibling || done.Engine != c.engine || c.readsCopies() {
		return "", ""
	}
	sum := sha256.Sum256([]byte(done.Engine + "/" + string(c.cfg.ID))) // the same again after a crash
	return base32.StdEncoding.EncodeToString(sum[:])[:26], keeper
}

// readsCopies reports whether a task here reads a copy. What it sees is stored with the id of the engine, and would go with that.
func (c *Core) readsCopies() bool {
	return slices.ContainsFunc(c.listing.Containers, func(h action.Container) bool {
		j := c.index.Jobs[h.Labels.Job]
		return h.State != runtime.Exited && j != nil && len(j.Spec.CopiesRead(h.Labels.Slot)) > 0
	})
}

// A Split has the records by which the engine of this node keeps its volumes under a new id. They are written in two steps, so
// that no node ever sees a volume without a record, and starts its task empty.
type Split struct {
	Before []gossip.Record // have to be stored before the engine gets its new id
	After  []gossip.Record // take the volumes from the old id
	Names  []string        // of the volumes that go along
}

// SplitEngine returns the records for the new id that Compared has returned. A volume that both machines have stays listed on
// both, and tasks use the one that they have used.
func (c *Core) SplitEngine(done *Comparison, id string, now time.Time) (s Split, err error) {
	var before, after []*record.Volume
	for _, v := range c.volumesOf(done.Engine) {
		if !slices.Contains(done.Volumes, v.Key.Name) {
			return s, api.Errorf(api.Stale, "volume %s was made meanwhile", v.Key.Name)
		}
		made, here := done.Here[v.Key.Name]
		there := done.holder(v.Key.Name)
		own := *v
		own.Node, own.NodeName, own.Key.Engine = c.cfg.ID, c.cfg.Name, id
		own.Stamp = c.writer.First(uint64(c.index.NextIncarnation(own.Key, now)))
		if !c.goesAlong(done, v) {
			if here && !v.Replica {
				own.Incarnation = made
				before = append(before, spare(own, now))
			}
			continue
		}
		if v == record.PrimaryOf(c.index.Volumes[v.Key.Name]) {
			own.Priority++ // it comes first while both records are there
		}
		if here {
			own.Incarnation = made
		}
		left := c.writer.Deleted(v) // its engine is to delete nothing
		if there != "" && !v.Replica {
			left = spare(*v, now)
			left.Node, left.NodeName, left.Stamp = there, c.view(now).NameOf(there), c.writer.Next(v.Stamp)
		}
		before, after, s.Names = append(before, &own), append(after, left), append(s.Names, v.Key.Name)
	}
	if s.Before, err = record.EncodeVolumes(before, now); err == nil {
		s.After, err = record.EncodeVolumes(after, now)
	}
	return s, err
}

// spare returns the record of a volume that an engine has, and that no task is to start with unless a person says so.
func spare(v record.Volume, now time.Time) *record.Volume {
	out := &record.Volume{Node: v.Node, NodeName: v.NodeName, Shared: v.Shared, Incarnation: v.Incarnation, Project: v.Project, Driver: v.Driver, Options: v.Options, Key: v.Key, Stamp: v.Stamp}
	if !v.Shared {
		out.Priority, out.LeftAt = record.GivenUp, now
	}
	return out
}

// holder returns a node on another engine that has a volume, or "".
func (done *Comparison) holder(volume string) api.NodeID {
	for _, id := range done.With {
		if a := done.Answers[id]; !a.Same && slices.Contains(a.Has, volume) {
			return id
		}
	}
	return ""
}

// goesAlong reports whether the record of a volume is about this node's engine, and not about another one with the same id.
func (c *Core) goesAlong(done *Comparison, v *record.Volume) bool {
	ours := func(id api.NodeID) bool { return id == c.cfg.ID || done.Answers[id].Same }
	made, here := done.Here[v.Key.Name]
	switch there := done.holder(v.Key.Name) != ""; {
	case here && there:
		for _, k := range c.index.SlotsMounting(v.Key.Name) { // a task may have gone from one machine to the other
			if a := c.index.Slot(k); a != nil && !v.Replica && !a.StartedAt.IsZero() && (a.Owner() == c.cfg.ID || slices.Contains(done.With, a.Owner())) {
				return ours(a.Owner())
			}
		}
		return ours(v.Node)
	case there:
		return false
	default: // its node may be an earlier one on this machine, or a third machine that is away
		return ours(v.Node) || here && made == v.Incarnation && !slices.Contains(done.With, v.Node)
	}
}
