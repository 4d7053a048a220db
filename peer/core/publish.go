package core

import (
	"cmp"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file decides when a node gossips its tags. That is costly: Serf sends each change to every node about twenty times. The other nodes
// work out a node's free resources and number of tasks from its last tags and the table (see [world.Node.Reserve]). So the node gossips new
// figures only when that gives a wrong result.

const (
	// figuresEvery is the least time between two changes of the tags that correct small errors.
	figuresEvery = 10 * time.Second
	// stoppingPerNode delays gossip about tasks that the table does not show, by this much for each node of the cluster and by figuresEvery
	// at most. Most such tasks are being stopped, and would be gone before the gossip has spread.
	stoppingPerNode = 100 * time.Millisecond
)

// publication is what a node remembers of the tags that it has gossiped.
type publication struct {
	tags      map[string]string // the latest; nil before the first
	at        time.Time         // when they were gossiped
	moreSince time.Time         // since when the node has more tasks than the others think; zero if it has not
}

// TagsToGossip returns this node's tags if the caller has to gossip them now, and otherwise nil.
func (c *Core) TagsToGossip(now time.Time) map[string]string {
	tags := c.Tags()
	if !c.tagsAreDue(tags, now) {
		return nil
	}
	c.published = publication{tags: tags, at: now}
	return tags
}

// tagsAreDue reports whether the present tags of this node have to be gossiped now.
func (c *Core) tagsAreDue(tags map[string]string, now time.Time) bool {
	last := &c.published
	moreSince := last.moreSince
	last.moreSince = time.Time{}
	if maps.Equal(last.tags, tags) {
		return false
	}
	if !world.OnlyFiguresDiffer(last.tags, tags) {
		return true
	}
	var believed, truth world.Node
	believed.ReadTags(last.tags)
	truth.ReadTags(tags)
	if c.allCorrectFigures() {
		believed.Reserve(c.index.Reserved[c.cfg.ID])
		if c.faults.Bug.KeepsFiguresToItself() {
			return false
		}
		if truth.Tasks > believed.Tasks {
			last.moreSince = cmp.Or(moreSince, now)
			if now.Sub(last.moreSince) < min(time.Duration(len(c.lastNodes))*stoppingPerNode, figuresEvery) {
				return false
			}
		}
	}
	off := believed.Free.Sub(truth.Free)
	off = off.Max(api.Resources{}.Sub(off))
	switch {
	case (believed.Tasks == 0) != (truth.Tasks == 0): // somebody may be waiting for a drain to end
		return true
	case off.CPUs*20 >= c.cfg.Capacity.CPUs || off.Memory*20 >= c.cfg.Capacity.Memory: // a twentieth of the capacity
		return true
	}
	const rounding = 1 << 20 // tags have whole MiB
	wrongLoad := off.CPUs > 0 || off.Memory > rounding || believed.Tasks != truth.Tasks
	wrongDisk := believed.DiskFree != truth.DiskFree || believed.DiskSize != truth.DiskSize
	return (wrongLoad || wrongDisk) && now.Sub(last.at) >= figuresEvery
}

// allCorrectFigures reports whether all live nodes correct gossiped figures with the table. Release 0.3.0 does not, and is
// recognized by the newest job format that it reads.
func (c *Core) allCorrectFigures() bool {
	for _, n := range c.lastNodes {
		if n.Alive && !n.CanRead(api.FormatFour) {
			return false
		}
	}
	return true
}
