package core

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// forgetDismissals removes the dismissals of alerts whose jobs, volumes or nodes are gone.
func (c *Core) forgetDismissals(w *world.World) {
	var gone []*record.Dismissal
	for k, d := range c.index.Dismissals {
		if !d.Removed && c.subjectGone(w, k) {
			gone = append(gone, d)
		}
	}
	slices.SortFunc(gone, func(a, b *record.Dismissal) int { return cmp.Compare(a.Key.Record(), b.Key.Record()) })
	for _, d := range gone {
		// A node of an earlier release may rank first and do nothing, so each node writes the tombstone if none has arrived yet.
		c.put((&record.Dismissal{Key: d.Key, Stamp: c.writer.Removal(d.Stamp), Removed: true}).Record, w.Now)
	}
}

// subjectGone reports whether the job, volume or node that k names was removed, or is unknown although this node knows the whole table.
func (c *Core) subjectGone(w *world.World, k record.DismissalKey) bool {
	if k.OfNode() {
		m := c.index.Members[api.NodeID(k.Name)]
		return m != nil && m.Removed || m == nil && c.incarnationsKnown(w)
	}
	if k.OfVolume() {
		return len(c.index.Volumes[k.Name]) == 0 && c.incarnationsKnown(w)
	}
	if j := c.index.Jobs[k.Name]; j != nil {
		return j.Removed && c.index.CanRead(k.Name)
	}
	return c.index.CanRead(k.Name) && c.incarnationsKnown(w)
}
