package world

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// AwaitsDisk reports whether slot k waits on a node for the disk of its data.
func (w *World) AwaitsDisk(k record.SlotKey, node api.NodeID) bool {
	a := w.Slots(k)
	return a != nil && a.AwaitsDisk() && a.Owner() == node
}
