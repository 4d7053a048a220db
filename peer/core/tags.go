package core

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Limits in bytes, so that all tags fit beside their names and what gossip adds.
const (
	tagRoom  = 397 // for all values together
	maxFault = 120
	maxZone  = 128

	oldAgentsRoom = 8 // for that tag with its name, which tagRoom does not allow for
)

// Tags returns the tags that this node gossips about itself: its name, state, drivers, free resources and the like.
func (c *Core) Tags() map[string]string {
	var drivers, faults []string
	for _, name := range c.cfg.Drivers {
		if why := c.driverFaults[name]; why != "" {
			faults = append(faults, name+": "+why)
		} else {
			drivers = append(drivers, name)
		}
	}
	ledger, tasks := c.Ledger()
	tags := map[string]string{
		world.TagName: c.cfg.Name, world.TagVersion: world.EncodeVersion(c.cfg.Version, c.cfg.Commit), world.TagState: c.state(),
		world.TagDrivers: strings.Join(drivers, ","), world.TagAllow: strings.Join(c.cfg.Allow, ","),
		world.TagCapacity: world.EncodeResources(c.cfg.Capacity),
		world.TagFree:     world.EncodeResources(ledger.Free()), world.TagTasks: strconv.Itoa(tasks), world.TagZone: c.zone(),
		world.TagReads: strconv.Itoa(record.Format), world.TagKeeps: "3", world.TagTableLost: "", world.TagStale: "",
		world.TagDisk: world.EncodeDisk(c.disk.Disk, c.disk.shortage),
	}
	if c.loss != nil {
		tags[world.TagTableLost] = "1"
	}
	if c.acts() && c.wasStale() {
		tags[world.TagStale] = "1"
	}
	if c.cfg.Snap {
		tags[world.TagSnap] = "1"
	}
	room := tagRoom
	for _, v := range tags {
		room -= len(v)
	}
	if c.oldAgents > 0 && room >= oldAgentsRoom {
		tags[world.TagOldAgents] = strconv.Itoa(c.oldAgents)
		room -= oldAgentsRoom
	}
	tags[world.TagFault] = reason.Shorten(strings.Join(faults, "; "), min(room, maxFault))
	return tags
}

// SetOldAgents records how many agents of this node stay for their connections after a reload.
func (c *Core) SetOldAgents(count int) { c.oldAgents = count }

// SetDriverFault records why a driver cannot be used. An empty text says that it can.
func (c *Core) SetDriverFault(driver, why string) { c.driverFaults[driver] = why }

// DriverFault returns why a driver cannot be used, or "".
func (c *Core) DriverFault(driver string) string { return c.driverFaults[driver] }

func (c *Core) hasDriver(name string) bool { return slices.Contains(c.cfg.Drivers, name) }

// codeDiskFull is the code of the refusal of a node whose disk is full.
const codeDiskFull = "disk_full"

// SetDisk records how much room the disk with this node's data directory has now.
func (c *Core) SetDisk(d world.Disk) { c.disk = diskState{d, d.Shortage(c.disk.shortage)} }

// Disk returns what [Core.SetDisk] has last recorded.
func (c *Core) Disk() world.Disk { return c.disk.Disk }

// DiskFull reports whether the disk of this node counts as full.
func (c *Core) DiskFull() bool { return c.disk.shortage != "" }

// refuseIfFull returns the refusal of all tasks if the disk is full, or nil.
func (c *Core) refuseIfFull() *api.Refusal {
	if !c.DiskFull() {
		return nil
	}
	return &api.Refusal{
		Code: codeDiskFull, Retry: bidding.RetryAfter, After: api.Duration(2 * time.Second),
		Reason: reason.New(reason.DiskFullRefuse).String(),
	}
}

// diskState is the last measurement of this node's disk, and what it is short of, if anything.
type diskState struct {
	world.Disk
	shortage world.Shortage
}

// A tagCache has the parsed tags of each node. Each view of the nodes needs them, and they seldom change.
type tagCache map[api.NodeID]*parsedTags

type parsedTags struct {
	revision uint64
	node     world.Node
}

// node returns a node that has only the ID of m and what its tags say. The caller must not change it.
func (cache tagCache) node(m *members.Member) *world.Node {
	id := api.NodeID(m.ID)
	p := cache[id]
	if p == nil || m.Revision == 0 || p.revision != m.Revision {
		p = &parsedTags{m.Revision, world.Node{ID: id}}
		p.node.ReadTags(m.Tags)
		cache[id] = p
	}
	return &p.node
}
