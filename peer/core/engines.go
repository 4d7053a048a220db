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

// An engine's ID is stored with its volumes, so that it moves with them. Cloned hosts therefore report the same ID, just like several
// agents that share one engine. No local information distinguishes these two cases, or a host that moved to new hardware. Nodes with
// the same ID therefore run a test: one creates a volume and asks the others whether they see it. If an older member does not, the
// newer member's engine gets a new ID, and its volume records move to that ID.

// compareWait is how long a node that is new on its engine waits for a [Comparison] of engines before it acts without one.
const compareWait = 20 * time.Second

// EngineCheck finds out whether the nodes with this node's engine ID really share its engine, and moves the volumes to a new ID if not.
type EngineCheck struct {
	*basis
	machine    *Machine
	cloneCheck *CloneCheck
	view       viewFunc

	compared map[api.NodeID]string // by node: the boot whose engine was compared with this one; nil turns comparisons off
}

// EnableComparisons turns on the check for duplicate engine IDs. The caller must then execute the comparisons that
// [EngineCheck.DueComparison] returns, because a node that is new on its engine waits for one before it acts.
func (e *EngineCheck) EnableComparisons() { e.compared = map[api.NodeID]string{} }

// sharers returns the other live nodes that report the same engine ID as this node, oldest member first.
func (e *EngineCheck) sharers(w *world.World) (out []*world.Node) {
	for id, n := range w.Nodes {
		if id != e.cfg.ID && n.Alive && e.machine.engine != "" && n.Engine() == e.machine.engine {
			out = append(out, n)
		}
	}
	slices.SortFunc(out, compareJoinTime)
	return out
}

// compareJoinTime orders nodes by when they became members. One that has no record yet comes last.
func compareJoinTime(a, b *world.Node) int {
	if (a.Record == nil) != (b.Record == nil) {
		return cmp.Compare(b.Joined, a.Joined)
	}
	return cmp.Or(cmp.Compare(a.Joined, b.Joined), cmp.Compare(a.ID, b.ID))
}

// A Comparison finds out which of the nodes that report the same engine ID as this one really share its container engine.
type Comparison struct {
	Engine  string
	With    []api.NodeID // the other live nodes with the given ID, in the order in which they joined
	Volumes []string     // the names of the volumes that the table has for that ID

	// The caller fills these in.
	Here    map[string]int64          // the subset of Volumes that this engine has, with the incarnation that it stores
	Answers map[api.NodeID]EngineView // what the nodes in With have responded

	boots []string // the boot of each node in With
	older int      // how many of With have joined before this node
}

// An EngineView is another node's response in a [Comparison] of engines.
type EngineView struct {
	Unknown bool     // the node's release does not know the request
	Same    bool     // the node shares this node's engine
	Has     []string // the subset of Comparison.Volumes that the node's engine has
}

// DueComparison returns a comparison that tests whether the nodes with this node's engine ID really share its engine, or nil if none is
// due. A comparison is needed if another live node used the ID before this one did. It is repeated once for each boot of the oldest
// such node.
func (e *EngineCheck) DueComparison(now time.Time) *Comparison {
	if e.compared == nil || e.cloneCheck.isExcluded() || !e.anySharer() {
		return nil
	}

	w := e.view(now)
	self, others := w.Node(e.cfg.ID), e.sharers(w)
	comparison := &Comparison{Engine: e.machine.engine, Here: map[string]int64{}, Answers: map[api.NodeID]EngineView{}}
	for _, n := range others {
		comparison.With, comparison.boots = append(comparison.With, n.ID), append(comparison.boots, n.Boot)
		if self.Engine() != e.machine.engine || compareJoinTime(n, self) < 0 {
			comparison.older++
		}
	}

	if comparison.older == 0 || e.compared[comparison.With[0]] == comparison.boots[0] {
		return nil
	}

	for _, v := range e.volumesOf(e.machine.engine) {
		comparison.Volumes = append(comparison.Volumes, v.Key.Name)
	}
	return comparison
}

// anySharer reports whether another member has this node's engine ID in its record. It is a cheap first test for DueComparison, which is
// called often.
func (e *EngineCheck) anySharer() bool {
	for id, m := range e.index.Members {
		if id != e.cfg.ID && !m.Removed && m.Engine == e.machine.engine && e.machine.engine != "" {
			return true
		}
	}
	return false
}

// volumesOf returns the records of an engine's volumes, sorted by name.
func (e *EngineCheck) volumesOf(engine string) (out []*record.Volume) {
	for k, v := range e.index.VolumeRecords {
		if k.Engine == engine && !v.Removed {
			out = append(out, v)
		}
	}
	slices.SortFunc(out, func(a, b *record.Volume) int { return strings.Compare(a.Key.Name, b.Key.Name) })
	return out
}

// whyEngineUnchecked returns a reason to wait if this node is new on its engine and has not yet checked for a duplicate engine ID. It
// returns nil otherwise, and always after compareWait.
func (e *EngineCheck) whyEngineUnchecked(now time.Time) *reason.Reason {
	own := e.index.Members[e.cfg.ID]
	wasOnEngine := own != nil && !own.Removed && own.Engine == e.machine.engine
	if wasOnEngine || now.Sub(e.cfg.Started) >= compareWait {
		return nil
	}
	if due := e.DueComparison(now); due != nil {
		return reason.New(reason.ComparesEngine, e.view(now).NameOf(due.With[0]))
	}
	return nil
}

// EvaluateComparison processes the responses to an engine comparison. If an older node has a different engine with the same ID, it
// returns a new ID for this node's engine, and the node that keeps the current ID. Otherwise both results are empty. If several nodes
// share this engine, only the oldest of them changes the ID.
func (e *EngineCheck) EvaluateComparison(comparison *Comparison) (id string, keeper api.NodeID) {
	var olderSharesEngine bool
	for _, other := range comparison.With[:comparison.older] {
		answer, answered := comparison.Answers[other]
		switch {
		case !answered, answer.Unknown:
			// Nothing is known about this node's engine.
		case answer.Same:
			olderSharesEngine = true
		default:
			keeper = cmp.Or(keeper, other)
		}
	}

	// Do not repeat the comparison if the oldest node responded and this node has no conflict with it to resolve.
	_, answered := comparison.Answers[comparison.With[0]]
	if first := comparison.Answers[comparison.With[0]]; answered && (keeper == "" || first.Same) {
		e.compared[comparison.With[0]] = comparison.boots[0]
	}
	if keeper == "" || olderSharesEngine || comparison.Engine != e.machine.engine || e.readsReplicas() {
		return "", ""
	}

	sum := sha256.Sum256([]byte(comparison.Engine + "/" + string(e.cfg.ID))) // deterministic, so a retry after a crash gets the same ID
	return base32.StdEncoding.EncodeToString(sum[:])[:26], keeper
}

// readsReplicas reports whether a task on this node is reading a volume copy. The snapshot that it reads is stored under the engine's
// ID, so the ID must not change while the task runs.
func (e *EngineCheck) readsReplicas() bool {
	return slices.ContainsFunc(e.machine.listing.Containers, func(container action.Container) bool {
		j := e.index.Jobs[container.Labels.Job]
		return container.State != runtime.Exited && j != nil && len(j.Spec.CopiesRead(container.Labels.Slot)) > 0
	})
}

// Split holds the records that move this engine's volumes to a new engine ID, after a [Comparison] has found a duplicate ID. They are
// written in two steps so that a volume always has a record. Otherwise a node could start the volume's task with empty data.
type Split struct {
	Before []gossip.Record // have to be stored before the engine gets its new ID
	After  []gossip.Record // stored afterwards; they remove the volumes from the old ID
	Names  []string        // the volumes that move to the new ID
}

// SplitEngine returns the records that move this engine's volumes to the new ID from [EngineCheck.EvaluateComparison]. A volume that
// exists on both cloned hosts stays listed on both, and tasks continue with the one that they have been using.
func (e *EngineCheck) SplitEngine(comparison *Comparison, newID string, now time.Time) (s Split, err error) {
	var before, after []*record.Volume
	for _, v := range e.volumesOf(comparison.Engine) {
		// The comparison did not ask about this volume, so it is not known which engine has it.
		if !slices.Contains(comparison.Volumes, v.Key.Name) {
			return s, api.Errorf(api.Stale, "volume %s was created during the engine check", v.Key.Name)
		}

		incarnation, existsHere := comparison.Here[v.Key.Name]
		otherHolder := comparison.holder(v.Key.Name)
		moved := *v
		moved.Node = e.cfg.ID
		moved.NodeName = e.cfg.Name
		moved.Key.Engine = newID
		moved.Stamp = e.writer.First(uint64(e.index.NextVolumeIncarnation(moved.Key, now)))

		if !e.belongsToThisEngine(comparison, v) {
			// The volume here may have data of its own, so it stays listed although no task uses it.
			if existsHere && !v.Replica {
				moved.Incarnation = incarnation
				before = append(before, givenUpRecord(moved, now))
			}
			continue
		}

		if v == record.PrimaryOf(e.index.Volumes[v.Key.Name]) {
			moved.Outrank(v) // the new record is the primary while both exist
		}
		if existsHere {
			moved.Incarnation = incarnation
		}

		// Retire the record under the old ID. It is marked as already deleted, so that the other engine deletes nothing. If that engine
		// has the volume too, the volume stays listed there instead.
		remainder := e.writer.Deleted(v)
		if otherHolder != "" && !v.Replica {
			remainder = givenUpRecord(*v, now)
			remainder.Node = otherHolder
			remainder.NodeName = e.view(now).NameOf(otherHolder)
			remainder.Stamp = e.writer.Next(v.Stamp)
		}

		before = append(before, &moved)
		after = append(after, remainder)
		s.Names = append(s.Names, v.Key.Name)
	}

	s.Before, err = record.EncodeVolumes(before, now)
	if err == nil {
		s.After, err = record.EncodeVolumes(after, now)
	}
	return s, err
}

// givenUpRecord returns a record that keeps the volume listed on its engine, but prevents tasks from starting with it unless a user chooses
// it.
func givenUpRecord(v record.Volume, now time.Time) *record.Volume {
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

// holder returns a compared node that has the named volume on a different engine, or "".
func (done *Comparison) holder(volume string) api.NodeID {
	for _, id := range done.With {
		if a := done.Answers[id]; !a.Same && slices.Contains(a.Has, volume) {
			return id
		}
	}
	return ""
}

// belongsToThisEngine reports whether a volume record describes the volume on this node's engine, rather than on a cloned engine with
// the same ID.
func (e *EngineCheck) belongsToThisEngine(comparison *Comparison, v *record.Volume) bool {
	onThisEngine := func(id api.NodeID) bool { return id == e.cfg.ID || comparison.Answers[id].Same }
	incarnation, existsHere := comparison.Here[v.Key.Name]
	existsElsewhere := comparison.holder(v.Key.Name) != ""
	switch {
	case existsHere && existsElsewhere:
		// Both engines have the volume, and its task may have moved between them. Prefer the engine where the task last ran.
		for _, k := range e.index.SlotsMounting(v.Key.Name) {
			a := e.index.Slot(k)
			hasUsedIt := a != nil && !v.Replica && !a.StartedAt.IsZero()
			if hasUsedIt && (a.Owner() == e.cfg.ID || slices.Contains(comparison.With, a.Owner())) {
				return onThisEngine(a.Owner())
			}
		}
		return onThisEngine(v.Node)
	case existsElsewhere:
		return false
	default:
		// The recorded node may be a former node of this host, or a third host that is unreachable. A matching incarnation shows that
		// the volume is this one.
		return onThisEngine(v.Node) || existsHere && incarnation == v.Incarnation && !slices.Contains(comparison.With, v.Node)
	}
}
