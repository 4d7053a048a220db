package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// liftFences says of removed jobs that none of their containers is left on this node.
func (c *Core) liftFences(l *reconcile.State, now time.Time) {
	if len(l.Unlisted) > 0 {
		return // an engine may have containers that it has not listed
	}
	for k, h := range c.index.Pins {
		if h.Node != c.cfg.ID || !slices.ContainsFunc(h.Sources, func(s string) bool { return !record.IsPath(s) }) || c.runsAt(k, h) {
			continue
		}
		next := *h
		next.Sources = slices.DeleteFunc(slices.Clone(h.Sources), func(s string) bool { return !record.IsPath(s) })
		if len(next.Sources) == 0 {
			next.Node, next.NodeName = "", ""
		}
		next.Stamp = c.writer.Next(h.Stamp)
		c.put(next.Record, now)
	}
}

// runsAt reports whether the job of a home goes on, or a container of it is left here or may be on its way.
func (c *Core) runsAt(k record.PinKey, h *record.Pin) bool {
	j := c.index.Jobs[k.Job]
	if !c.index.CanRead(k.Job) || j != nil && !j.Removed && h.OfIncarnation(j.Slot(k.Slot)) {
		return true
	}
	for slot, m := range c.slots {
		if slot.Pin() == k && m.work != nil {
			return true
		}
	}
	return slices.ContainsFunc(c.listing.Containers, func(held action.Container) bool { return held.Key().Pin() == k && held.State != runtime.Exited })
}
