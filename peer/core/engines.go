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

// The id of a container engine is stored among its volumes, so that it goes where they go. Clones of a machine therefore have the same
// id, as several agents on one engine do. Nothing that a machine knows of itself tells these apart from each other, or from a machine on
// new hardware. So nodes with one id try it out: one makes a volume, and asks the others whether they have it. If a node that joined
// earlier does not, the engine of the later one gets another id, and takes the records of its volumes along.

// compareWait is how long a node that is new on its engine waits for a [Comparison] of engines before it acts without one.
const compareWait = 20 * time.Second

// EngineCheck finds out whether the nodes with this node's engine id really share its engine, and moves the volumes to a new id if not.
type EngineCheck struct {
	*basis
	machine    *Machine
	cloneCheck *CloneCheck
	view       viewFunc

	compared map[api.NodeID]string // by node: the boot whose engine was compared with this one; nil turns comparisons off
}

// EnableComparisons turns on comparisons of engines: the caller promises to execute those that [EngineCheck.ToCompare] returns. A node that
// is new on its engine then waits for one before it acts.
func (e *EngineCheck) EnableComparisons() { e.compared = map[api.NodeID]string{} }

// sharers lists the other live nodes that have the id of this node's engine, in the order in which they joined.
func (e *EngineCheck) sharers(w *world.World) (out []*world.Node) {
	for id, n := range w.Nodes {
		if id != e.cfg.ID && n.Alive && e.machine.engine != "" && n.Engine() == e.machine.engine {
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

// A Comparison finds out which of the nodes that report the same engine id as this one really share its container engine.
type Comparison struct {
	Engine  string
	With    []api.NodeID // the other live nodes with that id, in the order in which they joined
	Volumes []string     // the names of the volumes that the table has for that id

	// The caller fills these in.
	Here    map[string]int64          // those of Volumes that this engine has, with the incarnation that it stores
	Answers map[api.NodeID]EngineView // what the nodes in With have responded

	boots []string // the boot of each node in With
	older int      // how many of With have joined before this node
}

// An EngineView is another node's response in a [Comparison] of engines.
type EngineView struct {
	Unknown bool     // the node's release does not know the request
	Same    bool     // the node shares this node's engine
	Has     []string // those of Comparison.Volumes that the node's engine has
}

// ToCompare returns the comparison of engines that is due, or nil. If other live nodes have this node's engine id and one of them was on
// that engine before this one, a comparison is due once for each boot of the oldest.
func (e *EngineCheck) ToCompare(now time.Time) *Comparison {
	if e.compared == nil || e.cloneCheck.isExcluded() || !e.anySharer() {
		return nil
	}

	w := e.view(now)
	self, all := w.Node(e.cfg.ID), e.sharers(w)
	out := &Comparison{Engine: e.machine.engine, Here: map[string]int64{}, Answers: map[api.NodeID]EngineView{}}
	for _, n := range all {
		out.With, out.boots = append(out.With, n.ID), append(out.boots, n.Boot)
		if self.Engine() != e.machine.engine || byJoining(n, self) < 0 {
			out.older++
		}
	}

	if out.older == 0 || e.compared[out.With[0]] == out.boots[0] {
		return nil
	}

	for _, v := range e.volumesOf(e.machine.engine) {
		out.Volumes = append(out.Volumes, v.Key.Name)
	}
	return out
}

// anySharer reports whether another member has this node's engine id in its record. It is a cheap first test for ToCompare, which is
// called often.
func (e *EngineCheck) anySharer() bool {
	for id, m := range e.index.Members {
		if id != e.cfg.ID && !m.Removed && m.Engine == e.machine.engine && e.machine.engine != "" {
			return true
		}
	}
	return false
}

// volumesOf lists the records of the volumes of an engine, by name.
func (e *EngineCheck) volumesOf(engine string) (out []*record.Volume) {
	for k, v := range e.index.VolumeRecords {
		if k.Engine == engine && !v.Removed {
			out = append(out, v)
		}
	}
	slices.SortFunc(out, func(a, b *record.Volume) int { return strings.Compare(a.Key.Name, b.Key.Name) })
	return out
}

// whyUncompared returns the reason that this node is new on its engine and still waits for a comparison of engines, or nil.
func (e *EngineCheck) whyUncompared(now time.Time) *reason.Reason {
	own := e.index.Members[e.cfg.ID]
	wasOnEngine := own != nil && !own.Removed && own.Engine == e.machine.engine
	if wasOnEngine || now.Sub(e.cfg.Started) >= compareWait {
		return nil
	}
	if due := e.ToCompare(now); due != nil {
		return reason.New(reason.ComparesEngine, e.view(now).NameOf(due.With[0]))
	}
	return nil
}

// EvaluateComparison evaluates a comparison of engines that the caller has filled in. If an older node has another engine with the
// same id, it returns a new id for this node's engine, and the node that keeps the present one. Otherwise both results are empty.
// Of several nodes on one engine, only the oldest gets a new id.
func (e *EngineCheck) EvaluateComparison(done *Comparison) (id string, keeper api.NodeID) {
	var sibling bool
	for _, other := range done.With[:done.older] {
		a, answered := done.Answers[other]
		switch {
		case !answered, a.Unknown:
		case a.Same:
			sibling = true
		default:
			keeper = cmp.Or(keeper, other)
		}
	}

	_, answered := done.Answers[done.With[0]]
	if first := done.Answers[done.With[0]]; answered && (keeper == "" || first.Same) {
		e.compared[done.With[0]] = done.boots[0]
	}
	if keeper == "" || sibling || done.Engine != e.machine.engine || e.readsReplicas() {
		return "", ""
	}

	sum := sha256.Sum256([]byte(done.Engine + "/" + string(e.cfg.ID))) // the same again after a crash
	return base32.StdEncoding.EncodeToString(sum[:])[:26], keeper
}

// readsReplicas reports whether a task on this node reads a replica. The snapshot that it sees is stored under the id of the engine, so
// that id must not change now.
func (e *EngineCheck) readsReplicas() bool {
	return slices.ContainsFunc(e.machine.listing.Containers, func(container action.Container) bool {
		j := e.index.Jobs[container.Labels.Job]
		return container.State != runtime.Exited && j != nil && len(j.Spec.CopiesRead(container.Labels.Slot)) > 0
	})
}

// A Split has the records that move the volumes of this node's engine to a new engine id, after a [Comparison] has shown that another
// engine has the same one. They are written in two steps, so that no node ever sees a volume without a record, and starts its task empty.
type Split struct {
	Before []gossip.Record // have to be stored before the engine gets its new id
	After  []gossip.Record // stored afterwards; they remove the volumes from the old id
	Names  []string        // the volumes that move to the new id
}

// SplitEngine returns the records that move this engine's volumes to the new id which [EngineCheck.EvaluateComparison] has returned. A
// volume that both machines have stays listed on both, and tasks go on with the one that they have used.
func (e *EngineCheck) SplitEngine(done *Comparison, id string, now time.Time) (s Split, err error) {
	var before, after []*record.Volume
	for _, v := range e.volumesOf(done.Engine) {
		// The comparison did not ask about this volume, so it is not known which engine has it.
		if !slices.Contains(done.Volumes, v.Key.Name) {
			return s, api.Errorf(api.Stale, "volume %s was created during the engine check", v.Key.Name)
		}

		incarnation, here := done.Here[v.Key.Name]
		there := done.holder(v.Key.Name)
		own := *v
		own.Node = e.cfg.ID
		own.NodeName = e.cfg.Name
		own.Key.Engine = id
		own.Stamp = e.writer.First(uint64(e.index.NextVolumeIncarnation(own.Key, now)))

		if !e.belongsToThisEngine(done, v) {
			// The volume here may have data of its own, so it stays listed although no task uses it.
			if here && !v.Replica {
				own.Incarnation = incarnation
				before = append(before, spare(own, now))
			}
			continue
		}

		if v == record.PrimaryOf(e.index.Volumes[v.Key.Name]) {
			own.Outrank(v) // it comes first while both records are there
		}
		if here {
			own.Incarnation = incarnation
		}

		left := e.writer.Deleted(v) // marked as already deleted, so that the other engine deletes nothing
		if there != "" && !v.Replica {
			left = spare(*v, now)
			left.Node = there
			left.NodeName = e.view(now).NameOf(there)
			left.Stamp = e.writer.Next(v.Stamp)
		}

		before = append(before, &own)
		after = append(after, left)
		s.Names = append(s.Names, v.Key.Name)
	}

	s.Before, err = record.EncodeVolumes(before, now)
	if err == nil {
		s.After, err = record.EncodeVolumes(after, now)
	}
	return s, err
}

// spare returns v as the record of a volume that an engine has, but that no task starts with unless a user says so.
func spare(v record.Volume, now time.Time) *record.Volume {
	out := &record.Volume{
		Node: v.Node, NodeName: v.NodeName, Shared: v.Shared, Incarnation: v.Incarnation, Project: v.Project, Driver: v.Driver,
		Options: v.Options, Origin: v.Origin, Key: v.Key, Stamp: v.Stamp,
	}
	if !v.Shared {
		out.Leave(now)
		out.GiveUp()
	}
	return out
}

// holder returns a node in the comparison that is on another engine and has a volume of that name, or "".
func (done *Comparison) holder(volume string) api.NodeID {
	for _, id := range done.With {
		if a := done.Answers[id]; !a.Same && slices.Contains(a.Has, volume) {
			return id
		}
	}
	return ""
}

// belongsToThisEngine reports whether the record of a volume is about this node's engine, and not about another one with the same id.
func (e *EngineCheck) belongsToThisEngine(done *Comparison, v *record.Volume) bool {
	ours := func(id api.NodeID) bool { return id == e.cfg.ID || done.Answers[id].Same }
	incarnation, here := done.Here[v.Key.Name]
	there := done.holder(v.Key.Name) != ""
	switch {
	case here && there:
		for _, k := range e.index.SlotsMounting(v.Key.Name) { // a task may have gone from one machine to the other
			a := e.index.Slot(k)
			hasUsedIt := a != nil && !v.Replica && !a.StartedAt.IsZero()
			if hasUsedIt && (a.Owner() == e.cfg.ID || slices.Contains(done.With, a.Owner())) {
				return ours(a.Owner())
			}
		}
		return ours(v.Node)
	case there:
		return false
	default: // its node may be an earlier one on this machine, or a third machine that is away
		return ours(v.Node) || here && incarnation == v.Incarnation && !slices.Contains(done.With, v.Node)
	}
}
