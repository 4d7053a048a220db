package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node records that it has the data of a slot before the first task starts there, see [record.Pin] and [record.Volume].
// If that task never comes to run, as when its port is taken, there are no data: the node gives the records up,
// so that another node may start the task.

// unusedData returns the records of a slot's data on this node that no task has used yet.
func (c *Core) unusedData(a *record.Assignment) (home *record.Pin, volumes []*record.Volume) {
	if h := c.index.Pins[a.Key.Pin()]; h != nil && h.Unused && h.Node == c.cfg.ID {
		home = h
	}
	if j := c.index.Jobs[a.Key.Job]; j != nil {
		for _, name := range j.SpecFor(a).BindingVolumes(a.Key.Slot) {
			if v := c.index.Volume(record.VolumeKey{Name: name, Engine: c.engine}); v != nil && v.Unused && !v.Replica && !v.Removed {
				volumes = append(volumes, v)
			}
		}
	}
	return home, volumes
}

// settleData is called for each report about an attempt of this node. It records that a task has used the data
// here or, if the attempt has ended and never ran, gives up what no task has used.
func (c *Core) settleData(a *record.Assignment, now time.Time) {
	ran := !a.StartedAt.IsZero() || slices.ContainsFunc(c.listing.Containers, func(h action.Container) bool { return h.Key() == a.Key && !h.StartedAt.IsZero() })
	if !ran && !a.State.Final() {
		return
	}
	home, volumes := c.unusedData(a)
	if home != nil {
		next := &record.Pin{Left: home.Left, Key: home.Key, Stamp: home.Stamp}
		if ran {
			*next = *home
			next.Unused = false
		}
		next.Stamp = c.writer.Next(home.Stamp)
		c.put(next.Record, now)
	}
	for _, v := range volumes {
		next := *v
		next.Unused, next.Stamp = false, c.writer.Next(v.Stamp)
		switch {
		case ran:
			c.put(next.Record, now)
		case c.index.OthersMount(a.Key, v.Key):
		case int64(v.Stamp.Major) < c.cfg.Started.UnixMilli(): // a task may have written to it before an earlier agent could record that
			c.put(c.writer.Withdraw(v).Record, now)
		default: // it has at most what the engine has copied from the image
			c.put(c.writer.Remove(v).Record, now)
		}
	}
}
