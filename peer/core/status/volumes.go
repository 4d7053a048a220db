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

// Volumes lists the records of all named volumes or, with a name, of that one, as users see them. They are sorted by name,
// each primary first. A name that no volume has is an error.
func Volumes(w *world.World, name string) ([]api.VolumeCopy, error) {
	out := []api.VolumeCopy{}
	for _, named := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
		if name != "" && named != name {
			continue
		}

		jobs := append([]string{}, w.Index.JobsMounting(named)...)
		for _, v := range w.Index.Volumes[named] {
			out = append(out, showVolume(w, v, jobs))
		}
	}

	if name != "" && len(out) == 0 {
		return nil, world.VolumeNotFound(name)
	}
	return out, nil
}

// showVolume returns the volume record v as users see it, given the jobs that mount the volume.
func showVolume(w *world.World, v *record.Volume, jobs []string) api.VolumeCopy {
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

// describePurpose says that the volume v on node n, which the jobs mount, is no ordinary one: it is awaited, set
// aside, or scratch space. It returns nil otherwise.
func describePurpose(w *world.World, v *record.Volume, n *world.Node, jobs []string) *reason.Reason {
	switch {
	case v.Awaited():
		return reason.New(reason.NotTakenYet, v.Key.Name)
	case v.IsReplica() || !n.Up():
		return nil
	case v.Aside != nil && len(jobs) == 0:
		return v.WhyAside(v.Aside.Filled)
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

// isAnonymous reports whether one of the jobs has the named volume as an anonymous one.
func isAnonymous(w *world.World, name string, jobs []string) bool {
	return slices.ContainsFunc(jobs, func(job string) bool {
		return slices.ContainsFunc(w.Job(job).Spec.AnonymousVolumes(), func(v api.Volume) bool { return v.Source == name })
	})
}

// describeDisuse says why tasks do not use v although it is no replica, or returns "". Primary may be nil.
func describeDisuse(v, primary *record.Volume, shown api.VolumeCopy) string {
	switch {
	case v.IsReplica():
		return ""
	case v.IsGivenUp():
		return "abandoned: tasks start without this volume"
	case primary == nil || shown.Used:
		return ""
	}
	why := fmt.Sprintf("tasks use the volume on %s", cmp.Or(primary.NodeName, primary.Node.Short()))
	if primary.NodeName == shown.NodeName {
		why += fmt.Sprintf("; this entry belongs to %s, another node with the same name", shown.Node.Short())
	}
	return why
}

// describeAbsence says that the data of v are out of reach with their node n, or returns "".
func describeAbsence(v *record.Volume, n *world.Node) string {
	switch {
	case v.Shared || n.Up():
		return ""
	case !n.IsMember():
		return "its node has left the cluster"
	}
	return "its node has been unreachable since " + n.AbsentSince.UTC().Format(time.RFC3339)
}

// describePrimary says that the named node has lost the primary v or fails to replicate it, or returns "".
func describePrimary(w *world.World, v *record.Volume, node string) string {
	var lost string
	if slots := w.Index.SlotsMounting(v.Key.Name); v.Lost && len(slots) > 0 {
		lost = policy.Recovery(w).WhyVolumeLost(slots[0], node, v.Key.Name).String()
	}
	return cmp.Or(lost, policy.Replicas(w).ReplicationError(v.Key.Name))
}

// TaskVolume returns an anonymous volume of a task of this node as users see it. It counts as used as long as the task's
// next attempt would find it.
func TaskVolume(w *world.World, v runtime.TaskVolume) api.VolumeCopy {
	k := record.SlotKey{Job: v.Job, Incarnation: v.Incarnation, Slot: v.Slot}
	out := api.VolumeCopy{
		Name: v.Name, Node: w.Self, NodeName: w.NodeName, Engine: w.Engine,
		CreatedAt: v.Made.UTC(), Jobs: []string{}, Path: v.Path,
	}
	if slot, recorded, ok := policy.Anonymous(w).SlotWith(v.Name, w.Engine); ok {
		return showRecorded(out, slot, recorded)
	}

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
		out.Used = true
	default:
		out.Reason += ", which started on another node without this volume"
	}
	out.Jobs = append(out.Jobs, v.Job)
	return out
}

// showRecorded completes shown, the entry for v, a recorded anonymous volume of slot k.
func showRecorded(shown api.VolumeCopy, k record.SlotKey, v record.AnonymousVolume) api.VolumeCopy {
	shown.Jobs = []string{k.Job}
	shown.Reason = fmt.Sprintf("%s of %s", v.Path, k)
	shown.Used = !v.Idle
	if v.Idle {
		shown.Reason += ", which no longer mounts it"
	}
	return shown
}

// AdviseOnVolumes adds advice to the reasons of the entries of a list: whether a replica or an old primary can be removed,
// or that a node should be upgraded. It also sets their LateWrites, which depends on their snapshot times.
func AdviseOnVolumes(w *world.World, all []api.VolumeCopy) {
	for i := range all {
		shown := &all[i]
		v := w.Index.Volume(record.VolumeKey{Name: shown.Name, Engine: shown.Engine})
		if !v.Exists() {
			continue
		}

		shown.LateWrites = policy.Replicas(w).HasLateWrites(v, shown.Shows)
		advice := whyIrreplaceable(v, shown.Shows)
		var upgrade *reason.Reason
		if slices.ContainsFunc(w.Index.Volumes[shown.Name], (*record.Volume).IsReplica) {
			advice = cmp.Or(advice, whySpare(w, v, *shown, all))
			upgrade = whyOutdated(w, v, *shown)
		}
		shown.Reason = reason.Join(shown.Reason, advice.String(), upgrade.String())
	}
}

// NameDirectories gives each entry of a list the directory for which it stands, if any, and the jobs that have that by its path. The
// directory outlasts the volume, so it also ends the reason of each entry that a user could remove.
func NameDirectories(w *world.World, all []api.VolumeCopy) {
	for i := range all {
		shown := &all[i]
		v := w.Index.Volume(record.VolumeKey{Name: shown.Name, Engine: shown.Engine})
		if !v.IsOriginal() || v.Awaited() {
			continue
		}
		shown.Directory = api.Volume{Type: "volume", Options: v.Options}.Directory()
		if shown.Directory == "" {
			continue
		}

		where := reason.New(reason.InDirectory, shown.Directory)
		if jobs := jobsPinnedTo(w, shown.Node, shown.Directory); len(jobs) > 0 {
			shown.DirectoryJobs = jobs
			where = reason.New(reason.MountedBy, where, jobs)
		}
		if !shown.Used || len(shown.Jobs) == 0 {
			shown.Reason = reason.Join(shown.Reason, where.String())
		}
	}
}

// jobsPinnedTo lists the jobs with a slot that a directory ties to that node, sorted.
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

// IsAside reports whether an entry of a list of volumes is one that orch created to keep diverged data.
func IsAside(w *world.World, shown api.VolumeCopy) bool {
	v := w.Index.Volume(record.VolumeKey{Name: shown.Name, Engine: shown.Engine})
	return v != nil && v.Aside != nil
}

// SnapshotAt returns the latest snapshot time among the entries of one volume that is not after at, or the latest of all if at
// is nil, and the node that can restore that snapshot. If there is none, the node is "". The earliest snapshot time of any
// entry is oldest, or zero.
func SnapshotAt(volumes []api.VolumeCopy, at *time.Time) (node api.NodeID, snapshot, oldest time.Time) {
	for _, v := range volumes {
		for _, t := range v.Past {
			if oldest.IsZero() || t.Before(oldest) {
				oldest = t
			}
			if t.After(snapshot) && (at == nil || !t.After(*at)) {
				node, snapshot = v.Node, t
			}
		}
	}
	return node, snapshot, oldest
}
