package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// AnonymousMounts returns the anonymous volumes that a new container of slot k of j mounts on this node: those of the job, and those that
// it shares with other tasks. The driver adds the VOLUME paths of the image.
func (w *World) AnonymousMounts(j *record.Job, k record.SlotKey) (mounts []runtime.AnonymousMount) {
	inherited := w.InheritedVolumes(&j.Spec, k)
	for _, v := range j.Spec.AnonymousVolumes() {
		mount := runtime.AnonymousMount{Path: v.Target, Volume: inherited[v.Target], ReadOnly: v.ReadOnly}

		switch {
		case j.Spec.Labels[api.LabelLike] != "":
			mount.Temporary = true
		case mount.Volume == "" && (k.Slot == 0 || !RecordsAnonymous(&j.Spec, k.Slot)):
			mount.Volume = v.Source // further tasks get volumes of their own, as with Docker
		}
		mounts = append(mounts, mount)
	}

	for _, shared := range w.SharedWith(j, k) {
		for _, v := range shared.Volumes {
			taken := slices.ContainsFunc(mounts, func(m runtime.AnonymousMount) bool { return m.Path == v.Path })
			if !taken && v.Name != "" && shared.Engine == w.Engine {
				mounts = append(mounts, runtime.AnonymousMount{Path: v.Path, Volume: v.Name, ReadOnly: shared.ReadOnly, Shared: true})
			}
		}
	}
	return mounts
}

// InheritedVolumes returns, by path, the names of the volumes on this node's engine that a new container of spec at slot k goes on with.
func (w *World) InheritedVolumes(spec *api.Job, k record.SlotKey) map[string]string {
	set := w.AnonymousFor(spec, k)
	if set == nil || set.Engine != w.Engine {
		return nil
	}

	names := map[string]string{}
	for _, v := range set.Volumes {
		names[v.Path] = v.Name
	}
	return names
}

// MountsByName returns the mounts of spec without the anonymous volumes for which mounts has another volume than the job names.
func MountsByName(spec *api.Job, mounts []runtime.AnonymousMount) []api.Volume {
	return slices.DeleteFunc(slices.Clone(spec.Volumes), func(v api.Volume) bool {
		return slices.ContainsFunc(mounts, func(m runtime.AnonymousMount) bool { return m.Path == v.Target && m.Volume != v.Source })
	})
}
