package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// keepsImageVolumes reports whether the anonymous volumes for the image's VOLUME paths outlive the task's container.
func keepsImageVolumes(spec *api.Job) bool {
	return !record.LifecycleOf(spec).Batch || world.IsPreStartStep(spec) && spec.Labels[api.LabelPreStartImage] != ""
}

// mountAnonymous adds a starting task's anonymous volumes to the specification for the driver. It also prevents the reuse of an old
// container that mounts different volumes.
func (t *Tasks) mountAnonymous(start action.Start, spec *runtime.Spec, now time.Time) {
	j := t.versionToStart(start)
	if j == nil || !t.mayHaveAnonymous(j, start.Key) {
		return
	}

	w := t.view(now)
	spec.Anonymous = policy.Anonymous(w).Mounts(j, start.Key)
	spec.Inherited = policy.Anonymous(w).InheritedVolumes(&j.Spec, start.Key)

	byName := j.Spec
	byName.Volumes = policy.MountsByName(&j.Spec, spec.Anonymous)
	spec.Access = byName.Access().For(start.Key.Slot)

	// A reused container keeps its mounts, so it would start on outdated data.
	if old := t.machine.listedContainer(spec.Again); old != nil && hasOutdatedMounts(old, spec) {
		spec.Again = ""
	}
}

// mayHaveAnonymous reports whether the table may hold information about the slot's anonymous volumes. This cheap check lets most starts
// skip building a view of the cluster.
func (t *Tasks) mayHaveAnonymous(j *record.Job, k record.SlotKey) bool {
	return len(j.Spec.Scratch) > 0 || world.SharesAnonymous(&j.Spec) || t.index.Anonymous[k.Pin()].Exists()
}

// hasOutdatedMounts reports whether an exited container mounts different anonymous volumes than the new spec requires. This happens if
// the data has since been on another node, or if the task whose volumes it shares has changed.
func hasOutdatedMounts(old *runtime.Container, spec *runtime.Spec) bool {
	for _, mount := range old.Anonymous {
		if name := spec.Inherited[mount.Path]; !mount.Shared && name != "" && name != mount.Volume {
			return true
		}
	}

	anySharedMissing := func(mounts, others []runtime.AnonymousMount) bool {
		return slices.ContainsFunc(mounts, func(m runtime.AnonymousMount) bool {
			same := func(other runtime.AnonymousMount) bool { return other.Path == m.Path && other.Volume == m.Volume }
			return m.Shared && !slices.ContainsFunc(others, same)
		})
	}
	return anySharedMissing(spec.Anonymous, old.Anonymous) || anySharedMissing(old.Anonymous, spec.Anonymous)
}
