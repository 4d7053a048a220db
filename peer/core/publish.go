package core

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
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

// Publisher makes the tags that this node gossips about itself, and remembers which of them the other nodes have.
type Publisher struct {
	*basis
	table     *Table
	machine   *Machine
	phase     *Phase
	ledger    *Ledger
	peers     *Peers
	freshness *Freshness

	published publication
	oldAgents int // how many agents stay for their connections after a reload
}

// publication is what a node remembers of the tags that it has gossiped.
type publication struct {
	tags      map[string]string // the latest; nil before the first
	at        time.Time         // when they were gossiped
	moreSince time.Time         // since when the node has more tasks than the others think; zero if it has not
}

// TagsToGossip returns this node's tags if the caller has to gossip them now, and otherwise nil.
func (p *Publisher) TagsToGossip(now time.Time) map[string]string {
	tags := p.Tags()
	if !p.tagsAreDue(tags, now) {
		return nil
	}
	p.published = publication{tags: tags, at: now}
	return tags
}

// tagsAreDue reports whether the present tags of this node have to be gossiped now.
func (p *Publisher) tagsAreDue(tags map[string]string, now time.Time) bool {
	last := &p.published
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
	if p.allCorrectFigures() {
		believed.Reserve(p.index.Reserved[p.cfg.ID])
		if p.faults.Bug == planted.KeepsFiguresToItself {
			return false
		}
		if truth.Tasks > believed.Tasks {
			last.moreSince = cmp.Or(moreSince, now)
			if now.Sub(last.moreSince) < min(time.Duration(len(p.peers.lastNodes))*stoppingPerNode, figuresEvery) {
				return false
			}
		}
	}

	off := believed.Free.Sub(truth.Free)
	off = off.Max(api.Resources{}.Sub(off))
	switch {
	case (believed.Tasks == 0) != (truth.Tasks == 0): // somebody may be waiting for a drain to end
		return true
	case off.CPUs*20 >= p.cfg.Capacity.CPUs || off.Memory*20 >= p.cfg.Capacity.Memory: // a twentieth of the capacity
		return true
	}

	const rounding = 1 << 20 // tags have whole MiB
	wrongLoad := off.CPUs > 0 || off.Memory > rounding || believed.Tasks != truth.Tasks
	wrongDisk := believed.DiskFree != truth.DiskFree || believed.DiskSize != truth.DiskSize
	return (wrongLoad || wrongDisk) && now.Sub(last.at) >= figuresEvery
}

// allCorrectFigures reports whether all live nodes correct gossiped figures with the table. Release 0.3.0 does not, and is
// recognized by the newest job format that it reads.
func (p *Publisher) allCorrectFigures() bool {
	for _, n := range p.peers.lastNodes {
		if n.Alive && !n.CanRead(api.FormatFour) {
			return false
		}
	}
	return true
}

// Limits in bytes, so that all tags fit beside their names and what gossip adds.
const (
	tagRoom  = 397 // for all values together
	maxFault = 120
	maxZone  = 128

	oldAgentsRoom = 8 // for that tag with its name, which tagRoom does not allow for
)

// Tags returns the tags that this node gossips about itself: its name, state, drivers, free resources and the like.
func (p *Publisher) Tags() map[string]string {
	var drivers, faults []string
	for _, name := range p.cfg.Drivers {
		if why := p.machine.driverFaults[name]; why != "" {
			faults = append(faults, name+": "+why)
		} else {
			drivers = append(drivers, name)
		}
	}

	ledger, tasks := p.ledger.Committed()
	tags := map[string]string{
		world.TagName: p.cfg.Name, world.TagVersion: world.EncodeVersion(p.cfg.Version, p.cfg.Commit), world.TagState: p.phase.state(),
		world.TagDrivers: strings.Join(drivers, ","), world.TagAllow: strings.Join(p.cfg.Allow, ","),
		world.TagCapacity: world.EncodeResources(p.cfg.Capacity),
		world.TagFree:     world.EncodeResources(ledger.Free()), world.TagTasks: strconv.Itoa(tasks), world.TagZone: p.machine.zone(),
		world.TagReads: strconv.Itoa(record.Format), world.TagKeeps: "3", world.TagTableLost: "", world.TagStale: "",
		world.TagDisk: world.EncodeDisk(p.machine.disk.Disk, p.machine.disk.shortage),
	}

	if p.table.loss != nil {
		tags[world.TagTableLost] = "1"
	}
	if p.phase.acts() && p.freshness.wasStale() {
		tags[world.TagStale] = "1"
	}
	if p.cfg.Snap {
		tags[world.TagSnap] = "1"
	}

	room := tagRoom
	for _, v := range tags {
		room -= len(v)
	}
	if p.oldAgents > 0 && room >= oldAgentsRoom {
		tags[world.TagOldAgents] = strconv.Itoa(p.oldAgents)
		room -= oldAgentsRoom
	}

	tags[world.TagFault] = reason.Shorten(strings.Join(faults, "; "), min(room, maxFault))
	return tags
}

// SetOldAgents records how many agents of this node stay for their connections after a reload.
func (p *Publisher) SetOldAgents(count int) { p.oldAgents = count }
