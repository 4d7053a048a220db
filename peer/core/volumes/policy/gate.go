package policy

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// DataState says what a task would find in one of its mounts on some node.
type DataState string

// The states in which a task may start.
const (
	DataNewest   DataState = "newest"   // the node has the data with which tasks have last run, or the copy that the task reads
	DataNew      DataState = "new"      // the table knows of no existing data
	DataAccepted DataState = "accepted" // a user has chosen the node, with whatever it has
)

// The states in which a task waits.
const (
	DataElsewhere  DataState = "elsewhere"  // another node has the data, or only copies are left
	DataOld        DataState = "old"        // the node has only what tasks have left behind
	DataAwaited    DataState = "awaited"    // no node has taken the data since a restore
	DataLost       DataState = "lost"       // the node should have the volume, and its engine does not
	DataUnknown    DataState = "unknown"    // the table that said where the volume is was lost
	DataUnfilled   DataState = "unfilled"   // a backup has yet to fill the volume
	DataInUse      DataState = "in use"     // a task on another node may still write to the volume
	DataForeign    DataState = "foreign"    // a container of an earlier cluster writes to the volume
	DataNoReplica  DataState = "no replica" // the task reads a copy, and the node has none
	DataIncomplete DataState = "incomplete" // that copy has no snapshot yet
)

// EngineFindings holds what a node has learned about named volumes by querying its engine. With the zero value, [Gate] relies on the table
// alone.
type EngineFindings struct {
	Lost       []string          // volumes that should be on the engine but are missing
	Unknown    []string          // missing volumes that a lost table may have recorded on another node
	Empty      []string          // volumes that await a restore from a backup and are still empty
	Incomplete []string          // volumes whose local copy has no snapshot
	Writers    map[string]string // by volume, a running container of an earlier cluster

	AnonymousLost bool // the node with the anonymous volumes counts as lost, as in a forecast
}

// A Verdict is what [Gate] says about one mount.
type Verdict struct {
	Source string // the name of the volume, or the path of the directory
	State  DataState
	Why    *reason.Reason // why the task waits; nil if it may start
}

// Verdicts has one verdict for each mount that binds a task to its data.
type Verdicts []Verdict

// FirstBlocking returns the first verdict that makes the task wait, or nil if it may start.
func (all Verdicts) FirstBlocking() *Verdict {
	return all.first(func(v Verdict) bool { return v.Why != nil })
}

// In returns the first verdict with one of these states, or nil.
func (all Verdicts) In(states ...DataState) *Verdict {
	return all.first(func(v Verdict) bool { return slices.Contains(states, v.State) })
}

func (all Verdicts) first(ok func(Verdict) bool) *Verdict {
	if i := slices.IndexFunc(all, ok); i >= 0 {
		return &all[i]
	}
	return nil
}

// Gate checks whether the slot's task can safely start on the node. It returns a verdict for each mount that holds persistent data: whether
// the node has the newest data, and whether a restore or another writer is in the way. A node calls it before bidding, before accepting an
// award, and before each start. The job need not be in the table.
//
// Scratch volumes get no verdict. Anonymous volumes get one while they must follow their task, or while a restored cluster waits for them.
func Gate(w *world.World, j *record.Job, k record.SlotKey, node api.NodeID, seen EngineFindings) (all Verdicts) {
	if j == nil || w.Bug == planted.SkipsGate { // only the simulator plants bugs
		return nil
	}

	g := gate{
		facts: w, index: w.Index, slotRecord: w.Slots, volumeRecords: w.Volumes, recovery: Recovery(w),
		job: j, slot: k, node: node, seen: seen,
	}

	// Outdated data matters only if the slot is tied to no node. Otherwise this node was either chosen for the slot, or is rejected anyway.
	if w.DataHolders(j, k) == nil && w.Bug != planted.StartsOnOldData {
		g.old = g.recovery.OldDataOf(j, k)
	}

	addVerdicts := func(sources []string, verdictOf func(string) (DataState, *reason.Reason)) {
		for _, source := range sources {
			state, why := verdictOf(source)
			all = append(all, Verdict{source, state, why})
		}
	}

	addVerdicts(j.Spec.CopiesRead(k.Slot), g.replicaVerdict)
	addVerdicts(g.volumes(), g.volumeVerdict)
	addVerdicts(append(j.Spec.Data(), w.Pin(j, k).AnonymousOf(&j.Spec)...), g.directoryVerdict)

	// On another node the task would start without anonymous volumes that can still be sent there.
	if set := Anonymous(w).Following(j, k); set != nil && set.Node != node && !seen.AnonymousLost {
		all = append(all, Verdict{set.Volumes[0].Name, DataElsewhere, w.DescribeAnonymous(set)})
	}
	return all
}

// A gate has the arguments of one call of [Gate].
type gate struct {
	facts         gateFacts
	index         *index.Index
	slotRecord    func(record.SlotKey) *record.Assignment
	volumeRecords func(string) []*record.Volume
	recovery      RecoveryRules

	job  *record.Job
	slot record.SlotKey
	node api.NodeID
	seen EngineFindings
	old  []OldData // outdated data on which the task must not start
}

// gateFacts is the part of [world.World] that a gate uses.
type gateFacts interface {
	DescribeVolume(v *record.Volume) *reason.Reason
	FencingPin(j *record.Job, k record.SlotKey) *record.Pin
	LacksPrimary(name string) bool
	NameOf(id api.NodeID) string
	Node(id api.NodeID) *world.Node
	NodesWith(v *record.Volume) (out []api.NodeID)
	Pin(j *record.Job, k record.SlotKey) *record.Pin
	PrimaryFor(j *record.Job, k record.SlotKey, name string) *record.Volume
	WasPlaced(j *record.Job) bool
	WhyLacksReplica(name string, id api.NodeID) *reason.Reason
	WhyOldPrimaryWrites(volume string, k record.SlotKey) *reason.Reason
}

// volumes lists the named volumes to check: volumes that tie the slot to a node, and network volumes that must have only one writer.
func (g gate) volumes() []string {
	names := g.job.Spec.BindingVolumes(g.slot.Slot)
	for _, name := range record.FencedVolumes(&g.job.Spec, g.slot.Slot) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// replicaVerdict checks that the node has a complete copy of the named volume, for a task that reads the copy.
func (g gate) replicaVerdict(name string) (DataState, *reason.Reason) {
	if slices.Contains(g.seen.Incomplete, name) {
		return DataIncomplete, reason.New(reason.ReplicaIncomplete, name)
	}
	if why := g.facts.WhyLacksReplica(name, g.node); why != nil {
		return DataNoReplica, why
	}
	return DataNewest, nil
}

// volumeVerdict returns the state of the named volume on the node, and a reason if the task must not start with it.
func (g gate) volumeVerdict(name string) (DataState, *reason.Reason) {
	fence := g.facts.FencingPin(g.job, g.slot)
	switch {
	case g.seen.Writers[name] != "":
		return DataForeign, reason.New(reason.FoundInUse, g.seen.Writers[name], name, g.facts.NameOf(g.node))
	case slices.Contains(g.seen.Unknown, name):
		return DataUnknown, reason.New(reason.VolumeUnknown, name, name, g.facts.NameOf(g.node))
	case slices.Contains(g.seen.Lost, name):
		return DataLost, g.recovery.whyLostOn(g.job, g.slot, name, g.node)
	case fence != nil && fence.Node != g.node:
		return DataInUse, reason.New(reason.MayWrite, g.facts.NameOf(fence.Node))
	case !slices.Contains(g.job.Spec.BindingVolumes(g.slot.Slot), name): // a network volume, which any node can mount
		return DataNewest, nil
	case g.facts.LacksPrimary(name):
		return DataElsewhere, reason.New(reason.OnlyReplicas, name)
	}

	// Two primaries would diverge, so the lease of the old one has to end first.
	if why := g.facts.WhyOldPrimaryWrites(name, g.slot); why != nil {
		return DataInUse, why
	}
	if primary := g.facts.PrimaryFor(g.job, g.slot, name); primary != nil {
		return g.primaryVerdict(primary)
	}

	// Without a primary, the task would silently use whatever this node has left of the volume.
	if why := g.whyOutdated(func(o OldData) bool { return o.volume == name }); why != nil {
		return DataOld, why
	}
	if slices.ContainsFunc(g.volumeRecords(name), func(v *record.Volume) bool { return v.Shared }) {
		return DataNewest, nil
	}
	return DataNew, nil
}

// primaryVerdict checks that a volume's primary is on the node and ready for use. It returns a reason if the task must wait.
func (g gate) primaryVerdict(primary *record.Volume) (DataState, *reason.Reason) {
	name := primary.Key.Name
	halfFilled := g.whyHalfFilled(g.job, g.slot, primary)
	switch {
	case primary.Awaited():
		return DataAwaited, g.recovery.WhyAwaits(g.job, g.slot)
	case !slices.Contains(g.facts.NodesWith(primary), g.node):
		return DataElsewhere, g.facts.DescribeVolume(primary)
	case halfFilled != nil:
		return DataUnfilled, halfFilled
	case slices.Contains(g.seen.Empty, name):
		return DataUnfilled, reason.New(reason.StillEmpty, name, g.slot.Job, g.slot, g.facts.NameOf(g.node))
	case primary.MayBeEmpty:
		return DataAccepted, nil
	}
	return DataNewest, nil
}

// directoryVerdict returns the state of a host directory that the task writes to, and a reason if the task must not start with it.
func (g gate) directoryVerdict(path string) (DataState, *reason.Reason) {
	old := g.whyOutdated(func(o OldData) bool { return slices.Contains(o.paths, path) })
	if why := cmp.Or(g.whyDirectoryLeft(path, g.node), old); why != nil {
		return DataOld, why
	}

	pin := g.facts.Pin(g.job, g.slot)
	switch {
	case !slices.Contains(pin.PinnedPaths(&g.job.Spec), path):
		return DataNew, nil
	case pin.Awaited():
		return DataAwaited, g.recovery.WhyAwaits(g.job, g.slot)
	case pin.Node != g.node:
		return DataElsewhere, pin.Describe(&g.job.Spec)
	}
	return DataNewest, nil
}

// whyOutdated returns a reason if the node has outdated data that matches the isMounted predicate, or nil.
func (g gate) whyOutdated(isMounted func(OldData) bool) *reason.Reason {
	for _, o := range g.old {
		if o.node == g.node && isMounted(o) {
			return reason.New(reason.OnlyOldData, o, g.slot, o.nodeName)
		}
	}
	return nil
}

// GateAtHolder runs [Gate] for the node that, according to the table, has all of the slot's data. It returns nil if there is no such node.
func GateAtHolder(w *world.World, j *record.Job, k record.SlotKey) Verdicts {
	h := w.DataHolders(j, k)
	if h == nil || len(h.Nodes) == 0 {
		return nil
	}
	return Gate(w, j, k, h.Nodes[0], EngineFindings{})
}

// whyDirectoryLeft returns a reason if the host path belongs to a volume whose data has moved from the given node to another one. The
// directory is then empty or out of date. Otherwise it returns nil.
func (g gate) whyDirectoryLeft(path string, node api.NodeID) *reason.Reason {
	for _, name := range slices.Sorted(maps.Keys(g.index.Volumes)) {
		own := g.index.Volume(record.VolumeKey{Name: name, Engine: g.facts.Node(node).Engine()})
		if !own.Exists() || !own.Replica && !own.WasLeft() {
			continue
		}
		if dir := (api.Volume{Type: "volume", Options: own.Options}).Directory(); dir != "" && strings.HasPrefix(path+"/", dir+"/") {
			return reason.New(reason.DirectoryLeft, dir, name)
		}
	}
	return nil
}
