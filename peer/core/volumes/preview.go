package volumes

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Preview predicts what would happen to a job's data if its next version were deployed. It checks [policy.Gate] on every node where a task
// could start, because the real auction may pick a different node than a dry run. The result is never nil.
func Preview(w *world.World, next *record.Job) []api.PlanData {
	out := []api.PlanData{}
	old := w.Index.Jobs[next.Spec.Name]
	for i := range next.Spec.Replicas {
		p := slotPreview{w: w, old: old, next: next, slot: next.Slot(i)}
		out = append(out, p.mountEntries()...)
	}

	if old != nil && !old.Removed {
		for i := range old.Spec.Replicas {
			p := slotPreview{w: w, old: old, next: next, slot: old.Slot(i)}
			out = append(out, p.formerMountEntries()...)
			out = append(out, p.anonymousEntries()...)
		}
	}

	return append(out, previewReplicas(w, next)...)
}

// A slotPreview compares the data of one slot in two versions of its job.
type slotPreview struct {
	w    *world.World
	old  *record.Job // may be removed, or nil
	next *record.Job
	slot record.SlotKey
}

// bindingMounts lists the volumes and host directories that tie a slot to a node, with one mount per source. The job may be nil.
func bindingMounts(j *record.Job, slot int) (out []api.Volume) {
	if j == nil || j.Lifecycle().Global {
		return nil
	}
	sources := slices.Concat(j.Spec.BindingVolumes(slot), j.Spec.Data())
	for _, v := range j.Spec.Volumes {
		if v := v.For(slot); !v.OfCopy() && slices.Contains(sources, v.Source) && !hasSource(out, v.Source) {
			out = append(out, v)
		}
	}
	return out
}

func hasSource(mounts []api.Volume, source string) bool {
	return slices.ContainsFunc(mounts, func(v api.Volume) bool { return v.Source == source })
}

// placeOf returns the host directory behind a mount, or the volume's name if there is no such directory.
func placeOf(v api.Volume) string { return cmp.Or(v.Directory(), v.Source) }

// describeMount returns a mount's description for users, such as "volume data" or "directory /srv".
func describeMount(v api.Volume) string {
	if place := placeOf(v); record.IsPath(place) {
		return "directory " + place
	}
	return "volume " + v.Source
}

func (p slotPreview) entry(effect api.DataEffect, v api.Volume, detail, hint *reason.Reason) api.PlanData {
	return api.PlanData{Effect: effect, Source: v.Source, Task: p.slot.String(), Detail: detail.String(), Hint: hint.String()}
}

// mountEntries returns a preview entry for each persistent mount in the job's next version.
func (p slotPreview) mountEntries() (out []api.PlanData) {
	mounts := bindingMounts(p.next, p.slot.Slot)
	if len(mounts) == 0 {
		return nil
	}

	// If no node has everything that the slot needs, a single entry explains the wait.
	if h := p.w.Holders(p.next, p.slot); h != nil && len(h.Nodes) == 0 {
		return []api.PlanData{p.entry(api.DataAwaited, mounts[0], reason.New(reason.PlanAwaited, p.slot, "its data", h.Why), nil)}
	}

	nodes := p.candidates()
	for _, v := range mounts {
		out = append(out, p.mountEntry(v, nodes))
	}
	return out
}

// candidates returns the sorted nodes on which the slot could start, including nodes that are currently unreachable.
func (p slotPreview) candidates() []api.NodeID {
	if h := p.w.Holders(p.next, p.slot); h != nil {
		return h.Nodes
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.w.Nodes)), func(id api.NodeID) bool {
		return p.w.Node(id).Left || p.w.WhyConstraintUnmet(p.next, p.w.Node(id)) != nil
	})
}

// mountEntry predicts what the task would find in a mount if it started on one of the nodes: its existing data, no data, or different data.
// If it could start on none of them, the entry explains why.
func (p slotPreview) mountEntry(v api.Volume, nodes []api.NodeID) api.PlanData {
	allowed := slices.DeleteFunc(slices.Clone(nodes), func(id api.NodeID) bool { return p.whyGateBlocks(v, id) != nil })
	if len(allowed) == 0 && len(nodes) > 0 {
		return p.blockedEntry(v, nodes[0])
	}

	dataNode := p.nodeWithData(v)

	// If the same directory used to be mounted in another way, warn if the task could start on a node without that data.
	if former, ok := p.formerName(v, allowed); ok && p.w.Node(p.nodeWithData(former)).IsMember() {
		dataNode = p.nodeWithData(former)
		isOther := func(id api.NodeID) bool { return !sameEngine(p.w, id, dataNode) }
		if i := slices.IndexFunc(allowed, isOther); i >= 0 {
			detail := reason.New(reason.PlanOutdatedData, p.slot, p.w.NameOf(allowed[i]), placeOf(v), placeOf(former), p.w.NameOf(dataNode))
			return p.entry(api.DataOther, v, detail, p.adviseKeeping(former, v))
		}
	}

	if dataNode == "" {
		return p.entry(api.DataNew, v, reason.New(reason.PlanNew, p.slot, describeMount(v)), nil)
	}
	return p.entry(api.DataKept, v, reason.New(reason.PlanKept, p.slot, describeMount(v), p.w.NameOf(dataNode)), nil)
}

// whyGateBlocks returns a reason if [policy.Gate] would block the slot on the node because of the given mount, or nil.
func (p slotPreview) whyGateBlocks(v api.Volume, node api.NodeID) *reason.Reason {
	for _, verdict := range policy.Gate(p.w, p.next, p.slot, node, policy.EngineFindings{}) {
		if verdict.Source == v.Source && verdict.Why != nil {
			return verdict.Why
		}
	}
	return nil
}

// blockedEntry returns the preview entry for a mount that blocks the task on every node. Normally the task waits for its data. Waiting is
// pointless if the mount is a host directory whose data has moved to another node as a volume, because no move brings the data back to a
// job that does not mount that volume.
func (p slotPreview) blockedEntry(v api.Volume, node api.NodeID) api.PlanData {
	if volume, ok := p.volumeContaining(v.Source); ok && !sameEngine(p.w, node, p.nodeWithData(volume)) {
		detail := reason.New(reason.PlanDataElsewhere, p.slot, p.w.NameOf(node), v.Source, volume.Source, p.w.NameOf(p.nodeWithData(volume)))
		return p.entry(api.DataBarred, v, detail, p.adviseVolume(volume))
	}
	return p.entry(api.DataAwaited, v, reason.New(reason.PlanAwaited, p.slot, describeMount(v), p.whyGateBlocks(v, node)), nil)
}

// nodeWithData returns the node with the newest data for one of the slot's mounts, or "" if the table knows of none.
func (p slotPreview) nodeWithData(v api.Volume) api.NodeID {
	if primary := p.w.PrimaryOf(v.Source); primary != nil {
		return p.w.NodeOfVolume(primary)
	}
	if pin := p.w.Pins(p.slot.Pin()); pin != nil && v.OfNode() && slices.Contains(pin.Sources, v.Source) {
		return pin.Node
	}
	return ""
}

// volumeContaining returns the volume that is backed by the given host directory or one of its parents.
func (p slotPreview) volumeContaining(dir string) (api.Volume, bool) {
	for _, name := range slices.Sorted(maps.Keys(p.w.Index.Volumes)) {
		primary := p.w.PrimaryOf(name)
		if primary == nil {
			continue
		}
		v := api.Volume{Type: "volume", Source: name, Options: primary.Options}
		if v.Directory() != "" && strings.HasPrefix(dir+"/", v.Directory()+"/") {
			return v, true
		}
	}
	return api.Volume{}, false
}

// formerName returns another mount under which the given mount's directory may have been used before. This happens when x-orch-copies is
// added or removed, or when the project's directory is renamed on a node. The gate treats the two mounts as different data, although the
// user means the same.
func (p slotPreview) formerName(v api.Volume, nodes []api.NodeID) (api.Volume, bool) {
	dir, oldMounts := placeOf(v), bindingMounts(p.old, p.slot.Slot)
	if !record.IsPath(dir) || hasSource(oldMounts, v.Source) {
		return api.Volume{}, false
	}

	mayBeRenamed := p.next.Spec.Project() != "" && p.nodeWithData(v) == ""
	for _, former := range oldMounts {
		alike := former.Target == v.Target && record.IsPath(placeOf(former)) && path.Base(placeOf(former)) == path.Base(dir)
		if placeOf(former) == dir || mayBeRenamed && alike && p.isOutdatedOn(former, nodes) {
			return former, true
		}
	}

	// The previous version has no match. Try the same directory as a bind mount instead of a volume, or the other way around.
	if v.Named() {
		return api.Volume{Type: "bind", Source: dir}, true
	}
	volume, ok := p.volumeContaining(dir)
	return volume, ok && p.old != nil && p.next.Spec.Project() != "" // for any other job, a path means what its own node has there
}

// isOutdatedOn reports whether any of the nodes has outdated data for the mount, or only the empty volume that accompanies a copy.
func (p slotPreview) isOutdatedOn(v api.Volume, nodes []api.NodeID) bool {
	if pin := p.w.Pins(p.slot.Pin()); pin != nil && v.OfNode() {
		return slices.ContainsFunc(pin.Left, func(l record.LeftData) bool {
			return slices.Contains(l.Sources, v.Source) && OnEngineOf(p.w, l.Node, nodes...)
		})
	}
	return slices.ContainsFunc(p.w.Volumes(v.Source), func(o *record.Volume) bool {
		return o != p.w.PrimaryOf(v.Source) && OnEngineOf(p.w, p.w.NodeOfVolume(o), nodes...)
	})
}

// adviseKeeping tells a user how to keep using the data of a former mount that the next version would replace with another mount.
func (p slotPreview) adviseKeeping(former, replacement api.Volume) *reason.Reason {
	switch {
	case placeOf(former) != placeOf(replacement):
		return reason.New(reason.PlanKeepPath, placeOf(former))
	case former.Named():
		return p.adviseVolume(former)
	case p.nodeWithData(replacement) == "":
		return reason.New(reason.PlanAdoptDirectory, replacement.Source, p.w.NameOf(p.nodeWithData(former)), former.Source)
	}
	return reason.New(reason.PlanKeepMount)
}

// adviseVolume advises a user to mount the volume with its current number of copies, so that no copy is deleted.
func (p slotPreview) adviseVolume(v api.Volume) *reason.Reason {
	return reason.New(reason.PlanKeepVolume, v.Source, policy.Replicas(p.w).Wanted(v.Source))
}

// formerMountEntries returns a preview entry for each volume or directory that the slot uses now and the next version would leave behind.
func (p slotPreview) formerMountEntries() (out []api.PlanData) {
	for _, was := range bindingMounts(p.old, p.slot.Slot) {
		same := func(v api.Volume) bool {
			v = v.For(p.slot.Slot)
			return !v.OfCopy() && (v.Source == was.Source || placeOf(v) == placeOf(was))
		}
		stillMounted := p.slot.Slot < p.next.Spec.Replicas && slices.ContainsFunc(p.next.Spec.Volumes, same)
		if node := p.nodeWithData(was); node != "" && !stillMounted {
			out = append(out, p.entry(api.DataLeft, was, reason.New(reason.PlanLeft, p.slot, describeMount(was), p.w.NameOf(node)), nil))
		}
	}
	return out
}

// DataLeftOut tells users which data the slot leaves behind if it moves to the target and only the listed volumes are sent. The target may
// be "". It returns "" if nothing is left behind.
func DataLeftOut(w *world.World, k record.SlotKey, target api.NodeID, sent []string) string {
	p := slotPreview{w: w, slot: k}
	var messages []string
	for _, v := range bindingMounts(w.Index.Jobs[k.Job], k.Slot) {
		if node := p.nodeWithData(v); node != "" && !OnEngineOf(w, target, node) && !slices.Contains(sent, v.Source) {
			messages = append(messages, reason.New(reason.MovesWithoutData, describeMount(v), w.NameOf(node)).String())
		}
	}
	return reason.Join(messages...)
}
