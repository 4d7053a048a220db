package standby

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// This file decides whether a node may remove one of its standby copies. A node that has not answered counts as lacking the image.

// A heldCopy is a standby copy on this node, with what the cluster knows about its image.
type heldCopy struct {
	runtime.StandbyCopy
	self        api.NodeID
	uses        []use
	hasOriginal bool // another node has the image as an ordinary one; not determined if the copy is used here, or an owner has the image
}

// A use is a job whose current or previous version needs the image of a copy.
type use struct {
	isHere   bool                // a task of this node needs the image, even if it has no container yet
	owners   []api.NodeID        // of the job's tasks, also of those that have ended
	runners  []api.NodeID        // those of the owners on which the current version runs well
	standbys []api.NodeID        // the nodes on which the job's keeper looks for a copy
	holders  map[api.NodeID]bool // see [Keeper.findHolders]; nil for a previous version, and if isHere
}

// countHolders returns how many of the nodes have confirmed that they have the job's images.
func (u use) countHolders(nodes []api.NodeID) (count int) {
	for node := range u.holders {
		if slices.Contains(nodes, node) {
			count++
		}
	}
	return count
}

func (c heldCopy) isUsedHere() bool {
	return slices.ContainsFunc(c.uses, func(u use) bool { return u.isHere })
}

// isWithOwner reports whether another node has the image for a task.
func (c heldCopy) isWithOwner() bool {
	return slices.ContainsFunc(c.uses, func(u use) bool { return u.countHolders(u.owners) > 0 })
}

// isDispensable reports whether the copy may be removed for disk space: no job needs the image, or another node will keep it.
func (c heldCopy) isDispensable() bool {
	return !c.isUsedHere() && (len(c.Names) == 0 || c.isWithOwner() || c.hasOriginal)
}

// isSurplus reports whether the copy may be removed although the disk has room. That of a job's previous version is not surplus, since
// an update may fail, and a rollback may follow the loss of the only node that ran that version.
func (c heldCopy) isSurplus() bool {
	if len(c.Names) == 0 {
		return c.hasOriginal // a last copy may serve an old release, and is left to the cleanup of unused images
	}

	// Without uses, the image belongs to a job that this version cannot read.
	return len(c.uses) > 0 && !c.isUsedHere() && !slices.ContainsFunc(c.uses, c.isWantedBy)
}

// isWantedBy reports whether a job lacks a second node with its images, apart from this one.
func (c heldCopy) isWantedBy(u use) bool {
	if runners := u.countHolders(u.runners); runners != 1 {
		return runners == 0
	}

	// Of two standby copies, the one on the node with the lower ID stays. Unlike the order of u.standbys, all nodes agree on that.
	return !slices.ContainsFunc(u.standbys, func(node api.NodeID) bool {
		isOrdinary, has := u.holders[node]
		return has && (isOrdinary || node < c.self)
	})
}
