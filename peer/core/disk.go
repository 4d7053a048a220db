package core

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// A full disk is a state of a node. The node goes on serving, stopping and removing its tasks, and takes no new ones. It gossips
// that, so that all nodes can say why.

// A Disk is the file system with the data directory of a node.
type Disk struct {
	Free, Size         int64 // in bytes; Size is 0 if it is not known
	FreeInodes, Inodes int64 // Inodes is 0 if there is no limit
	Unwritten          bool  // changes of the table wait for room
}

// A shortage says what a full disk lacks. It is "" if the disk has room, and one letter otherwise, since it is gossiped.
type shortage string

const (
	noBytes   shortage = "b"
	noInodes  shortage = "i"
	unwritten shortage = "w" // the table cannot be written either
)

// A disk is full with less than the lesser of a fixed amount and a share of it. It has room again with twice as much, so that the
// state does not change with every file.
const (
	leastBytes  = 32 << 20
	leastInodes = 256
	leastShare  = 32
)

// codeDiskFull is the code of the refusal of a node whose disk is full.
const codeDiskFull = "disk_full"

// lacks returns what a disk lacks that lacked before what was says.
func (d Disk) lacks(was shortage) shortage {
	times := int64(1)
	if was != "" {
		times = 2
	}
	switch {
	case d.Unwritten:
		return unwritten
	case d.Free < times*min(leastBytes, d.Size/leastShare):
		return noBytes
	case d.Inodes > 0 && d.FreeInodes < times*min(leastInodes, d.Inodes/leastShare+1):
		return noInodes
	}
	return ""
}

// SetDisk says how the disk of this node is now.
func (c *Core) SetDisk(d Disk) { c.disk = diskState{d, d.lacks(c.disk.shortage)} }

// DiskFull reports whether the disk of this node counts as full.
func (c *Core) DiskFull() bool { return c.disk.shortage != "" }

// refuseIfFull returns the refusal of all tasks if the disk is full, or nil.
func (c *Core) refuseIfFull() *api.Refusal {
	if !c.DiskFull() {
		return nil
	}
	return &api.Refusal{Code: codeDiskFull, Retry: bidding.RetryAfter, After: api.Duration(2 * time.Second), Reason: reason.New(reason.DiskFullRefuse).String()}
}

// encodeDisk returns the value of tagDisk: the free MiB and all MiB, and the shortage. The free ones are rounded down to their
// six highest bits, so that a busy disk does not make its node gossip without end.
func encodeDisk(d Disk, s shortage) string {
	if d.Size == 0 && s == "" {
		return ""
	}
	free, step := d.Free>>20, int64(1)
	for free/step >= 64 {
		step *= 2
	}
	return fmt.Sprintf("%d/%d/%s", free/step*step, d.Size>>20, s)
}

// decodeDisk reads what encodeDisk returns. The figures are 0 if they cannot be read.
func decodeDisk(tag string) (free, size api.Bytes, s shortage) {
	parts := strings.Split(tag, "/")
	if len(parts) < 3 {
		return 0, 0, ""
	}
	bytes := func(mib string) api.Bytes {
		n, err := strconv.ParseInt(mib, 10, 64)
		if err != nil || n < 0 || n > math.MaxInt64>>20 {
			return 0
		}
		return api.Bytes(n << 20)
	}
	return bytes(parts[0]), bytes(parts[1]), shortage(parts[2])
}

// shortageIn returns the shortage in a value of tagDisk.
func shortageIn(tag string) shortage {
	_, _, s := decodeDisk(tag)
	return s
}

// diskAlarm says that the disk of a node is full and what to do, or nil.
func (w *World) diskAlarm(n *Node) *reason.Reason {
	if !n.Alive || n.shortage == "" {
		return nil
	}
	how := reason.New(reason.DiskHasBytes, n.DiskFree, n.DiskSize)
	switch n.shortage {
	case noInodes:
		how = reason.New(reason.DiskNoInodes)
	case unwritten:
		how = reason.New(reason.DiskUnwritten)
	}
	return reason.New(reason.DiskFull, w.NameOf(n.ID), how)
}

// ShowDisk returns the disk of a node as users see it, or nil if the node is not alive or does not say.
func (n *Node) ShowDisk() *api.Disk {
	if !n.Alive || n.DiskSize == 0 && n.shortage == "" {
		return nil
	}
	return &api.Disk{Size: n.DiskSize, Free: n.DiskFree, Full: n.shortage != ""}
}

// diskState is the disk of this node, and what it lacks.
type diskState struct {
	Disk
	shortage shortage
}
