package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// SetEngine says which id the container engine of this node has, or "" if that is not known yet.
func (c *Core) SetEngine(id string) {
	c.engine = id
	c.volumes.SetEngine(id)
}

// ToMake is a named volume that a node has to make before it starts a task.
type ToMake struct {
	api.Volume
	Project     string         // of the job
	Incarnation int64          // of the copy, in Unix ms; the engine notes it with a new volume
	Find        bool           // the engine must have the volume, since it had it before or others have it on the network
	Discard     action.Discard // of a removed copy that the engine may still have; its Made is 0 if there is none
}

// volumesToMake lists the named volumes that the engine may not have yet, and that an attempt of
// this node needs. It fails if other nodes have one of them. If the attempt is no longer this
// node's, it lists none.
func (c *Core) volumesToMake(k record.SlotKey, epoch uint64, now time.Time) ([]ToMake, error) {
	a, j := c.index.Slot(k), c.index.Jobs[k.Job]
	if a == nil || j == nil || j.Incarnation() != k.Incarnation || a.Owner() != c.cfg.ID || a.Epoch() != epoch {
		return nil, nil
	}
	return c.volumesFor(j.SpecFor(a), k.Slot, now)
}

// volumesFor is volumesToMake for the task of spec with that index.
func (c *Core) volumesFor(spec *api.Job, index int, now time.Time) ([]ToMake, error) {
	binding := spec.BindingVolumes(index)
	var out []ToMake
	for _, v := range spec.NamedVolumes(index) {
		if c.engine == "" {
			return nil, fmt.Errorf("volume %s: the container engine has not answered yet", v.Source)
		}
		key, copies := record.VolumeKey{Name: v.Source, Engine: c.engine}, c.index.Volumes[v.Source]
		own, used := c.index.Volume(key), record.PrimaryOf(copies)
		had := false
		if slices.Contains(binding, v.Source) && used != nil {
			if used.Key != key {
				return nil, action.ElsewhereError{Why: c.view(now).DescribeVolume(used)}
			}
			if had = !used.MayBeEmpty; had && used.Driver != "" {
				continue
			}
		}
		m := ToMake{Volume: v, Project: spec.Project(), Incarnation: c.index.NextIncarnation(key, now)}
		m.Find = had || !v.Anywhere() && len(copies) > 0 && copies[0].Shared && !spec.StaysOnNode(v.Source)
		switch {
		case own == nil:
		case own.Removed && c.index.MissedBy(own) == nil:
			m.Discard = action.DiscardOf(own)
		case own.Removed: // it is about to be taken back
		default:
			m.Incarnation = int64(own.Stamp.Major)
		}
		out = append(out, m)
	}
	return out, nil
}

// Made is what an engine says of a volume that it was asked to make.
type Made struct {
	ToMake
	runtime.Volume
}

// recordVolumes returns the records of volumes that the engine of this node has now, without those
// that the table has already. They have to be on as many disks as Disks says before the task starts.
func (c *Core) recordVolumes(made []Made) (out []*record.Volume) {
	for _, m := range made {
		v := &record.Volume{Node: c.cfg.ID, NodeName: c.cfg.Name, Shared: m.Shared, Incarnation: m.Made, Key: record.VolumeKey{Name: m.Source, Engine: c.engine}, Driver: cmp.Or(m.Driver, "local"), Options: m.Options}
		if v.Driver != "local" && len(v.Options) == 0 {
			v.Options = m.ToMake.Options // Docker does not know how its plugins made volumes from other machines
		}
		v.Project, v.Stamp = cmp.Or(c.index.ProjectOfVolume(m.Source), m.Project), c.writer.First(uint64(m.Incarnation))
		if old := c.index.Volume(v.Key); old == nil || old.Removed {
			v.Unused = m.Made == m.Incarnation // else the engine had it already
		} else {
			if !old.MayBeEmpty && old.Priority != record.GivenUp && old.Driver != "" && old.Shared == v.Shared {
				continue
			}
			v.Priority, v.Stamp = max(old.Priority, 0), c.writer.Next(old.Stamp)
		}
		out = append(out, v)
	}
	return out
}

// withdrawVolumes returns the removals of the volumes which this node has just made for a task, if another
// node made one of them at the same time and a moment earlier. The task has to run there, and would find
// the others here. It keeps those that another task here may use.
func (c *Core) withdrawVolumes(k record.SlotKey, made []Made) (out []*record.Volume) {
	if !slices.ContainsFunc(made, func(m Made) bool {
		used := record.PrimaryOf(c.index.Volumes[m.Source])
		return used != nil && used.Key.Engine != c.engine
	}) {
		return nil
	}
	for _, m := range made {
		v := c.index.Volume(record.VolumeKey{Name: m.Source, Engine: c.engine})
		if v == nil || v.Removed || m.Made != m.Incarnation || int64(v.Stamp.Major) != m.Incarnation || c.index.OthersMount(k, v.Key) {
			continue
		}
		out = append(out, c.writer.Withdraw(v))
	}
	return out
}

// VolumesHere lists the named volumes that the engine of this node must have for slots of a job.
func (c *Core) VolumesHere(job string, slots []int) (names []string) {
	j := c.index.Jobs[job]
	if j == nil || c.engine == "" {
		return nil
	}
	for _, i := range slots {
		for _, name := range j.Spec.BindingVolumes(i) {
			if used := record.PrimaryOf(c.index.Volumes[name]); used != nil && used.Key.Engine == c.engine && !used.MayBeEmpty && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// NewVolumes lists the named volumes that bind the called slots and that no record is about. An
// engine may have them all the same, from before the cluster was made.
func (c *Core) NewVolumes(call bidding.Call) (names []string) {
	for _, i := range call.Slots {
		for _, name := range call.Job.BindingVolumes(i) {
			if len(c.index.Volumes[name]) == 0 && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
