package fake

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// anonymousOf returns the anonymous volumes of a new container whose image declares those VOLUME paths, sorted by path. The caller holds
// d.mu.
func (d *Driver) anonymousOf(spec runtime.Spec, declared []string) (mounts []runtime.AnonymousMount) {
	before := d.inheritance(spec)
	nameAt := func(path, given string) string {
		l := spec.Labels
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d %q", l.Cluster, l.Node, l.Incarnation, spec.Since, path))
		return cmp.Or(given, before[path], fmt.Sprintf("orch-%s-%d-%x", l.Job, l.Slot, sum[:8]))
	}

	for _, m := range spec.Anonymous {
		if !m.Temporary {
			m.Volume = nameAt(m.Path, m.Volume)
			m.Declared = spec.Keep && !m.Shared && slices.Contains(declared, m.Path)
			mounts = append(mounts, m)
		}
	}
	for _, path := range declared {
		if spec.Keep && !isTaken(spec, path) {
			mounts = append(mounts, runtime.AnonymousMount{Path: path, Volume: nameAt(path, spec.Inherited[path]), Declared: true})
		}
	}

	slices.SortFunc(mounts, func(a, b runtime.AnonymousMount) int { return cmp.Compare(a.Path, b.Path) })
	return mounts
}

// isTaken reports whether spec mounts something at path, or has declared it as scratch.
func isTaken(spec runtime.Spec, path string) bool {
	mounted := slices.ContainsFunc(spec.Access.Volumes, func(v api.Volume) bool { return v.Target == path })
	anonymous := slices.ContainsFunc(spec.Anonymous, func(m runtime.AnonymousMount) bool { return m.Path == path })
	scratch := slices.ContainsFunc(spec.Scratch, func(dir string) bool { return strings.HasPrefix(path+"/", dir+"/") })
	return mounted || anonymous || scratch
}

// inheritance returns, by path, the anonymous volumes of the task's previous container. Containers from before spec.Since do not count.
// The caller holds d.mu.
func (d *Driver) inheritance(spec runtime.Spec) map[string]string {
	own := spec.Labels

	var last runtime.Container
	for _, id := range slices.Sorted(maps.Keys(d.containers)) {
		l := d.containers[id].Labels
		sameTask := l.Job == own.Job && l.Incarnation == own.Incarnation && l.Slot == own.Slot
		earlier := l.Epoch >= spec.Since && l.Epoch < own.Epoch
		if sameTask && earlier && l.Epoch >= last.Labels.Epoch {
			last = d.containers[id].Container
		}
	}

	names := map[string]string{}
	for _, m := range last.Anonymous {
		if !m.Shared {
			names[m.Path] = m.Volume
		}
	}
	return names
}

// declaredPaths returns the paths of those mounts that the image declares.
func declaredPaths(mounts []runtime.AnonymousMount) (paths []string) {
	for _, m := range mounts {
		if m.Declared {
			paths = append(paths, m.Path)
		}
	}
	return paths
}

// TaskVolumes returns the anonymous volumes of the containers that no job names, sorted by name.
func (d *Driver) TaskVolumes(ctx context.Context) (out []runtime.TaskVolume, _ error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	byName := map[string]runtime.TaskVolume{}
	for _, id := range slices.Sorted(maps.Keys(d.containers)) {
		c := d.containers[id]
		for _, m := range c.Anonymous {
			if _, named := d.volumes[m.Volume]; named || m.Shared {
				continue
			}

			l := c.Labels
			byName[m.Volume] = runtime.TaskVolume{
				Name: m.Volume, Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot, Since: l.Epoch, Path: m.Path, Made: c.StartedAt,
				Running: c.State == runtime.Running || byName[m.Volume].Running,
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(byName)) {
		out = append(out, byName[name])
	}
	return out, ctx.Err()
}

// RemoveTaskVolume does nothing, since such a volume goes with its containers.
func (d *Driver) RemoveTaskVolume(ctx context.Context, _ string) error { return ctx.Err() }
