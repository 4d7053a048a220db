package volumes

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file records which images run on the data of projects. A newer image may convert the data for good, so a service that is
// removed and deployed again gets the recorded one. See [TraceImage].

// maxImageUses limits the uses in one record, unless more jobs than that still exist.
const maxImageUses = 8

// currentImages returns the value that the tasks on a volume give its field Images.
func (p *Planner) currentImages(volume *record.Volume) []record.ImageUse {
	name := volume.Key.Name
	uses := volume.Images
	for _, jobName := range p.index.JobsMounting(name) {
		job := p.index.Job(jobName)
		if !p.needsRecording(job, uses) {
			continue
		}

		// During an update, tasks of two versions can share the volume.
		var latest *record.Assignment
		for slot := range job.Replicas() {
			task := p.index.Slot(job.Slot(slot))
			spec := startedSpec(job, task)
			if spec == nil || !hasSource(dataMounts(spec, slot), name) {
				continue
			}
			if latest == nil || task.StartedAt.After(latest.StartedAt) {
				latest = task
			}
		}
		uses = p.withImageOf(uses, job, latest)
	}
	return uses
}

// recordImagesInPins records the images that run on the directories of this node.
func (p *Planner) recordImagesInPins(w *world.World) {
	var changed []*record.Pin
	for key, pin := range p.index.Pins {
		if pin.Removed || pin.Node != p.self || !p.index.Jobs.Has(key.Job) {
			continue
		}
		job := p.index.Job(key.Job)
		if !p.needsRecording(job, pin.Images) || len(job.Spec.Data()) == 0 {
			continue
		}

		task := p.index.Slot(job.Slot(key.Slot))
		if task == nil || task.Owner() != p.self {
			continue
		}
		if uses := p.withImageOf(pin.Images, job, task); !slices.Equal(uses, pin.Images) {
			next := *pin
			next.Images = uses
			changed = append(changed, &next)
		}
	}
	if len(changed) == 0 || !w.IsCaughtUp() {
		return
	}

	slices.SortFunc(changed, func(a, b *record.Pin) int { return cmp.Compare(a.Key.TableKey(), b.Key.TableKey()) })
	for _, next := range changed {
		next.Stamp = p.writer.NextStamp(next.Stamp)
		p.host.Put(next.Record, w.Now)
	}
}

// needsRecording reports whether the job's image belongs among the uses of its data, but is missing. Only deploys read them, so a
// job outside all projects counts only if it runs a project's image on the data as a service. A batch job might only read the files.
func (p *Planner) needsRecording(job *record.Job, uses []record.ImageUse) bool {
	if job == nil || job.Removed || !job.Spec.CanPin() {
		return false
	}
	if hasUse(uses, &job.Spec) {
		return false // the usual case, which spares each pass a look at the job's tasks
	}

	known := usesOfTag(uses, job.Spec.Image)
	if !isTemporary(&job.Spec) {
		return job.Spec.Project() != "" || len(known) > 0 && !job.Lifecycle().Batch
	}

	// A one-off command counts if it is the first to use the data, or runs another image on it while no service does.
	outranks := func(use record.ImageUse) bool {
		user := p.index.Job(use.Job)
		return use.Digest == job.Spec.Digest || user != nil && !user.Removed
	}
	return job.Spec.Project() != "" && !slices.ContainsFunc(known, outranks)
}

// hasUse reports whether the uses have the job with the image of this version.
func hasUse(uses []record.ImageUse, spec *api.Job) bool {
	return slices.ContainsFunc(uses, func(use record.ImageUse) bool {
		return use.Job == spec.Name && use.Image == spec.Image && use.Digest == spec.Digest
	})
}

// isTemporary reports whether the job is a one-off command or a pre_start step.
func isTemporary(spec *api.Job) bool {
	return spec.Labels[api.LabelOneOff] != "" || spec.Labels[api.LabelLike] != "" || spec.Labels[api.LabelPreStartOf] != ""
}

// startedSpec returns the version of the job with which the task has started, or nil. The task may be nil.
func startedSpec(job *record.Job, task *record.Assignment) *api.Job {
	if task == nil || task.StartedAt.IsZero() {
		return nil
	}
	return job.SpecWithHash(task.Hash)
}

// dataMounts returns the mounts in which a task keeps data that outlives its job.
func dataMounts(spec *api.Job, slot int) []api.Volume {
	mounts := policy.WrittenMounts(spec, slot)
	for _, anonymous := range spec.AnonymousVolumes() {
		mounts = append(mounts, anonymous.For(slot))
	}
	return mounts
}

// withImageOf returns the uses, updated with the image of a task of the job. The task may be nil.
func (p *Planner) withImageOf(uses []record.ImageUse, job *record.Job, task *record.Assignment) []record.ImageUse {
	spec := startedSpec(job, task)
	if spec == nil || hasUse(uses, spec) {
		return uses
	}

	// The task supersedes its own job's use, and that of a removed job with the same tag, as after a rename.
	var next []record.ImageUse
	for i, use := range uses {
		user := p.index.Job(use.Job)
		isRemoved := user == nil || user.Removed
		isSurplus := len(uses)-i >= maxImageUses
		isObsolete := isRemoved && (isSurplus || runtime.SameTag(use.Image, spec.Image))
		if use.Job != spec.Name && !isObsolete {
			next = append(next, use)
		}
	}
	return append(next, record.ImageUse{Job: spec.Name, Image: spec.Image, Digest: spec.Digest, Since: task.StartedAt.UTC()})
}

// ImagesOfOwnData returns the pinned images that last ran on the volumes and directories of this node.
func ImagesOfOwnData(w *world.World) []string {
	var uses []record.ImageUse
	for name := range w.Index.Volumes {
		if primary := w.PrimaryOf(name); primary != nil && primary.Key.Engine == w.Engine {
			uses = append(uses, primary.Images...)
		}
	}
	for _, pin := range w.Index.Pins {
		if !pin.Removed && pin.Node == w.Self {
			uses = append(uses, pin.Images...)
		}
	}

	images := map[string]bool{}
	for _, use := range uses {
		if use.Digest != "" {
			images[use.Image+"@"+use.Digest] = true
		}
	}
	return slices.Sorted(maps.Keys(images))
}
