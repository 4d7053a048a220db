package core

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// A home that was lost may have written to its volumes after their last copy, and another node has taken over with that copy. When
// the earlier home is back, it keeps what it has written in a volume of another name, until a person removes it. Then it can have a
// copy again.

// PutAside has this node keep what it has written to a volume before another node took over.
type PutAside struct{ Volume string }

func (a PutAside) String() string { return "keep the later data of " + a.Volume }

// putAside lists the volumes of which this node may have later data than their home.
func (c *Core) putAside(w *World) (out []Action) {
	for k, v := range c.index.copies {
		home := usedOf(c.index.volumes[k.Name])
		if k.Engine != c.engine || !v.Ahead || v.Removed || home == nil || home.Came == nil || w.firstWith(v) != c.cfg.ID || w.Now.Before(c.asideAt[k.Name]) || c.usesVolume(k.Name) {
			continue
		}
		c.asideAt[k.Name] = w.Now.Add(discardPause)
		out = append(out, PutAside{k.Name})
	}
	slices.SortFunc(out, func(a, b Action) int { return strings.Compare(a.String(), b.String()) })
	return out
}

// usesVolume reports whether a container of this node may still write to a volume.
func (c *Core) usesVolume(name string) bool {
	return slices.ContainsFunc(c.containers, func(h Held) bool {
		j := c.index.jobs[h.Labels.Job]
		return h.State != runtime.Exited && (j == nil || slices.Contains(j.Spec.BindingVolumes(h.Labels.Slot), name))
	})
}

func (f *Flow) putAside(a PutAside) {
	c, v := f.core, f.core.index.volume(VolumeKey{a.Volume, f.core.engine})
	home := usedOf(c.index.volumes[a.Volume])
	if v == nil || !v.Ahead || home == nil || home.Came == nil {
		return
	}
	e := &SetAside{Volume: a.Volume, As: asideName(a.Volume, c.cfg.Name, home.Came.At), Life: home.Came.At.UnixMilli(), Moment: home.Came.Moment}
	if err := f.do(e); err != nil {
		c.log.WithError(err).WithField("volume", a.Volume).Warn("what this node has written last cannot be kept under another name yet, trying again")
		return
	}
	var next []*VolumeCopy
	if e.Kept {
		c.log.WithField("volume", a.Volume).Warnf("this node has written to the volume after its last copy: that is kept in the volume %s", e.As)
		next = append(next, &VolumeCopy{Node: c.cfg.ID, Name: c.cfg.Name, Driver: "local", Made: e.Life, Key: VolumeKey{e.As, c.engine}, Stamp: c.firstStamp(uint64(e.Life))})
	}
	if now := c.index.volume(v.Key); now != nil && now.Ahead {
		left := *now
		left.Ahead, left.Stamp = false, c.nextStamp(now.Stamp)
		next = append(next, &left)
	}
	_, _ = f.storeVolumes(next...) // if too few disks have them, they are in the table of this node all the same
}

// asideName returns the name of the volume that keeps what a node has written last, such as "pgdata.n1-20261222-120410".
func asideName(volume, node string, left time.Time) string {
	const most = 50 // bytes of each of the two names, so that there is room for both
	return volume[:min(len(volume), most)] + "." + node[:min(len(node), most)] + "-" + left.UTC().Format("20060102-150405")
}

// SetAside keeps the data of a volume on this node in a new volume with the name As, if it has changed since a moment that a copy
// shows. It can be repeated.
type SetAside struct {
	Volume, As string
	Life       int64 // that the engine notes with the new volume
	Moment     time.Time

	Kept bool // there was something to keep
}
