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

// keepsImageVolumes reports whether the volumes that a task of spec gets for the VOLUME paths of its image outlive its container.
func keepsImageVolumes(spec *api.Job) bool {
	return !record.LifecycleOf(spec).Batch || world.IsStep(spec) && spec.Labels[api.LabelPreStartImage] != ""
}

// mountAnonymous adds the anonymous volumes of the task that s starts to run, its specification for the driver.
func (t *Tasks) mountAnonymous(s action.Start, run *runtime.Spec, now time.Time) {
	j := t.versionToStart(s)
	if j == nil || !t.mayHaveAnonymous(j, s.Key) {
		return
	}

	w := t.view(now)
	run.Anonymous = policy.Anonymous(w).Mounts(j, s.Key)
	run.Inherited = policy.Anonymous(w).InheritedVolumes(&j.Spec, s.Key)

	byName := j.Spec
	byName.Volumes = policy.MountsByName(&j.Spec, run.Anonymous)
	run.Access = byName.Access().For(s.Key.Slot)

	// A reused container keeps its mounts, so it would start on outdated data.
	if old := t.machine.listedContainer(run.Again); old != nil && hasOutdatedMounts(old, run) {
		run.Again = ""
	}
}

// mayHaveAnonymous reports whether the table has anything to say about anonymous volumes of slot k of j. It spares most starts a view of
// the cluster.
func (t *Tasks) mayHaveAnonymous(j *record.Job, k record.SlotKey) bool {
	return len(j.Spec.Scratch) > 0 || world.SharesAnonymous(&j.Spec) || t.index.Anonymous[k.Pin()].Exists()
}

// hasOutdatedMounts reports whether the exited container old has other anonymous volumes than run names: its data have been on another
// node since, or the task whose volumes it shares has changed.
func hasOutdatedMounts(old *runtime.Container, run *runtime.Spec) bool {
	for _, has := range old.Anonymous {
		if name := run.Inherited[has.Path]; !has.Shared && name != "" && name != has.Volume {
			return true
		}
	}

	isMissing := func(from, in []runtime.AnonymousMount) bool {
		return slices.ContainsFunc(from, func(m runtime.AnonymousMount) bool {
			same := func(other runtime.AnonymousMount) bool { return other.Path == m.Path && other.Volume == m.Volume }
			return m.Shared && !slices.ContainsFunc(in, same)
		})
	}
	return isMissing(run.Anonymous, old.Anonymous) || isMissing(old.Anonymous, run.Anonymous)
}
