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

// If a volume's primary has lost its data, or is unreachable and cannot fail over, a user recovers with `orch move`. The task then
// continues with a complete copy on any node, unless the user explicitly asks to start without data. This file finds what remains of a
// slot's data, and advises the user.

// RecoveryRules find what remains of lost or unreachable data, and advise the user how to recover.
type RecoveryRules struct {
	facts         recoveryFacts
	index         *index.Index
	self          api.NodeID
	now           time.Time
	nodes         map[api.NodeID]*world.Node
	pinRecord     func(record.PinKey) *record.Pin
	volumeRecords func(string) []*record.Volume
}

// recoveryFacts is the part of [world.World] that [RecoveryRules] use.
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

// Recovery returns the RecoveryRules for the given view of the cluster.
func Recovery(w *world.World) RecoveryRules {
	return RecoveryRules{
		facts: w, index: w.Index, self: w.Self, now: w.Now, nodes: w.Nodes, pinRecord: w.Pins, volumeRecords: w.Volumes,
	}
}

// whyLostOn explains that a node refuses the slot because the named volume is missing from its engine. The message suggests a way to
// recover if there is one: a copy, older data, or a backup.
func (r RecoveryRules) whyLostOn(j *record.Job, k record.SlotKey, name string, node api.NodeID) *reason.Reason {
	nodeName := r.facts.NameOf(node)
	advice := cmp.Or(r.AdviseReplica(k), r.AdviseOldData(j, k, node))
	if advice == nil && r.CanRecreate(name) {
		advice = r.AdviseBackup(name, nodeName)
	}
	if advice == nil {
		return reason.New(reason.VolumeLost, name, k, nodeName)
	}
	return reason.New(reason.VolumeLostWithAdvice, name, advice, reason.New(reason.HintStartEmpty, k, nodeName))
}

// WhyVolumeLost explains that the named node has lost one of the slot's volumes, and what a user can do about it. Options that preserve
// data is listed first.
func (r RecoveryRules) WhyVolumeLost(k record.SlotKey, node, volume string) *reason.Reason {
	advice := cmp.Or(r.AdviseReplica(k), r.AdviseOldData(r.index.Jobs[k.Job], k, ""))
	if advice == nil {
		return reason.New(reason.OfTask, node, reason.New(reason.VolumeLost, volume, k, node))
	}
	lost := reason.New(reason.PrimaryLost, node, volume)
	others := slices.DeleteFunc(r.facts.GroupOf(k).Volumes, func(name string) bool { return name == volume })
	if len(others) > 0 && r.facts.ReplicasOf(k) != nil {
		lost = reason.New(reason.JoinedBySemicolon, lost, reason.New(reason.OtherVolumesPaused, strings.Join(others, ", ")))
	}
	return reason.New(reason.JoinedBySemicolon, lost, reason.New(reason.JoinedBySemicolon, advice, reason.New(reason.HintStartEmpty, k, node)))
}

// AdviseReplica tells a user how to start the slot from the best known copy of its data, or why that copy cannot be used. It returns nil if
// there are no copies.
func (r RecoveryRules) AdviseReplica(k record.SlotKey) *reason.Reason {
	best := r.bestReplica(k)
	if best == nil {
		return nil
	}

	nodeName, name := r.facts.NameOf(r.facts.NodeOfVolume(best)), best.Key.Name
	switch {
	case !r.facts.IsReachable(best):
		return reason.New(reason.ReplicaUnreachable, nodeName, name)
	case best.Damaged:
		return reason.New(reason.ReplicaDamaged, nodeName, name, k)
	case r.whyRefusesWith(best, k) != nil:
		return reason.New(reason.ReplicaUnfit, nodeName, name, r.whyRefusesWith(best, k))
	case best.SnapshotTime.IsZero() || r.facts.ReplicasOf(k).Primary != "": // nobody records its age while the primary is up
		return reason.New(reason.UseReplica, nodeName, name, k)
	}
	return reason.New(reason.UseReplicaOfTime, nodeName, name, best.SnapshotTime.UTC().Format(time.RFC3339), k)
}

// bestReplica returns the copy of the slot's data that a user should try first, or nil if there is none. It prefers an undamaged copy on a
// live node that would run the task. Ties go to the newest snapshot.
func (r RecoveryRules) bestReplica(k record.SlotKey) (best *record.Volume) {
	replicas := r.facts.ReplicasOf(k)
	if replicas == nil {
		return nil
	}

	// A higher rank is better.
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

// AdviseEmpty tells a user how to start the slot with empty volumes on a node that has none of its data. It returns nil if there is no such
// node, because users are never advised to delete a copy.
func (r RecoveryRules) AdviseEmpty(j *record.Job, k record.SlotKey) *reason.Reason {
	if free := r.NodeWithoutData(j, k, r.OldDataOf(j, k)); free != "" {
		return reason.New(reason.HintStartEmpty, k, r.facts.NameOf(free))
	}
	return nil
}

// NodeWithoutData returns a node that could run the slot and has neither a copy of its volumes nor any of the given old data. If several
// nodes qualify, it returns the first by name. If none does, it returns "".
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

// OldData is data of a slot that its tasks no longer use: a copy, or what stayed on a node when a user moved the task. A task must
// not start on such data by accident, so the node refuses the slot unless the user chose that node.
type OldData struct {
	node     api.NodeID
	nodeName string        // the name of the node
	volume   string        // the name of the volume; "" if the data is in directories
	paths    []string      // the directories, if the data is in no volume
	until    time.Time     // when tasks last used the data, or the snapshot time of a copy
	replica  bool          // the data is a copy
	age      time.Duration // the time that has passed since then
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

// OldDataOf lists the slot's data on all nodes that its tasks do not use, newest first. That includes copies, and the directories and
// volumes that earlier moves left behind.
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

// currentUntil returns the last time at which a copy or former primary had its volume's latest data. The current primary may be nil.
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

// LiveOldData returns the first entry of the old data that is on a live node, and a hint on how to start the slot with or without that
// data. The hint is nil if no live node has old data.
func (r RecoveryRules) LiveOldData(j *record.Job, k record.SlotKey, old []OldData) (o OldData, hint *reason.Reason) {
	i := slices.IndexFunc(old, func(o OldData) bool { return r.facts.Node(o.node).Up() })
	if i < 0 {
		return o, nil
	}
	o = old[i]
	alternative := reason.New(reason.DeletePaths, strings.Join(o.paths, ", "), o.nodeName)
	if free := r.NodeWithoutData(j, k, old); free != "" {
		alternative = reason.New(reason.HintSkipOldData, k, r.facts.NameOf(free))
	} else if o.volume != "" {
		alternative = reason.New(reason.DeleteVolume, o.volume, o.nodeName)
	}
	return o, reason.New(reason.HintUseOldData, k, o.nodeName, alternative)
}

// AdviseOldData tells a user how to start the slot from the newest old data on a live node, ignoring the excluded node. It returns nil if
// there is no such data.
func (r RecoveryRules) AdviseOldData(j *record.Job, k record.SlotKey, excluded api.NodeID) *reason.Reason {
	for _, o := range r.OldDataOf(j, k) {
		if o.node != excluded && r.facts.Node(o.node).Up() {
			return reason.New(reason.OnlyOldData, o, k, o.nodeName)
		}
	}
	return nil
}

// whyRefusesWith returns a reason if the node that stores the given copy would refuse the slot after a user moved it there, or nil.
// Constraints are ignored, because a job that has already run stays with its data.
func (r RecoveryRules) whyRefusesWith(v *record.Volume, k record.SlotKey) *reason.Reason {
	j, n := r.index.Jobs[k.Job], r.facts.Node(r.facts.NodeOfVolume(v))
	if j == nil || !n.Up() {
		return nil
	}
	if why := cmp.Or(r.facts.WhyCannotRead(n, k), r.facts.WhyPortTaken(n, j)); why != nil {
		return why
	}

	// While the primary is unreachable, the copy's node records why it declines to fail over.
	primary := r.facts.PrimaryOf(v.Key.Name)
	if primary != nil && !r.facts.IsReachable(primary) && r.facts.MeetsConstraints(n, j) {
		return reason.FromText(v.Refusal)
	}
	return nil
}
