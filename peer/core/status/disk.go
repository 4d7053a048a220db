package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// diskAlarm says that the disk of a node is full and what to do, or nil.
func diskAlarm(w *world.World, n *world.Node) *reason.Reason {
	if !n.Alive || n.Shortage == "" {
		return nil
	}
	how := reason.New(reason.DiskHasBytes, n.DiskFree, n.DiskSize)
	switch n.Shortage {
	case world.NoInodes:
		how = reason.New(reason.DiskNoInodes)
	case world.Unwritten:
		how = reason.New(reason.DiskUnwritten)
	}
	return reason.New(reason.DiskFull, w.NameOf(n.ID), how)
}

// Disk returns the disk of a node as users see it, or nil if the node is not alive or does not say.
func Disk(n *world.Node) *api.Disk {
	if !n.Alive || n.DiskSize == 0 && n.Shortage == "" {
		return nil
	}
	return &api.Disk{Size: n.DiskSize, Free: n.DiskFree, Full: n.Shortage != ""}
}
