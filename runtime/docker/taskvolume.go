package docker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/volume"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// TaskVolumes lists the volumes that this node has created as anonymous volumes of its tasks, sorted by name. Unnamed
// volumes that tasks have inherited from earlier releases are not listed.
func (d *Driver) TaskVolumes(ctx context.Context) (out []runtime.TaskVolume, err error) {
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		ours := filters.NewArgs(filters.Arg("label", labelCluster+"="+d.cfg.Cluster),
			filters.Arg("label", labelNode+"="+string(d.cfg.Node)))
		running, err := conn.ContainerList(ctx, container.ListOptions{Filters: ours})
		if err != nil {
			return err
		}
		used := map[string]bool{}
		for _, c := range running {
			for _, m := range c.Mounts {
				used[m.Name] = true
			}
		}
		ours.Add("label", labelPath)
		all, err := conn.VolumeList(ctx, volume.ListOptions{Filters: ours})
		if err != nil {
			return err
		}
		for _, v := range all.Volumes {
			incarnation, badIncarnation := strconv.ParseInt(v.Labels[labelIncarnation], 10, 64)
			slot, badSlot := strconv.Atoi(v.Labels[labelSlot])
			since, _ := strconv.ParseUint(v.Labels[labelEpoch], 10, 64)
			made, _ := strconv.ParseInt(v.Labels[labelMadeAt], 10, 64) // the engine gives the time of the last change
			if badIncarnation == nil && badSlot == nil {
				out = append(out, runtime.TaskVolume{
					Name: v.Name, Job: v.Labels[labelJob], Incarnation: incarnation, Slot: slot, Since: since, Path: v.Labels[labelPath],
					Made: time.UnixMilli(made), Running: used[v.Name],
				})
			}
		}
		slices.SortFunc(out, func(a, b runtime.TaskVolume) int { return cmp.Compare(a.Name, b.Name) })
		return nil
	})
	return out, err
}

// MakeTaskVolume creates v for a task that is about to move here, unless the engine has a volume of that name.
func (d *Driver) MakeTaskVolume(ctx context.Context, v runtime.TaskVolume) error {
	return d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		task := runtime.Labels{Cluster: d.cfg.Cluster, Node: d.cfg.Node, Job: v.Job, Incarnation: v.Incarnation, Slot: v.Slot}
		_, err := conn.VolumeCreate(ctx, volume.CreateOptions{Name: v.Name, Labels: taskVolumeLabels(task, v.Since, v.Path)})
		return err
	})
}

// taskVolumeLabels returns the labels of a new volume that a task mounts at target. The task has been on its node since that epoch.
func taskVolumeLabels(task runtime.Labels, since uint64, target string) map[string]string {
	return map[string]string{
		labelCluster:     task.Cluster,
		labelNode:        string(task.Node),
		labelJob:         task.Job,
		labelIncarnation: strconv.FormatInt(task.Incarnation, 10),
		labelSlot:        strconv.Itoa(task.Slot),
		labelEpoch:       strconv.FormatUint(since, 10),
		labelPath:        target,
		labelMadeAt:      strconv.FormatInt(time.Now().UnixMilli(), 10),
	}
}

// RemoveTaskVolume deletes a volume that TaskVolumes lists, with the exited containers that mount it. It is no error if the volume is
// gone.
func (d *Driver) RemoveTaskVolume(ctx context.Context, name string) error {
	return d.engine.Do(ctx, engine.RemoveTime, func(ctx context.Context, conn *engine.Conn) error {
		v, err := conn.VolumeInspect(ctx, name)
		if err == nil && (v.Labels[labelCluster] != d.cfg.Cluster ||
			v.Labels[labelNode] != string(d.cfg.Node) || v.Labels[labelPath] == "") {
			return fmt.Errorf("volume %s does not belong to a task on this node", name)
		}
		if err == nil {
			err = removeVolume(ctx, conn, d.cfg.Cluster, name)
		}
		return unlessGone(err)
	})
}
