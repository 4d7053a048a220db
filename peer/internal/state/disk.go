package state

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime/disk"
)

// diskEvery is how often a node looks how much room its disk has.
const diskEvery = time.Second

// The table has a reserve of tableReserve bytes, or of a share of a small disk. That is enough for thousands of changes.
const (
	tableReserve = 4 << 20
	reserveShare = 16
)

// room returns the room on the disk with the data directory, or zero if it is not known. Nodes in virtual time do not look, so
// that they do not depend on the machine that runs them.
func (p *State) room() disk.Room {
	if p.Config.Host != nil {
		return disk.Room{}
	}
	r, _ := disk.RoomAt(p.Config.Dir.Path) // a disk that has failed ends the node at its next write
	return r
}

// reserve returns the size of the table's reserve in bytes.
func (p *State) reserve() int64 { return min(tableReserve, p.room().Size/reserveShare) }

// diskCounts reports whether other nodes may count this node's disk for their writes.
func (p *State) diskCounts() bool { return p.member.Load() && !p.full.Load() }

// WatchDisk keeps telling the core how much room the disk has, until ctx ends.
func (p *State) WatchDisk(ctx context.Context) error {
	tick := time.NewTicker(diskEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			p.lookAtDisk()
		}
	}
}

// lookAtDisk tells the core how much room the disk has, and logs when it becomes full or has room again.
func (p *State) lookAtDisk() {
	r := p.room()
	d := world.Disk{Free: r.Free, Size: r.Size, FreeInodes: r.FreeInodes, Inodes: r.Inodes, Unwritten: p.Replica.DiskFull() != nil}
	if d == (world.Disk{}) && !p.full.Load() {
		return
	}
	p.Lock()
	p.Core.SetDisk(d)
	full := p.Core.DiskFull()
	p.Unlock()
	if p.full.Swap(full) == full {
		return
	}
	if log := p.Log.WithField("dir", p.Config.Dir.Path); full {
		log.Warn("the disk is full: this node takes no new tasks until there is room")
	} else {
		log.Info("the disk has room again")
	}
	p.Wake()
}
