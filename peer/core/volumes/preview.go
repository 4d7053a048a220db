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

// Preview says what would become of data if next were written. It asks [policy.Gate] about each node on which a task could
// start, since the real auction may have another winner than a dry one. The result is not nil.
func Preview(w *world.World, next *record.Job) []api.PlanData {
	out := []api.PlanData{}
	old := w.Index.Jobs[next.Spec.Name]
	for i := range next.Spec.Replicas {
		p := slotPreview{w: w, old: old, next: next, slot: next.Slot(i)}
		out = append(out, p.ofMounts()...)
	}

	if old != nil && !old.Removed {
		for i := range old.Spec.Replicas {
			p := slotPreview{w: w, old: old, next: next, slot: old.Slot(i)}
			out = append(out, p.ofFormerMounts()...)
			out = append(out, p.ofAnonymous()...)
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

// bindingMounts lists the mounts that bind a slot of j, which may be nil, to their data, one for each source.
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

// placeOf returns the directory that v mounts, directly or as a volume, or else the name of its volume.
func placeOf(v api.Volume) string { return cmp.Or(v.Directory(), v.Source) }

// describeMount names the data of v for users.
func describeMount(v api.Volume) string {
	if place := placeOf(v); record.IsPath(place) {
		return "directory " + place
	}
	return "volume " + v.Source
}

func (p slotPreview) entry(effect api.DataEffect, v api.Volume, detail, hint *reason.Reason) api.PlanData {
	return api.PlanData{Effect: effect, Source: v.Source, Task: p.slot.String(), Detail: detail.String(), Hint: hint.String()}
}

// ofMounts returns an entry for each mount of the next version.
func (p slotPreview) ofMounts() (out []api.PlanData) {
	mounts := bindingMounts(p.next, p.slot.Slot)
	if len(mounts) == 0 {
		return nil
	}
	if h := p.w.Holders(p.next, p.slot); h != nil && len(h.Nodes) == 0 {
		return []api.PlanData{p.entry(api.DataAwaited, mounts[0], reason.New(reason.PlanAwaited, p.slot, "its data", h.Why), nil)}
	}

	nodes := p.candidates()
	for _, v := range mounts {
		out = append(out, p.ofMount(v, nodes))
	}
	return out
}

// candidates lists the nodes on which the slot could start, now or when they are back, sorted.
func (p slotPreview) candidates() []api.NodeID {
	if h := p.w.Holders(p.next, p.slot); h != nil {
		return h.Nodes
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.w.Nodes)), func(id api.NodeID) bool {
		return p.w.Node(id).Left || p.w.WhyMisfit(p.next, p.w.Node(id)) != nil
	})
}

// ofMount says what the slot would find in v on one of the nodes.
func (p slotPreview) ofMount(v api.Volume, nodes []api.NodeID) api.PlanData {
	open := slices.DeleteFunc(slices.Clone(nodes), func(id api.NodeID) bool { return p.whyHeld(v, id) != nil })
	if len(open) == 0 && len(nodes) > 0 {
		return p.held(v, nodes[0])
	}

	home := p.nodeWithData(v)
	if was, ok := p.formerName(v, open); ok && p.w.Node(p.nodeWithData(was)).IsMember() {
		home = p.nodeWithData(was)
		isOther := func(id api.NodeID) bool { return !sameEngine(p.w, id, home) }
		if i := slices.IndexFunc(open, isOther); i >= 0 {
			detail := reason.New(reason.PlanOther, p.slot, p.w.NameOf(open[i]), placeOf(v), placeOf(was), p.w.NameOf(home))
			return p.entry(api.DataOther, v, detail, p.adviseKeeping(was, v))
		}
	}

	if home == "" {
		return p.entry(api.DataNew, v, reason.New(reason.PlanNew, p.slot, describeMount(v)), nil)
	}
	return p.entry(api.DataKept, v, reason.New(reason.PlanKept, p.slot, describeMount(v), p.w.NameOf(home)), nil)
}

// whyHeld returns why the gate would not let the slot start with v on a node, or nil.
func (p slotPreview) whyHeld(v api.Volume, node api.NodeID) *reason.Reason {
	for _, verdict := range policy.Gate(p.w, p.next, p.slot, node, policy.Seen{}) {
		if verdict.Source == v.Source && verdict.Why != nil {
			return verdict.Why
		}
	}
	return nil
}

// held returns the entry for a mount that passes the gate on no node. Waiting is of no use if v is a directory whose data have gone to
// another node as a volume: no move brings them back to a job that does not mount that volume.
func (p slotPreview) held(v api.Volume, node api.NodeID) api.PlanData {
	if volume, ok := p.volumeAround(v.Source); ok && !sameEngine(p.w, node, p.nodeWithData(volume)) {
		detail := reason.New(reason.PlanBarred, p.slot, p.w.NameOf(node), v.Source, volume.Source, p.w.NameOf(p.nodeWithData(volume)))
		return p.entry(api.DataBarred, v, detail, p.adviseVolume(volume))
	}
	return p.entry(api.DataAwaited, v, reason.New(reason.PlanAwaited, p.slot, describeMount(v), p.whyHeld(v, node)), nil)
}

// nodeWithData returns the node that has the newest data of v for the slot, or "" if the table knows none.
func (p slotPreview) nodeWithData(v api.Volume) api.NodeID {
	if primary := p.w.PrimaryOf(v.Source); primary != nil {
		return p.w.NodeOfVolume(primary)
	}
	if pin := p.w.Pins(p.slot.Pin()); pin != nil && v.OfNode() && slices.Contains(pin.Sources, v.Source) {
		return pin.Node
	}
	return ""
}

// volumeAround returns the volume that stands for dir, or for a directory above it.
func (p slotPreview) volumeAround(dir string) (api.Volume, bool) {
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

// formerName returns another mount that refers to the same directory as v. This happens when x-orch-copies is added or removed, or when
// the project's directory is renamed on a node. The gate treats the two mounts as different data, although the user means the same.
func (p slotPreview) formerName(v api.Volume, nodes []api.NodeID) (api.Volume, bool) {
	dir, before := placeOf(v), bindingMounts(p.old, p.slot.Slot)
	if !record.IsPath(dir) || hasSource(before, v.Source) {
		return api.Volume{}, false
	}

	mayBeRenamed := p.next.Spec.Project() != "" && p.nodeWithData(v) == ""
	for _, was := range before {
		alike := was.Target == v.Target && record.IsPath(placeOf(was)) && path.Base(placeOf(was)) == path.Base(dir)
		if placeOf(was) == dir || mayBeRenamed && alike && p.isOutdatedOn(was, nodes) {
			return was, true
		}
	}

	if v.Named() {
		return api.Volume{Type: "bind", Source: dir}, true
	}
	volume, ok := p.volumeAround(dir)
	return volume, ok && p.old != nil && p.next.Spec.Project() != "" // for any other job, a path means what its own node has there
}

// isOutdatedOn reports whether one of the nodes has old data of v, or the empty stand-in of a replica.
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

// adviseKeeping says how the slot can go on with the data of was, in whose place it would mount v.
func (p slotPreview) adviseKeeping(was, v api.Volume) *reason.Reason {
	switch {
	case placeOf(was) != placeOf(v):
		return reason.New(reason.PlanKeepPath, placeOf(was))
	case was.Named():
		return p.adviseVolume(was)
	case p.nodeWithData(v) == "":
		return reason.New(reason.PlanTakeThere, v.Source, p.w.NameOf(p.nodeWithData(was)), was.Source)
	}
	return reason.New(reason.PlanKeepMount)
}

// adviseVolume advises to mount v, with the number of replicas that it has, so that none is deleted.
func (p slotPreview) adviseVolume(v api.Volume) *reason.Reason {
	return reason.New(reason.PlanKeepVolume, v.Source, policy.Replicas(p.w).Wanted(v.Source))
}

// ofFormerMounts returns an entry for the data that bind the slot now, and would not in the next version.
func (p slotPreview) ofFormerMounts() (out []api.PlanData) {
	for _, was := range bindingMounts(p.old, p.slot.Slot) {
		same := func(v api.Volume) bool {
			v = v.For(p.slot.Slot)
			return !v.OfCopy() && (v.Source == was.Source || placeOf(v) == placeOf(was))
		}
		stays := p.slot.Slot < p.next.Spec.Replicas && slices.ContainsFunc(p.next.Spec.Volumes, same)
		if home := p.nodeWithData(was); home != "" && !stays {
			out = append(out, p.entry(api.DataLeft, was, reason.New(reason.PlanLeft, p.slot, describeMount(was), p.w.NameOf(home)), nil))
		}
	}
	return out
}

// DataLeftOut tells users which data slot k is without if it is tied to the node to, or to none if that is "", and only the volumes in
// sent are brought there. It returns "" if the slot loses nothing.
func DataLeftOut(w *world.World, k record.SlotKey, to api.NodeID, sent []string) string {
	p := slotPreview{w: w, slot: k}
	var all []string
	for _, v := range bindingMounts(w.Index.Jobs[k.Job], k.Slot) {
		if home := p.nodeWithData(v); home != "" && !OnEngineOf(w, to, home) && !slices.Contains(sent, v.Source) {
			all = append(all, reason.New(reason.MovesWithout, describeMount(v), w.NameOf(home)).String())
		}
	}
	return reason.Join(all...)
}
