package core

import (
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Before a node starts a task that writes to directories of the node, it records that it is the
// home of the slot; for named volumes, see volume.go. If the task runs already and nobody has recorded that, as after all nodes have
// been upgraded, it does so then.

// keepPause is the pause before a node tries again to record that.
const keepPause = 5 * time.Second

// toKeep lists the paths that an attempt of this node writes to, and the volumes that no other copy may write to,
// unless the record of its home has them all. It fails if another node has the data. If the attempt is no longer this node's, it
// lists none.
func (c *Core) toKeep(k record.SlotKey, epoch uint64) ([]string, error) {
	a, j := c.index.Slot(k), c.index.Jobs[k.Job]
	if a == nil || j == nil || j.Incarnation() != k.Incarnation || a.Owner() != c.cfg.ID || a.Epoch() != epoch {
		return nil, nil
	}
	return reconcile.PathsToPin(j, a, c.index.Pins[k.Pin()], c.cfg.ID)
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
