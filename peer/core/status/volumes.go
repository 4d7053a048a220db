package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Volumes returns the API representation of all named volumes and their copies, sorted by name with each primary first. If a name is given,
// it returns only that volume's entries, or an error if the volume does not exist.
func Volumes(w *world.World, name string) ([]api.VolumeCopy, error) {
	out := []api.VolumeCopy{}
	for _, volumeName := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
		if name != "" && volumeName != name {
			continue
		}

		jobs := append([]string{}, w.Index.JobsMounting(volumeName)...)
		for _, v := range w.Index.Volumes[volumeName] {
			out = append(out, showVolume(w, v, jobs))
		}
	}

	if name != "" && len(out) == 0 {
		return nil, world.VolumeNotFound(name)
	}
	return out, nil
}

// showVolume returns the API representation of a volume record, given the jobs that mount the volume.
func showVolume(w *world.World, v *record.Volume, jobs []string) api.VolumeCopy {
	// Several nodes can share the volume's engine. Prefer one that is up.
	nodes, primary := w.NodesWith(v), w.PrimaryOf(v.Key.Name)
	n := w.Node(nodes[0])
	if i := slices.IndexFunc(nodes, func(id api.NodeID) bool { return w.Node(id).Up() }); i >= 0 {
		n = w.Node(nodes[i])
	}

	out := api.VolumeCopy{
		Name: v.Key.Name, Node: n.ID, NodeName: w.NameOf(n.ID), Engine: v.Key.Engine, CreatedAt: time.UnixMilli(int64(v.Stamp.Major)).UTC(),
		Used: policy.Replicas(w).IsUsed(v), Shared: v.Shared, Adopted: v.Incarnation == 0, Jobs: jobs, Copy: v.IsReplica(),
		Origin: cmp.Or(record.OriginOf(w.Index.Volumes[v.Key.Name]), api.OriginUnknown), Project: w.Index.ProjectOfVolume(v.Key.Name),
	}

	// The cluster forgets the name of a removed node, but the volume record keeps it.
	if !n.Member && n.Name == "" {
		out.NodeName = cmp.Or(v.NodeName, out.NodeName)
	}

	purpose := describePurpose(w, v, n, jobs)
	out.SetAside = purpose.Is(reason.SetAside)
	out.Reason = cmp.Or(purpose.String(), describeDisuse(v, primary, out), describeAbsence(v, n))
	if v == primary && out.Reason == "" {
		out.Reason = describePrimary(w, v, out.NodeName)
	}
	out.Reason = reason.Join(out.Reason, faultOf(w, v))
	return out
}

// describePurpose describes a volume that has a special role: it is waiting for its data, preserves set-aside data, is a task's anonymous
// volume, or is scratch space. It takes the volume's node and the jobs that mount the volume, and returns nil for an ordinary volume.
func describePurpose(w *world.World, v *record.Volume, n *world.Node, jobs []string) *reason.Reason {
	switch {
	case v.Awaited():
		return reason.New(reason.NotAdoptedYet, v.Key.Name)
	case v.IsReplica() || !n.Up():
		return nil
	case v.Aside != nil && len(jobs) == 0:
		return v.DescribeSetAside(v.Aside.Filled)
	case !v.Shared && w.Index.IsScratch(v.Key.Name, jobs):
		if k, anonymous, ok := policy.Anonymous(w).SlotWith(v.Key.Name, v.Key.Engine); ok {
			return reason.New(reason.AnonymousOfTask, anonymous.Path, k)
		}
		if isAnonymous(w, v.Key.Name, jobs) {
			return nil
		}
		return reason.New(reason.OnlyScratch)
	}
	return nil
}

// isAnonymous reports whether any of the jobs mounts the named volume as an anonymous volume.
func isAnonymous(w *world.World, name string, jobs []string) bool {
	return slices.ContainsFunc(jobs, func(job string) bool {
		return slices.ContainsFunc(w.Job(job).Spec.AnonymousVolumes(), func(v api.Volume) bool { return v.Source == name })
	})
}

// describeDisuse explains why tasks do not use a volume: it was abandoned, or the primary is elsewhere. It returns "" for a copy and for a
// volume that is in use. The primary may be nil.
func describeDisuse(v, primary *record.Volume, entry api.VolumeCopy) string {
	switch {
	case v.IsReplica():
		return ""
	case v.IsGivenUp():
		return "abandoned: tasks start without this volume"
	case primary == nil || entry.Used:
		return ""
	}

	why := fmt.Sprintf("tasks use the volume on %s", cmp.Or(primary.NodeName, primary.Node.Short()))
	if primary.NodeName == entry.NodeName {
		why += fmt.Sprintf("; this entry belongs to %s, another node with the same name", entry.Node.Short())
	}
	return why
}

// describeAbsence explains that the volume is unavailable because its node is unreachable or has left the cluster. It returns "" if the
// node is up or the volume is shared.
func describeAbsence(v *record.Volume, n *world.Node) string {
	switch {
	case v.Shared || n.Up():
		return ""
	case !n.IsMember():
		return "its node has left the cluster"
	}
	return "its node has been unreachable since " + n.AbsentSince.UTC().Format(time.RFC3339)
}

// describePrimary describes the problem of a primary volume on the named node: the volume is lost, or its replication is failing. It
// returns "" if there is no problem.
func describePrimary(w *world.World, v *record.Volume, node string) string {
	var lost string
	if slots := w.Index.SlotsMounting(v.Key.Name); v.Lost && len(slots) > 0 {
		lost = policy.Recovery(w).WhyVolumeLost(slots[0], node, v.Key.Name).String()
	}
	return cmp.Or(lost, policy.Replicas(w).ReplicationError(v.Key.Name))
}

// TaskVolume returns the API representation of a task's anonymous volume on this node. The volume counts as used as long as the task's next
// attempt would mount it.
func TaskVolume(w *world.World, v runtime.TaskVolume) api.VolumeCopy {
	k := record.SlotKey{Job: v.Job, Incarnation: v.Incarnation, Slot: v.Slot}
	out := api.VolumeCopy{
		Name: v.Name, Node: w.Self, NodeName: w.NodeName, Engine: w.Engine,
		CreatedAt: v.Made.UTC(), Jobs: []string{}, Path: v.Path,
	}
	if slot, recorded, ok := policy.Anonymous(w).SlotWith(v.Name, w.Engine); ok {
		return showRecorded(out, slot, recorded)
	}

	// The table has no record of the volume, so infer its status from the job and the assignment.
	out.Reason = fmt.Sprintf("%s of %s", v.Path, k)
	j, a := w.Index.Jobs[v.Job], w.Index.Slot(k)
	switch {
	case j == nil || j.Removed || j.Incarnation() != v.Incarnation:
		out.Reason += ", whose job was removed"
		return out
	case v.Running:
		out.Used = true
	case w.AnonymousFor(&j.Spec, k) != nil:
		out.Reason += ", left behind when the task moved to another node"
	case a != nil && a.Owner() == w.Self && a.Since == v.Since:
		// The slot has stayed on this node since the volume was created.
		out.Used = true
	default:
		out.Reason += ", which started on another node without this volume"
	}
	out.Jobs = append(out.Jobs, v.Job)
	return out
}

// showRecorded completes the listing entry for an anonymous volume that the table records for the given slot.
func showRecorded(entry api.VolumeCopy, k record.SlotKey, v record.AnonymousVolume) api.VolumeCopy {
	entry.Jobs = []string{k.Job}
	entry.Reason = fmt.Sprintf("%s of %s", v.Path, k)
	entry.Used = !v.Idle
	if v.Idle {
		entry.Reason += ", which no longer mounts it"
	}
	return entry
}

// AdviseOnVolumes appends advice to the entries of a volume listing: whether a copy or a former primary can be removed, and whether a node
// should be upgraded. It also sets each entry's LateWrites field, which depends on the entry's snapshot time.
func AdviseOnVolumes(w *world.World, entries []api.VolumeCopy) {
	for i := range entries {
		entry := &entries[i]
		v := w.Index.Volume(record.VolumeKey{Name: entry.Name, Engine: entry.Engine})
		if !v.Exists() {
			continue
		}

		entry.LateWrites = policy.Replicas(w).HasLateWrites(v, entry.Shows)
		advice := whyIrreplaceable(v, entry.Shows)
		var upgrade *reason.Reason
		if slices.ContainsFunc(w.Index.Volumes[entry.Name], (*record.Volume).IsReplica) {
			advice = cmp.Or(advice, whyReplicaRemovable(w, v, *entry, entries))
			upgrade = whyOutdated(w, v, *entry)
		}
		entry.Reason = reason.Join(entry.Reason, advice.String(), upgrade.String())
	}
}

// NameDirectories annotates the entries of a volume listing that are backed by a host directory. It sets the directory and the jobs that
// mount the same directory by path.
func NameDirectories(w *world.World, entries []api.VolumeCopy) {
	for i := range entries {
		entry := &entries[i]
		v := w.Index.Volume(record.VolumeKey{Name: entry.Name, Engine: entry.Engine})
		if !v.IsOriginal() || v.Awaited() {
			continue
		}
		entry.Directory = api.Volume{Type: "volume", Options: v.Options}.Directory()
		if entry.Directory == "" {
			continue
		}

		where := reason.New(reason.InDirectory, entry.Directory)
		if jobs := jobsPinnedTo(w, entry.Node, entry.Directory); len(jobs) > 0 {
			entry.DirectoryJobs = jobs
			where = reason.New(reason.MountedBy, where, jobs)
		}

		// Removing the volume does not remove the directory, so mention the directory for any volume that a user could remove.
		if !entry.Used || len(entry.Jobs) == 0 {
			entry.Reason = reason.Join(entry.Reason, where.String())
		}
	}
}

// jobsPinnedTo returns the sorted names of the jobs that keep data in the host directory and have a slot pinned to the node.
func jobsPinnedTo(w *world.World, node api.NodeID, dir string) (jobs reason.List) {
	for name, j := range w.Index.Jobs {
		if j.Removed || !slices.Contains(j.Spec.Data(), dir) {
			continue
		}
		for i := range j.Spec.Replicas {
			if pin := w.Pin(j, j.Slot(i)); pin != nil && pin.Node == node {
				jobs = append(jobs, name)
				break
			}
		}
	}
	slices.Sort(jobs)
	return jobs
}

// IsAside reports whether an entry of a volume listing is a volume that orch created to preserve diverged data.
func IsAside(w *world.World, entry api.VolumeCopy) bool {
	v := w.Index.Volume(record.VolumeKey{Name: entry.Name, Engine: entry.Engine})
	return v != nil && v.Aside != nil
}

// SnapshotAt searches the listing entries of one volume for the latest snapshot taken at or before the cutoff, or the latest overall if the
// cutoff is nil. It returns the node that can restore the snapshot, or "" if none matches, and the snapshot's time. It also returns the
// time of the oldest available snapshot, which is zero if there are no snapshots.
func SnapshotAt(volumes []api.VolumeCopy, cutoff *time.Time) (node api.NodeID, snapshot, oldest time.Time) {
	for _, v := range volumes {
		for _, t := range v.Past {
			if oldest.IsZero() || t.Before(oldest) {
				oldest = t
			}
			if t.After(snapshot) && (cutoff == nil || !t.After(*cutoff)) {
				node, snapshot = v.Node, t
			}
		}
	}
	return node, snapshot, oldest
}
