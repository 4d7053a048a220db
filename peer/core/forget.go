package core

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const homeLooks = 1000 // a node looks for homes to be forgotten so often in that time

const homesAtOnce = 500 // and writes so many records each time

// forgetHomes notes for jobs that this node would coordinate since when they are removed, and removes their homes
// when it is time.
func (c *Core) forgetHomes(w *world.World) {
	if w.Now.Sub(c.homesAt) < c.cfg.Forget/homeLooks || !c.livesKnown(w) || !c.trustsDates(w) {
		return
	}
	c.homesAt = w.Now
	var out []*record.Pin
	for k, h := range c.index.Pins {
		next := h.Expire(c.index.Jobs[k.Job], c.cfg.Forget, w.Now)
		if next == nil || !c.index.CanRead(k.Job) || w.MayBeFenced(h) || slices.Index(world.Ranks(k.Job, api.FormatTwo, w.Nodes), c.cfg.ID) != 0 {
			continue
		}
		next.Stamp = c.writer.Next(h.Stamp)
		out = append(out, next)
	}
	slices.SortFunc(out, func(a, b *record.Pin) int { return cmp.Or(cmp.Compare(a.Key.Job, b.Key.Job), a.Key.Slot-b.Key.Slot) })
	for _, h := range out[:min(len(out), homesAtOnce)] {
		c.put(h.Record, w.Now)
	}
}
