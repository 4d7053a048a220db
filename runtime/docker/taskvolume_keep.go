package docker

import (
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
	"time"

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
)

// unnamed matches the names that Docker gives to unnamed volumes.
var unnamed = regexp.MustCompile(`^[0-9a-f]{64}$`)

// volumeName returns the name of the volume that a task mounts at target, a VOLUME directory of its image. since is the epoch since
// which the task has been on this node, so a task that was elsewhere in between gets a new volume.
func volumeName(l runtime.Labels, since uint64, target string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d %q", l.Cluster, l.Node, l.Incarnation, since, target))
	return fmt.Sprintf("orch-%s-%d-%s", l.Job, l.Slot, hex.EncodeToString(sum[:8]))
}

// keepData adds a volume to the plan for each VOLUME directory of the image, which is that of the task's previous container if there was
// one. If the task has data, the container also gets the previous hostname: some programs name their files after it.
func keepData(ctx context.Context, conn *engine.Conn, p *plan) error {
	if !p.keep {
		return nil
	}
	in, err := conn.ImageInspect(ctx, p.config.Image)
	if err != nil || in.Config == nil {
		return err
	}
	before, hostname, err := lastOf(ctx, conn, p.labels, p.since)
	if err != nil {
		return err
	}
	host, config := *p.host, *p.config
	host.Mounts = slices.Clone(host.Mounts)
	var keeps []string
	for _, target := range slices.Sorted(maps.Keys(in.Config.Volumes)) {
		target = path.Clean(target)
		if p.mounts(target) || p.mayLose(target) {
			continue
		}
		name, known := before[target]
		if !known {
			name = volumeName(p.labels, p.since, target)
		}
		labels := map[string]string{
			labelCluster: p.labels.Cluster, labelNode: string(p.labels.Node), labelJob: p.labels.Job,
			labelIncarnation: strconv.FormatInt(p.labels.Incarnation, 10),
			labelSlot:        strconv.Itoa(p.labels.Slot), labelEpoch: strconv.FormatUint(p.since, 10), labelPath: target,
			labelMadeAt: strconv.FormatInt(time.Now().UnixMilli(), 10),
		}
		host.Mounts = append(host.Mounts, mount.Mount{
			Type: mount.TypeVolume, Source: name, Target: target, VolumeOptions: &mount.VolumeOptions{Labels: labels},
		})
		keeps = append(keeps, target)
	}
	config.Labels = maps.Clone(config.Labels)
	config.Labels[labelKeep] = strings.Join(keeps, ":")
	hasData := p.writes || len(keeps) > 0
	sharesNetwork := host.NetworkMode.IsHost() || host.NetworkMode.IsContainer()
	if hasData && config.Hostname == "" && !sharesNetwork {
		config.Hostname = hostname
	}
	p.host, p.config = &host, &config
	return nil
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
	for _, m := range kept(last.Labels, last.Mounts) {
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

// keptIn returns the sorted paths of the unnamed volumes that the task's next container inherits from the container in.
func keptIn(in container.InspectResponse) (paths []string) {
	for _, m := range kept(in.Config.Labels, in.Mounts) {
		paths = append(paths, m.Destination)
	}
	slices.Sort(paths)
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
