package state

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime/util/disk"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// diskEvery is how often a node checks how much room its disk has.
const diskEvery = time.Second

// The table keeps a reserve on disk for the time when the disk is full: tableReserve bytes, or one reserveShare-th of a small disk.
// That is enough for thousands of changes.
const (
	tableReserve = 4 << 20
	reserveShare = 16
)

// room returns the room on the disk with the data directory, or zero if it is not known. Nodes in virtual time do not look, so
// that they do not depend on the machine that runs them.
func (s *State) room() disk.Room {
	if s.Config.Host != nil {
		return disk.Room{}
	}
	r, _ := disk.RoomAt(s.Config.Dir.Path) // testDisk notices a disk that has failed
	return r
}

// reserve returns the size of the table's reserve in bytes.
func (s *State) reserve() int64 { return min(tableReserve, s.room().Size/reserveShare) }

// diskCounts reports whether other nodes may count this node's disk for a write of recs.
func (s *State) diskCounts(recs []gossip.Record) bool {
	return s.isMember.Load() && !s.diskFull.Load() && !slices.ContainsFunc(recs, s.wouldRunTwice)
}

// wouldRunTwice applies [record.Job.WouldRunTwice] to any record. An awarder counts the disks of the job's record before each award,
// so the nodes that know of the first run can also refuse an award that goes to another node.
func (s *State) wouldRunTwice(r gossip.Record) bool {
	name, isJob := strings.CutPrefix(r.Key, record.JobPrefix)
	return isJob && s.Get(func(c *core.Core) bool { return c.Table.Job(name).WouldRunTwice() })
}

// WatchDisk keeps telling the core how much room the disk has and whether it works, until ctx ends.
func (s *State) WatchDisk(ctx context.Context) error {
	// The test has its own goroutine, because asking a hung file system for its size can block.
	var tester sync.WaitGroup
	defer tester.Wait()
	tester.Go(func() { s.testDisk(ctx) })

	tick := timing.NewTicker(diskEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C():
			s.updateDisk()
		}
	}
}

// updateDisk tells the core how much room the disk has, and logs when it becomes full or has room again.
func (s *State) updateDisk() {
	r := s.room()
	d := world.Disk{Free: r.Free, Size: r.Size, FreeInodes: r.FreeInodes, Inodes: r.Inodes}
	d.TableWriteFailed = errors.Is(s.Table.Unsaved(), replica.ErrDiskFull)
	if d == (world.Disk{}) && !s.diskFull.Load() {
		return
	}
	s.lock()
	s.core.Machine.SetDisk(d)
	full := s.core.Machine.DiskFull()
	s.unlock()
	if s.diskFull.Swap(full) == full {
		return
	}
	if log := s.Log.WithField("dir", s.Config.Dir.Path); full {
		log.Warn("the disk is full: this node accepts no new tasks until space is freed")
	} else {
		log.Info("the disk has free space again")
	}
	s.Wake()
}
