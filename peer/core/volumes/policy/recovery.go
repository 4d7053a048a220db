package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// If the primary of a volume is away and there is no failover, or if it has lost its data, a user decides with `orch move`.
// The task then goes on with a complete replica, wherever that is, unless the user says explicitly that it is to start
// without data. This file finds what is left of the data of a slot, and advises the user.

// RecoveryRules say what is left of lost or unreachable data, and advise the user how to go on.
type RecoveryRules struct {
	facts         recoveryFacts
	index         *index.Index
	self          api.NodeID
	now           time.Time
	nodes         map[api.NodeID]*world.Node
	pinRecord     func(record.PinKey) *record.Pin
	volumeRecords func(string) []*record.Volume
}

// recoveryFacts is what [RecoveryRules] ask of a [world.World].
type recoveryFacts interface {
	GroupOf(first record.SlotKey) (group record.VolumeGroup)
	IsReachable(v *record.Volume) bool
	MeetsConstraints(n *world.Node, j *record.Job) bool
	NameOf(id api.NodeID) string
	Node(id api.NodeID) *world.Node
	NodeOfVolume(v *record.Volume) api.NodeID
	NodesWith(v *record.Volume) (out []api.NodeID)
	Pin(j *record.Job, k record.SlotKey) *record.Pin
	PrimaryFor(j *record.Job, k record.SlotKey, name string) *record.Volume
	PrimaryOf(name string) *record.Volume
	ReplicasOf(k record.SlotKey) *world.Replicas
	WhyCannotRead(n *world.Node, slots ...record.SlotKey) *reason.Reason
	WhyPortTaken(n *world.Node, j *record.Job) *reason.Reason
}

// Recovery returns the RecoveryRules for the cluster that w shows.
func Recovery(w *world.World) RecoveryRules {
	return RecoveryRules{
		facts: w, index: w.Index, self: w.Self, now: w.Now, nodes: w.Nodes, pinRecord: w.Pins, volumeRecords: w.Volumes,
	}
}

// whyLostOn says that the engine of a node lacks the named volume of slot k of j, as the reason of that node's refusal.
func (r RecoveryRules) whyLostOn(j *record.Job, k record.SlotKey, name string, node api.NodeID) *reason.Reason {
	on := r.facts.NameOf(node)
	advice := cmp.Or(r.AdviseReplica(k), r.AdviseOldData(j, k, node))
	if advice == nil && r.CanRemake(name) {
		advice = r.AdviseBackup(name, on)
	}
	if advice == nil {
		return reason.New(reason.VolumeLost, name, k, on)
	}
	return reason.New(reason.VolumeLostWithAdvice, name, advice, reason.New(reason.StartsEmpty, k, on))
}

// WhyVolumeLost says that the named node has lost a volume of slot k, and what a user can do about it. Advice that keeps
// data comes first.
func (r RecoveryRules) WhyVolumeLost(k record.SlotKey, node, volume string) *reason.Reason {
	advice := cmp.Or(r.AdviseReplica(k), r.AdviseOldData(r.index.Jobs[k.Job], k, ""))
	if advice == nil {
		return reason.New(reason.OfTask, node, reason.New(reason.VolumeLost, volume, k, node))
	}
	lost := reason.New(reason.PrimaryLost, node, volume)
	others := slices.DeleteFunc(r.facts.GroupOf(k).Volumes, func(name string) bool { return name == volume })
	if len(others) > 0 && r.facts.ReplicasOf(k) != nil {
		lost = reason.New(reason.OneAndOther, lost, reason.New(reason.OthersInDoubt, strings.Join(others, ", ")))
	}
	return reason.New(reason.OneAndOther, lost, reason.New(reason.OneAndOther, advice, reason.New(reason.StartsEmpty, k, node)))
}

// AdviseReplica says how a user can start slot k with the best replica of its data that the table shows. It returns nil if
// there are no replicas.
func (r RecoveryRules) AdviseReplica(k record.SlotKey) *reason.Reason {
	best := r.bestReplica(k)
	if best == nil {
		return nil
	}

	on, name := r.facts.NameOf(r.facts.NodeOfVolume(best)), best.Key.Name
	switch {
	case !r.facts.IsReachable(best):
		return reason.New(reason.ReplicaAway, on, name)
	case best.Damaged:
		return reason.New(reason.ReplicaDamaged, on, name, k)
	case r.whyRefusesWith(best, k) != nil:
		return reason.New(reason.ReplicaUnfit, on, name, r.whyRefusesWith(best, k))
	case best.SnapshotTime.IsZero() || r.facts.ReplicasOf(k).Primary != "": // nobody records its age while the primary is up
		return reason.New(reason.UseReplica, on, name, k)
	}
	return reason.New(reason.UseReplicaOfTime, on, name, best.SnapshotTime.UTC().Format(time.RFC3339), k)
}

// bestReplica returns the replica of the data of slot k that a user should try first, or nil if there is none. An undamaged
// replica on a live node that would run the task is best, and among equals the newest.
func (r RecoveryRules) bestReplica(k record.SlotKey) (best *record.Volume) {
	replicas := r.facts.ReplicasOf(k)
	if replicas == nil {
		return nil
	}

	rank := func(v *record.Volume) int {
		n := r.facts.Node(r.facts.NodeOfVolume(v))
		switch {
		case n.Left:
			return 0
		case v.Damaged:
			return 1
		case !n.Up():
			return 2
		case r.whyRefusesWith(v, k) != nil:
			return 3
		}
		return 4
	}

	for _, name := range replicas.Volumes {
		for _, v := range r.volumeRecords(name) {
			if v.Replica && (best == nil || cmp.Or(rank(v)-rank(best), v.SnapshotTime.Compare(best.SnapshotTime)) > 0) {
				best = v
			}
		}
	}
	return best
}

// AdviseEmpty says how a user can start slot k of j with empty volumes, on a node that has none of its data. It returns nil
// if there is no such node, since nobody is advised to delete a replica.
func (r RecoveryRules) AdviseEmpty(j *record.Job, k record.SlotKey) *reason.Reason {
	if free := r.NodeWithoutData(j, k, r.OldDataOf(j, k)); free != "" {
		return reason.New(reason.StartsEmpty, k, r.facts.NameOf(free))
	}
	return nil
}

// NodeWithoutData returns a node that could run slot k of j and has neither a replica of its data nor any of old, or "". Of
// several it returns the first by name.
func (r RecoveryRules) NodeWithoutData(j *record.Job, k record.SlotKey, old []OldData) (first api.NodeID) {
	replicas := r.facts.ReplicasOf(k)
	for id, n := range r.nodes {
		if !n.InService() || !n.CanRun(j) || !r.facts.MeetsConstraints(n, j) {
			continue
		}
		hasOldData := slices.ContainsFunc(old, func(o OldData) bool { return o.node == id })
		hasReplica := replicas != nil && slices.Contains(replicas.Nodes, id)
		if hasOldData || hasReplica {
			continue
		}
		if first == "" || r.facts.NameOf(id) < r.facts.NameOf(first) {
			first = id
		}
	}
	return first
}

// OldData is data of a slot that its tasks no longer use: a replica, or what stayed on a node when a user moved the task. A task must
// not start on such data by accident, so the node refuses the slot unless the user chose that node.
type OldData struct {
	node     api.NodeID
	nodeName string        // the name of the node
	volume   string        // the name of the volume; "" if the data is in directories
	paths    []string      // the directories, if the data is in no volume
	until    time.Time     // when tasks last used the data, or the snapshot time of a replica
	replica  bool          // the data is a replica
	age      time.Duration // how long ago until was
}

// String describes the data for users: "n1 has an old copy of the task's volume data, last used 112 days ago (2026-09-01)".
func (o OldData) String() string {
	if o.replica {
		return fmt.Sprintf("%s has a copy of volume %s from %s", o.nodeName, o.volume, o.until.UTC().Format(time.RFC3339))
	}

	what := "volume " + o.volume
	if o.volume == "" {
		what = "data (" + strings.Join(o.paths, ", ") + ")"
	}

	ago := strings.TrimSuffix(o.age.Round(time.Minute).String(), "0s")
	if days := int(o.age.Hours() / 24); days > 1 {
		ago = fmt.Sprint(days, " days")
	}
	if o.age < time.Minute {
		ago = "less than a minute"
	}
	return fmt.Sprintf("%s has an old copy of the task's %s, last used %s ago (%s)",
		o.nodeName, what, ago, o.until.UTC().Format(time.DateOnly))
}

// OldDataOf lists the data of slot k of j that its tasks do not use, on all nodes, the newest first.
func (r RecoveryRules) OldDataOf(j *record.Job, k record.SlotKey) (out []OldData) {
	if r.pinRecord == nil || r.volumeRecords == nil || j == nil || j.Lifecycle().Global {
		return nil
	}

	add := func(node api.NodeID, volume string, paths []string, until time.Time, replica bool) {
		out = append(out, OldData{node, r.facts.NameOf(node), volume, paths, until, replica, r.now.Sub(until)})
	}
	if pin := r.pinRecord(k.Pin()); pin != nil {
		for _, left := range pin.Left {
			paths := slices.DeleteFunc(j.Spec.Data(), func(path string) bool { return !slices.Contains(left.Sources, path) })
			if len(paths) > 0 {
				add(left.Node, "", paths, left.Until, false)
			}
		}
	}

	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		primary := r.facts.PrimaryFor(j, k, name)
		for _, v := range r.volumeRecords(name) {
			empty := v.Unused
			if v.Replica {
				empty = v.SnapshotTime.IsZero()
			}
			if v == primary || v.Shared || empty {
				continue
			}
			until := currentUntil(v, primary)
			for _, id := range r.facts.NodesWith(v) {
				add(id, name, nil, until, v.Replica)
			}
		}
	}

	slices.SortStableFunc(out, func(a, b OldData) int { return b.until.Compare(a.until) })
	return out
}

// currentUntil returns until when v had the latest data of its volume, whose primary may be nil.
func currentUntil(v, primary *record.Volume) time.Time {
	if v.Replica {
		return v.SnapshotTime
	}
	if !v.LeftAt.IsZero() {
		return v.LeftAt
	}
	// Version 0.2.0 does not record LeftAt. Assume that the tasks left when the primary was created.
	created := v.Stamp.Major
	if primary != nil {
		created = max(created, primary.Stamp.Major)
	}
	return time.UnixMilli(int64(created))
}

// LiveOldData returns the first of old that is on a live node, and a hint how a user can start slot k of j with or without
// it. The hint is nil if no live node has any.
func (r RecoveryRules) LiveOldData(j *record.Job, k record.SlotKey, old []OldData) (o OldData, hint *reason.Reason) {
	i := slices.IndexFunc(old, func(o OldData) bool { return r.facts.Node(o.node).Up() })
	if i < 0 {
		return o, nil
	}
	o = old[i]
	instead := reason.New(reason.DeletePaths, strings.Join(o.paths, ", "), o.nodeName)
	if free := r.NodeWithoutData(j, k, old); free != "" {
		instead = reason.New(reason.StartsFree, k, r.facts.NameOf(free))
	} else if o.volume != "" {
		instead = reason.New(reason.DeleteVolume, o.volume, o.nodeName)
	}
	return o, reason.New(reason.StartsOld, k, o.nodeName, instead)
}

// AdviseOldData says how a user can start slot k of j with the newest old data on a live node other than except. It returns
// nil if there is none.
func (r RecoveryRules) AdviseOldData(j *record.Job, k record.SlotKey, except api.NodeID) *reason.Reason {
	for _, o := range r.OldDataOf(j, k) {
		if o.node != except && r.facts.Node(o.node).Up() {
			return reason.New(reason.OnlyOldData, o, k, o.nodeName)
		}
	}
	return nil
}

// whyRefusesWith says why the node of the replica v would refuse slot k after a user's move, or returns nil. Constraints do not
// count, since a job that has run stays with its data.
func (r RecoveryRules) whyRefusesWith(v *record.Volume, k record.SlotKey) *reason.Reason {
	j, n := r.index.Jobs[k.Job], r.facts.Node(r.facts.NodeOfVolume(v))
	if j == nil || !n.Up() {
		return nil
	}
	if why := cmp.Or(r.facts.WhyCannotRead(n, k), r.facts.WhyPortTaken(n, j)); why != nil {
		return why
	}
	primary := r.facts.PrimaryOf(v.Key.Name)
	if primary != nil && !r.facts.IsReachable(primary) && r.facts.MeetsConstraints(n, j) {
		return reason.FromText(v.Refusal)
	}
	return nil
}
