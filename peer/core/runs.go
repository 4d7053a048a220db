package core

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// forgetRuns removes the records of jobs that this node would coordinate, and that were removed since.
func (c *Core) forgetRuns(w *world.World) {
	var gone []*record.Runs
	for name, r := range c.index.Runs {
		j := c.index.Jobs[name]
		if r.Removed || !c.index.CanRead(name) || j == nil && !c.livesKnown(w) || j != nil && !j.Removed && j.Incarnation() <= int64(r.Stamp.Major) {
			continue
		}
		if c.index.AwaitsRuns(name, w.Now) {
			continue
		}
		if ranks := world.Ranks(name, record.Format, w.Nodes); len(ranks) > 0 && ranks[0] == c.cfg.ID {
			gone = append(gone, r)
		}
	}
	slices.SortFunc(gone, func(a, b *record.Runs) int { return cmp.Compare(a.Job, b.Job) })
	for _, r := range gone {
		c.put((&record.Runs{Job: r.Job, Stamp: c.writer.Next(r.Stamp), Removed: true}).Record, w.Now)
	}
}
