package policy

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// ReplicaRules say how many replicas a volume is to have, which volumes are replicated together, and when a replica may be read.
type ReplicaRules struct {
	facts         replicaFacts
	index         *index.Index
	self          api.NodeID
	now           time.Time
	slotRecord    func(record.SlotKey) *record.Assignment
	volumeRecords func(string) []*record.Volume
	bug           planted.Bug
}

// replicaFacts is what [ReplicaRules] ask of a [world.World].
type replicaFacts interface {
	GroupOf(first record.SlotKey) (group record.VolumeGroup)
	IsActiveOn(k record.SlotKey, engine string) bool
	IsReachable(v *record.Volume) bool
	LacksPrimary(name string) bool
	LacksReplicas(j *record.Job, k record.SlotKey, id api.NodeID) *reason.Reason
	NameOf(id api.NodeID) string
	NodesWith(v *record.Volume) (out []api.NodeID)
	PrimaryOf(name string) *record.Volume
	ReplicaEngines(name string) (engines []string)
	ReplicaNodes(name string) (out []*world.Node)
}

// Replicas returns the ReplicaRules for the cluster that w shows.
func Replicas(w *world.World) ReplicaRules {
	return ReplicaRules{
		facts: w, index: w.Index, self: w.Self, now: w.Now, slotRecord: w.Slots, volumeRecords: w.Volumes, bug: w.Bug,
	}
}

// slowUpdate is how long an update of a replica may take, as after a large import, before its readers take it for stuck.
const slowUpdate = time.Hour

// replicatesWell reports whether the primary is known to replicate without errors. Errors are reported in the records of its running
// tasks, so it returns false if no task is running.
func (r ReplicaRules) replicatesWell(primary *record.Volume, d record.ReplicaDemand) bool {
	if len(d.Asks) == 0 && !primary.Demand.OutlastsJobs() { // an earlier release has stopped replicating, and says nothing
		return false
	}
	active := slices.DeleteFunc(r.index.SlotsMounting(primary.Key.Name), func(k record.SlotKey) bool {
		return !r.facts.IsActiveOn(k, primary.Key.Engine)
	})
	return len(active) > 0 && !slices.ContainsFunc(active, func(k record.SlotKey) bool { return r.slotRecord(k).ReplicationError != "" })
}

// WhyTooOld returns a reason if this node's replica, last updated at snapshot, is too stale for tasks to read. Otherwise it returns
// nil. Any age is accepted while the primary is unreachable or has lost the volume, since no newer data is available.
func (r ReplicaRules) WhyTooOld(name string, snapshot time.Time) *reason.Reason {
	if !r.CanUpdate(name) {
		return nil
	}

	d, _ := r.DemandOf(name)
	late := r.now.Sub(snapshot) - d.Patience()
	if late <= 0 {
		return nil
	}

	// A large update may still be in progress.
	if late <= slowUpdate && r.replicatesWell(r.facts.PrimaryOf(name), d) {
		return nil
	}

	return reason.New(reason.CopyStale, name, r.facts.NameOf(r.self), snapshot.UTC().Format(time.RFC3339))
}

// CanUpdate reports whether the named volume has a primary that is in reach, and has not lost its data.
func (r ReplicaRules) CanUpdate(name string) bool {
	primary := r.facts.PrimaryOf(name)
	return primary != nil && !primary.Lost && !r.facts.LacksPrimary(name) && r.facts.IsReachable(primary)
}

// ReplicationError returns what is wrong with the replication of the named volume, or "". The node of the primary notes
// that in the records of the slots that mount the volume. It cannot correct the note of an attempt that has ended.
func (r ReplicaRules) ReplicationError(name string) string {
	x, primary := r.index, r.facts.PrimaryOf(name)
	if r.Wanted(name) == 0 {
		return ""
	}

	for _, job := range x.JobsMounting(name) {
		for k, a := range x.Slots[job] {
			hasError := a.ReplicationError != "" && !a.State.Final()
			if !hasError || primary == nil {
				continue
			}

			onPrimary := slices.Contains(r.facts.NodesWith(primary), a.Owner())
			if onPrimary && slices.Contains(x.Jobs[job].Spec.BindingVolumes(k.Slot), name) {
				return a.ReplicationError
			}
		}
	}
	return ""
}

// CheckReplicas returns nil if this node has the replicas that slot k reads, and an [action.ElsewhereError] otherwise.
func (r ReplicaRules) CheckReplicas(k record.SlotKey) error {
	if why := r.facts.LacksReplicas(r.index.Jobs[k.Job], k, r.self); why != nil {
		return action.ElsewhereError{Why: why}
	}
	return nil
}

// WhyNoReplica says that slot k of j reads a replica of a volume, why no live node has one, and what helps. It returns nil
// if the slot does not have to wait for a replica.
func (r ReplicaRules) WhyNoReplica(j *record.Job, k record.SlotKey) *reason.Reason {
	if r.volumeRecords == nil || r.index == nil {
		return nil
	}

	for _, name := range j.Spec.CopiesRead(k.Slot) {
		nodes, jobs := r.facts.ReplicaNodes(name), r.index.JobsMounting(name)
		replicating := slices.IndexFunc(jobs, func(job string) bool { return r.index.Jobs[job].Spec.Copies > 0 })
		up := slices.ContainsFunc(nodes, (*world.Node).Up)
		switch {
		case up:
		case len(nodes) > 0:
			return reason.New(reason.ReplicasAway, name, r.facts.NameOf(nodes[0].ID), nodes[0].AbsentSince.UTC().Format(time.RFC3339))
		case replicating >= 0:
			return reason.New(reason.ReplicaSoon, name, jobs[replicating], r.ReplicationError(name))
		case len(jobs) > 0:
			return reason.New(reason.NoReplicas, name, jobs[0])
		case len(r.volumeRecords(name)) > 0:
			return reason.New(reason.ReplicasUnwanted, name)
		default:
			return reason.New(reason.NoSuchVolume, name)
		}
	}
	return nil
}

// QuorumSize returns how many of a volume's voters have to grant a lease: half of them for the primary, and more than half
// for a failover. It is never more than left, the number of voters that are still members.
func QuorumSize(voters, left int, failover bool) int {
	if failover {
		return min(voters/2+1, left)
	}
	return min((voters+1)/2, left)
}

// IsUsed reports whether the tasks that mount a volume use its record v, as opposed to a replica or old data.
func (r ReplicaRules) IsUsed(v *record.Volume) bool {
	return v == r.facts.PrimaryOf(v.Key.Name) || v.Shared || !v.IsReplica() && r.index.OnEachNode(v.Key.Name)
}

// HasLateWrites reports whether v is a former primary that may have writes which the present one lacks. For a replica, snapshot is the
// time that its node reports, or nil if that node does not answer.
func (r ReplicaRules) HasLateWrites(v *record.Volume, snapshot *time.Time) bool {
	switch v.Role() {
	case record.RoleDiverged:
		return snapshot == nil || v.MayHaveLateWrites(snapshot)
	case record.RoleLeft: // it could not become a replica, so no update has set its writes aside
		primary := r.facts.PrimaryOf(v.Key.Name)
		return primary != nil && primary.Failover != nil && primary.Failover.Engine == v.Key.Engine
	}
	return v.MayHaveLateWrites(snapshot)
}

// AsideName returns the name of the volume in which a node keeps the diverged data that it had in a volume at that time.
func AsideName(volume, node string, at time.Time) string {
	const most = 50 // bytes of each of the two names, so that there is room for both
	return volume[:min(len(volume), most)] + "." + node[:min(len(node), most)] + "-" + at.UTC().Format("20060102-150405")
}
