package docker

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// An image can say which directories have data (VOLUME). Docker gives each container an unnamed volume for each of
// them, unless something is mounted there, and nobody finds it again once another container follows. So orch names
// these volumes after the task and the directory, and the next container of the task on this engine mounts the same
// ones. They stay when the task is removed, as Docker's do.
//
// Earlier releases left these volumes to Docker. The containers that follow theirs take them over too.

const (
	labelPath   = "orch.path" // on a volume: the path at which the task mounts it
	labelMadeAt = "orch.made" // on such a volume: when it was created, in Unix milliseconds
	labelKeep   = "orch.keep" // on a container: the paths of the volumes that its successor inherits, separated by colons

	labelAnonymous = "orch.anonymous" // on a container: the paths of its job's anonymous volumes, separated by colons
	labelShared    = "orch.shared"    // on a container: the same for those of other tasks
)

// unnamed matches the names that Docker gives to unnamed volumes.
var unnamed = regexp.MustCompile(`^[0-9a-f]{64}$`)

// volumeName returns the name of the volume that a task mounts at target, a VOLUME directory of its image. since is the epoch since
// which the task has been on this node, so a task that was elsewhere in between gets a new volume.
func volumeName(l runtime.Labels, since uint64, target string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d %q", l.Cluster, l.Node, l.Incarnation, since, target))
	return fmt.Sprintf("orch-%s-%d-%s", l.Job, l.Slot, hex.EncodeToString(sum[:8]))
}

// keepData adds the task's anonymous volumes to the plan, and a volume for each VOLUME directory of the image. Each is that of the task's
// previous container if there was one. If the task has data, the container also gets the previous hostname: some programs name their files
// after it.
func (d *Driver) keepData(ctx context.Context, conn *engine.Conn, p *plan) error {
	if !p.keep && len(p.anonymous) == 0 {
		return nil
	}

	image, err := d.defaultsOf(ctx, conn, p.config.Image)
	if err != nil {
		return err
	}
	before, hostname, err := lastOf(ctx, conn, p.labels, p.since)
	if err != nil {
		return err
	}

	// The caller may use the plan again, so it gets copies.
	host, config := *p.host, *p.config
	host.Mounts = slices.Clone(host.Mounts)
	config.Labels = maps.Clone(config.Labels)
	p.host, p.config = &host, &config

	own, shared := p.mountAnonymous(before)
	var keeps []string
	if p.keep {
		keeps = p.mountDeclared(slices.Sorted(maps.Keys(image.volumes)), own, before)
	}
	config.Labels[labelKeep] = strings.Join(keeps, ":")
	config.Labels[labelAnonymous] = strings.Join(own, ":")
	config.Labels[labelShared] = strings.Join(shared, ":")

	hasData := p.writes || len(keeps) > 0
	sharesNetwork := host.NetworkMode.IsHost() || host.NetworkMode.IsContainer()
	if hasData && config.Hostname == "" && !sharesNetwork {
		config.Hostname = hostname
	}
	return nil
}

// mountAnonymous adds p.anonymous to the mounts, and returns the paths of those that are the task's own and of those that it shares.
// Before has the volumes of the previous container.
func (p *plan) mountAnonymous(before map[string]string) (own, shared []string) {
	for _, m := range p.anonymous {
		switch {
		case m.Temporary:
			options := &mount.VolumeOptions{NoCopy: slices.Contains(p.noCopy, m.Path)}
			p.host.Mounts = append(p.host.Mounts, mount.Mount{Type: mount.TypeVolume, Target: m.Path, VolumeOptions: options})
			continue
		case m.Shared:
			shared = append(shared, m.Path)
		default:
			own = append(own, m.Path)
		}

		if !p.mounts(m.Path) {
			p.mountTaskVolume(cmp.Or(m.Volume, before[m.Path]), m.Path, m.ReadOnly)
		}
	}
	return own, shared
}

// mountDeclared adds a volume for each of the image's VOLUME directories at which nothing is mounted. It returns their paths, and those
// among anonymous that the image declares.
func (p *plan) mountDeclared(declared, anonymous []string, before map[string]string) (keeps []string) {
	for _, target := range declared {
		target = path.Clean(target)
		switch {
		case slices.Contains(anonymous, target):
			keeps = append(keeps, target)
		case !p.mounts(target) && !p.mayLose(target):
			p.mountTaskVolume(cmp.Or(p.inherited[target], before[target]), target, false)
			keeps = append(keeps, target)
		}
	}
	return keeps
}

// mountTaskVolume mounts the volume of that name at target or, if name is "", the task's own for that path. The engine creates it if it is
// missing.
func (p *plan) mountTaskVolume(name, target string, readOnly bool) {
	p.host.Mounts = append(p.host.Mounts, mount.Mount{
		Type: mount.TypeVolume, Source: cmp.Or(name, volumeName(p.labels, p.since, target)), Target: target, ReadOnly: readOnly,
		VolumeOptions: &mount.VolumeOptions{Labels: taskVolumeLabels(p.labels, p.since, target), NoCopy: slices.Contains(p.noCopy, target)},
	})
}

// lastOf finds the task's previous container on this node, ignoring those before the epoch since. It returns the names of the volumes
// that the next container inherits from it, by path, and its hostname. Without such a container the hostname is derived from the slot.
func lastOf(
	ctx context.Context, conn *engine.Conn, of runtime.Labels, since uint64,
) (volumes map[string]string, hostname string, err error) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d", of.Cluster, of.Job, of.Slot))
	hostname = hex.EncodeToString(sum[:6])
	with := filters.NewArgs()
	for label, value := range map[string]string{
		labelCluster: of.Cluster, labelNode: string(of.Node), labelJob: of.Job, labelIncarnation: strconv.FormatInt(of.Incarnation, 10),
		labelSlot: strconv.Itoa(of.Slot),
	} {
		with.Add("label", label+"="+value)
	}
	all, err := conn.ContainerList(ctx, container.ListOptions{All: true, Filters: with})
	if err != nil {
		return nil, "", err
	}
	var last container.Summary
	for _, c := range all {
		if epoch := epochOf(c); epoch >= since && epoch < of.Epoch && (last.ID == "" || epoch > epochOf(last)) {
			last = c
		}
	}
	if last.ID == "" {
		return nil, hostname, nil
	}
	volumes = map[string]string{}
	for _, m := range slices.Concat(kept(last.Labels, last.Mounts), ofJob(of.Job, last.Labels, last.Mounts)) {
		volumes[m.Destination] = m.Name
	}
	in, err := conn.ContainerInspect(ctx, last.ID)
	if err == nil && in.Config != nil && in.Config.Hostname != "" {
		hostname = in.Config.Hostname
	}
	return volumes, hostname, nil // without an answer, the container was removed meanwhile
}

func epochOf(c container.Summary) uint64 {
	n, _ := strconv.ParseUint(c.Labels[labelEpoch], 10, 64) // readLabels has complained if that is no number
	return n
}

// kept returns those of a container's mounts that are unnamed volumes which the task's next container inherits.
func kept(labels map[string]string, mounts []container.MountPoint) []container.MountPoint {
	paths, said := labels[labelKeep]
	return slices.DeleteFunc(slices.Clone(mounts), func(m container.MountPoint) bool {
		if said {
			return !slices.Contains(strings.Split(paths, ":"), m.Destination)
		}
		// those that are not writable are copies of files of the job
		return m.Type != mount.TypeVolume || !m.RW || !unnamed.MatchString(m.Name)
	})
}

// ofJob returns those of a container's mounts that are anonymous volumes of its job. Releases up to 0.5.0 did not label them, and always
// mounted them under the name that the job gives.
func ofJob(job string, labels map[string]string, mounts []container.MountPoint) []container.MountPoint {
	paths, said := labels[labelAnonymous]
	return slices.DeleteFunc(slices.Clone(mounts), func(m container.MountPoint) bool {
		if said {
			return !slices.Contains(strings.Split(paths, ":"), m.Destination)
		}
		return m.Type != mount.TypeVolume || m.Name != api.AnonymousVolume(job, m.Destination).Source
	})
}

// anonymousIn returns the anonymous volumes that outlive in, a container of the named job, sorted by path.
func anonymousIn(job string, in container.InspectResponse) (all []runtime.AnonymousMount) {
	labels := in.Config.Labels
	inherited, own := kept(labels, in.Mounts), ofJob(job, labels, in.Mounts)
	shared := strings.Split(labels[labelShared], ":")

	for _, m := range in.Mounts {
		found := runtime.AnonymousMount{Path: m.Destination, Volume: m.Name, ReadOnly: !m.RW}
		switch {
		case slices.Contains(inherited, m):
			found.Declared = true
		case slices.Contains(own, m):
			found.Declared = slices.Contains(imageVolumes(in.Config), m.Destination)
		case slices.Contains(shared, m.Destination):
			found.Shared = true
		default:
			continue
		}
		all = append(all, found)
	}

	slices.SortFunc(all, func(a, b runtime.AnonymousMount) int { return cmp.Compare(a.Path, b.Path) })
	return all
}

// imageVolumes returns the sorted VOLUME paths of a container's image. The engine copies these into the container's configuration.
func imageVolumes(config *container.Config) (paths []string) {
	for declared := range config.Volumes {
		paths = append(paths, path.Clean(declared))
	}
	slices.Sort(paths)
	return paths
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

// mayLose reports whether target is one of the task's scratch directories or below one, so that its data need not be kept.
func (p *plan) mayLose(target string) bool {
	return slices.ContainsFunc(p.scratch, func(dir string) bool { return target == dir || strings.HasPrefix(target, dir+"/") })
}

// mounts reports whether p mounts something at that path.
func (p *plan) mounts(target string) bool {
	for at := range p.host.Tmpfs {
		if path.Clean(at) == target {
			return true
		}
	}
	return slices.ContainsFunc(p.imageMounts, func(v api.Volume) bool { return path.Clean(v.Target) == target }) ||
		slices.ContainsFunc(p.host.Mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == target })
}
