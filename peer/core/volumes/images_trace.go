package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file finds out what the cluster knows about the image that last ran on the data of a new job.

// An ImageTrace leads to the image that last ran on a job's data under the job's tag. The zero value means that there is none.
type ImageTrace struct {
	Digest string    // the image, if it is recorded
	Since  time.Time // when it began to run on the data

	Node api.NodeID // the node with the data, if it is known

	// ByTag says that the data was used without a digest, as by Docker Compose, so the image has the tag on Node.
	ByTag bool
	// Expected says that some image has run on the data, so the user has to be told if it cannot be found.
	Expected bool
	// Unchecked lists directories of Node that have no record. If it is not empty, the trace holds only if one of them has files.
	Unchecked []string
}

// TraceImage returns the trace for a job that does not exist yet, given its dry run and the search for its volumes, which may be nil.
func TraceImage(w *world.World, planned *api.Job, search *policy.Search) ImageTrace {
	data := recordsOfData(w, planned)
	last, found := lastUse(planned, data.uses, removedUse(w, planned, data))
	switch {
	case found && !runtime.SameTag(last.Image, planned.Image):
		return ImageTrace{} // the user has changed the tag
	case found:
		return ImageTrace{Digest: last.Digest, Since: last.Since, Node: data.node, ByTag: last.Digest == ""}
	}

	if find, ok := foundData(planned.Plan.Data, search); ok {
		// An earlier cluster has pulled its images by digest, so a tag on the node would be an older one.
		return ImageTrace{Node: find.Node, ByTag: find.Foreign, Expected: true}
	}
	if len(data.volumes) > 0 {
		volume := data.volumes[0]
		isUntracked := !volume.Unused && len(data.uses) == 0
		if isUntracked {
			return ImageTrace{Expected: volume.Project == planned.Project()}
		}
		if record.OriginOf(w.Index.Volumes[volume.Key.Name]) == api.OriginAdopted {
			return ImageTrace{Node: data.node, ByTag: true}
		}
	}
	if data.pinned {
		return ImageTrace{Expected: len(data.uses) == 0}
	}
	return traceDirectories(w, planned)
}

// DataSibling returns a service of the new job's project that has data, and is pinned to an image with the same tag. It returns nil
// if there is none.
func DataSibling(w *world.World, planned *api.Job) *record.Job {
	for _, job := range w.Index.Find(index.ByProject, planned.Project()) {
		spec := &job.Spec
		if spec.Digest != "" && runtime.SameTag(spec.Image, planned.Image) && spec.HasLastingData() && !isTemporary(spec) {
			return job
		}
	}
	return nil
}

// dataRecords is what the table has about the data of a job.
type dataRecords struct {
	volumes []*record.Volume // the primaries, and the records of network storage
	pinned  bool             // a pin lists one of the job's directories
	uses    []record.ImageUse
	node    api.NodeID // a node with some of the data, or ""
}

// recordsOfData collects the records of the data that the job's tasks would write to.
func recordsOfData(w *world.World, spec *api.Job) (data dataRecords) {
	for slot := range max(1, spec.MaxTasks()) {
		pin := w.Index.Pin(record.PinKey{Job: spec.Name, Slot: slot})
		for _, mount := range dataMounts(spec, slot) {
			if pin != nil && !pin.Removed && mount.OfNode() && slices.Contains(slices.Concat(pin.Sources, pin.SharedPaths), mount.Source) {
				data.pinned = true
				data.uses = append(data.uses, pin.Images...)
				data.node = pin.Node
			}

			for _, volume := range w.Index.Volumes[mount.Source] {
				isCurrent := volume == w.PrimaryOf(mount.Source) || volume.OnNetworkStorage
				if isCurrent && !slices.Contains(data.volumes, volume) {
					data.volumes = append(data.volumes, volume)
					data.uses = append(data.uses, volume.Images...)
					data.node = w.NodeOfVolume(volume)
				}
			}
		}
	}
	return data
}

// removedUse returns the removed job of the same name if it wrote to the same data, and otherwise nil. It is remembered for only a
// week, but also covers global jobs and the volume records that releases up to 0.8.0 have stored, which have no images.
func removedUse(w *world.World, spec *api.Job, data dataRecords) *record.Job {
	removed := w.Index.Job(spec.Name)
	if removed == nil || !removed.Removed {
		return nil
	}

	for _, mount := range dataMounts(&removed.Spec, 0) {
		isRecorded := slices.ContainsFunc(data.volumes, func(v *record.Volume) bool { return v.Key.Name == mount.Source })
		mayExist := isRecorded || mount.OfNode()
		if mayExist && hasSource(dataMounts(spec, 0), mount.Source) {
			return removed
		}
	}
	return nil
}

// lastUse chooses the use that decides the job's image: the job's own, or else the latest with its tag. The removed job, which may be
// nil, wins over a use that began before its removal.
func lastUse(spec *api.Job, uses []record.ImageUse, removed *record.Job) (last record.ImageUse, found bool) {
	candidates := slices.DeleteFunc(slices.Clone(uses), func(use record.ImageUse) bool { return use.Job != spec.Name })
	if len(candidates) == 0 {
		candidates = usesOfTag(uses, spec.Image)
	}
	if len(candidates) > 0 {
		last = slices.MaxFunc(candidates, func(a, b record.ImageUse) int { return a.Since.Compare(b.Since) })
	}

	if removed == nil || last.Since.After(removed.UpdatedAt) {
		return last, len(candidates) > 0
	}
	if last.Image == removed.Spec.Image && last.Digest == removed.Spec.Digest {
		return last, true
	}
	created := time.UnixMilli(removed.Incarnation()).UTC()
	return record.ImageUse{Job: spec.Name, Image: removed.Spec.Image, Digest: removed.Spec.Digest, Since: created}, true
}

// usesOfTag returns the uses of the image's tag.
func usesOfTag(uses []record.ImageUse, image string) []record.ImageUse {
	return slices.DeleteFunc(slices.Clone(uses), func(use record.ImageUse) bool { return !runtime.SameTag(use.Image, image) })
}

// foundData returns a volume with data that the search has found, and that a task uses or waits for. The search may be nil.
func foundData(entries []api.PlanData, search *policy.Search) (policy.Find, bool) {
	if search == nil {
		return policy.Find{}, false
	}
	for _, entry := range entries {
		for _, find := range search.Finds {
			isCandidate := find.Node == entry.Node && find.Volume == entry.Source && entry.Effect != api.DataExcluded
			if isCandidate && find.HasData() {
				return find, true
			}
		}
	}
	return policy.Find{}, false
}

// traceDirectories returns the trace for directories that no task has used, if the job can run on only one node.
func traceDirectories(w *world.World, spec *api.Job) ImageTrace {
	dirs := slices.Concat(spec.Data(), policy.VolumeDirs(spec, 0))
	nodes := slotPreview{w: w, next: &record.Job{Spec: *spec}, slot: record.SlotKey{Job: spec.Name}}.candidates()
	if len(dirs) == 0 || len(nodes) != 1 {
		return ImageTrace{}
	}
	return ImageTrace{Node: nodes[0], ByTag: true, Unchecked: dirs}
}
