package effect

// This file has the effects with which a node checks a task's data before a start.

import "github.com/exitae337/orchestergo/api"

// FindOtherData asks the other nodes whether they have data under the name of a volume, or in its
// host directory, that no record accounts for. A node in neither list did not answer.
type FindOtherData struct {
	Volume api.Volume

	Present []api.NodeID
	Absent  []api.NodeID
}

// CheckArrival checks that a volume on this node still has the data that a move has brought.
type CheckArrival struct {
	Volume string
	Move   uint64 // see [record.Volume.Arrival]

	Reverted bool // the volume is what an earlier move had left here
}

// CompareCopies asks the nodes with copies of a volume whether they have a snapshot from which this node's data does not descend.
type CompareCopies struct {
	Volume string
	At     []api.NodeID

	IsNewer map[api.NodeID]bool // lacks the nodes that did not answer
}
