package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node can fail at something about a volume while its tasks and copies go on: it cannot note what the copies have, or cannot make a
// copy of what tasks have left. It says so in the record of its volume, so that every node can tell users.

// NoteFault notes what this node keeps failing to do with a volume. An empty text says that it has succeeded.
func (m *Manager) NoteFault(volume, text string, now time.Time) {
	own := m.index.Volume(record.VolumeKey{Name: volume, Engine: m.engine})
	if text = reason.Cut(text, maxCarried); own == nil || own.Removed || own.Fault == text {
		return
	}
	if !m.awaitsDemotion(volume) && !m.holds(m.host.World(now), []string{volume}) { // other nodes may be writing the record
		return
	}
	next := *own
	next.Fault, next.Stamp = text, m.writer.Next(own.Stamp)
	m.host.Put(next.Record, now)
}

// faultOfOfWorld returns what the node of a volume keeps failing to do with it, as long as it tries, or "".
func faultOfOfWorld(w *world.World, v *record.Volume) string {
	if v.Fault == "" || !w.Node(w.NodeOfVolume(v)).Up() || !v.AwaitsDemotion && v != w.PrimaryOf(v.Key.Name) {
		return ""
	}
	if !slices.ContainsFunc(w.Index.JobsMounting(v.Key.Name), func(job string) bool { return w.Index.Jobs[job].Spec.Copies > 0 }) {
		return ""
	}
	return v.Fault
}

// whyFaultyOfWorld returns the first fault that a node has with a volume of slot k of j, or nil.
func whyFaultyOfWorld(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		for _, v := range w.Index.Volumes[name] {
			if fault := faultOfOfWorld(w, v); fault != "" {
				return reason.New(reason.VolumeFault, name, cmp.Or(v.NodeName, v.Node.Short()), fault)
			}
		}
	}
	return nil
}
