package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Before a node starts a task that writes to directories of the node, it records that it is the
// home of the slot; for named volumes, see volume.go. If the task runs already and nobody has recorded that, as after all nodes have
// been upgraded, it does so then.

// keepPause is the pause before a node tries again to record that.
const keepPause = 5 * time.Second

// keep records that this node has the data of a task that runs here, if no record says so.
func (l *Local) keep(k record.SlotKey, a *record.Assignment) []action.Action {
	if l.Homes == nil || l.Volumes == nil {
		return nil
	}
	paths, err := toKeep(l.Jobs[k.Job], a, l.Homes(k.Pin()), l.Self)
	spec := l.Jobs[k.Job].SpecFor(a)
	unrecorded := slices.ContainsFunc(spec.BindingVolumes(k.Slot), func(name string) bool { return len(l.Volumes(name)) == 0 }) ||
		slices.ContainsFunc(spec.NamedVolumes(k.Slot), func(v api.Volume) bool { return slices.ContainsFunc(l.Volumes(v.Source), l.lacksDriver) })
	if err != nil || len(paths) == 0 && !unrecorded && (l.NewDisks == nil || !l.NewDisks(k)) {
		return nil // if another node has the data, the coordinator moves the task
	}
	return []action.Action{action.RecordData{Key: k, Epoch: a.Epoch()}}
}

// lacksDriver reports whether this node wrote the record of a volume when it ran an earlier release, which did not
// say how the volume was made.
func (l *Local) lacksDriver(v *record.Volume) bool {
	return v.Node == l.Self && v.Driver == "" && !v.MayBeEmpty && v.Priority != record.GivenUp
}

// dataInUse reports whether a task of an earlier job of that name, which is being stopped, still
// writes to the data of slot k.
func (l *Local) dataInUse(k record.SlotKey) bool {
	return l.Jobs[k.Job].Spec.Writes() && slices.ContainsFunc(l.Containers, func(h action.Container) bool {
		return h.Key().Pin() == k.Pin() && h.Labels.Life != k.Incarnation && h.State != runtime.Exited
	})
}

// toKeep lists the paths that an attempt of this node writes to, and the volumes that no other copy may write to,
// unless h, the record of the home, has them all. It fails if another node has the data.
func toKeep(j *record.Job, a *record.Assignment, h *record.Pin, self api.NodeID) ([]string, error) {
	spec := j.SpecFor(a)
	paths := slices.Concat(spec.Data(), record.FencedVolumes(spec, a.Key.Slot), h.MovedAway(spec, a.Key.Slot, self))
	switch {
	case len(paths) == 0 || j.Lifecycle().Global:
		return nil, nil
	case h == nil || h.Node == "":
		return paths, nil
	case h.Node != self && len(h.Holds(spec)) > 0:
		return nil, action.ElsewhereError{Why: h.Describe(spec)}
	case h.Node != self || len(paths) > len(spec.Data()) && !h.OfIncarnation(a.Key) || slices.ContainsFunc(paths, func(path string) bool { return !slices.Contains(h.Sources, path) && !slices.Contains(h.Shared, path) }):
		return paths, nil
	}
	return nil, nil
}

// toKeep lists the paths that an attempt of this node writes to, and the volumes that no other copy may write to,
// unless the record of its home has them all. It fails if another node has the data. If the attempt is no longer this node's, it
// lists none.
func (c *Core) toKeep(k record.SlotKey, epoch uint64) ([]string, error) {
	a, j := c.index.Slot(k), c.index.Jobs[k.Job]
	if a == nil || j == nil || j.Incarnation() != k.Incarnation || a.Owner() != c.cfg.ID || a.Epoch() != epoch {
		return nil, nil
	}
	return toKeep(j, a, c.index.Pins[k.Pin()], c.cfg.ID)
}

// homeRecord returns the record that makes this node the home of a slot. Local are the volumes of toKeep, and the paths that only
// this node has, shared those that others have too. The record has to be on as many disks as Disks
// says before the attempt starts.
func (c *Core) homeRecord(k record.SlotKey, epoch uint64, local, shared []string, now time.Time) (gossip.Record, error) {
	h := &record.Pin{Node: c.cfg.ID, NodeName: c.cfg.Name, Sources: local, Shared: shared, Unused: true, Key: k.Pin()}
	h.Stamp = gossip.Stamp{Major: uint64(k.Incarnation), Mid: record.PinMid(k, epoch), Minor: 1, Writer: string(c.writer)} // above all records that were forgotten
	if old := c.index.Pins[h.Key]; old != nil {
		again := old.Stamp.Mid == h.Stamp.Mid
		h.Unused, h.Left = old.Node != c.cfg.ID || old.Unused, record.WithoutNode(old.Left, c.cfg.ID)
		if h.Stamp.Major = old.Stamp.Major; again {
			h.Stamp.Minor = old.Stamp.Minor + 1
		}
		if h.Stamp.Compare(old.Stamp) <= 0 {
			h.Stamp.Major++ // the old record is of a life that nobody remembers
		}
	}
	return h.Record(now)
}
