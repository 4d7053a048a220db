package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// codeDiskFull is the code of the refusal of a node whose disk is full.
const codeDiskFull = "disk_full"

// SetDisk says how the disk of this node is now.
func (c *Core) SetDisk(d world.Disk) { c.disk = diskState{d, d.Lacks(c.disk.shortage)} }

// DiskFull reports whether the disk of this node counts as full.
func (c *Core) DiskFull() bool { return c.disk.shortage != "" }

// refuseIfFull returns the refusal of all tasks if the disk is full, or nil.
func (c *Core) refuseIfFull() *api.Refusal {
	if !c.DiskFull() {
		return nil
	}
	return &api.Refusal{Code: codeDiskFull, Retry: bidding.RetryAfter, After: api.Duration(2 * time.Second), Reason: reason.New(reason.DiskFullRefuse).String()}
}

// diskState is the disk of this node, and what it lacks.
type diskState struct {
	world.Disk
	shortage world.Shortage
}
