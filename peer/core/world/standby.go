package world

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A service that runs on one node would need the registry to fail over, so a second node keeps a standby copy of its image.
// This file decides which services need such a copy, and which nodes may keep it.

// LoneImageUser returns the first good task of a service whose pinned image runs on a single live node, or nil. The job may be nil.
func (w *World) LoneImageUser(job *record.Job) (user *record.Assignment) {
	if job == nil || !job.ShouldRun() || job.Spec.Type != api.ServiceJob {
		return nil
	}
	if isPinned := strings.Contains(job.Spec.PinnedImage(), "@"); !isPinned || job.Spec.Pull == "always" {
		return nil
	}

	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if task == nil || task.Hash != job.Hash || !task.Good() || !w.Node(task.Owner()).Up() {
			continue
		}
		user = cmp.Or(user, task)
		if task.Owner() != user.Owner() {
			return nil
		}
	}
	return user
}

// StandbyNodes returns the nodes to which the task could fail over. Those with free capacity come first, and services with the same
// image prefer the same nodes.
func (w *World) StandbyNodes(job *record.Job, task *record.Assignment) (nodes []api.NodeID) {
	owner := w.Node(task.Owner())
	bound := w.BoundNodes(job, task.Key)
	for id, node := range w.Nodes {
		sharesImages := id == owner.ID || node.Engine() != "" && node.Engine() == owner.Engine()
		if sharesImages || !node.TakesTasks() || !job.Spec.Resources.Fits(node.Capacity) {
			continue
		}

		reachesData := bound == nil || bound.Fenced || slices.Contains(bound.Nodes, id) || w.hasCopyFor(id, job, task.Key)
		if reachesData && w.CanRun(node, job) && w.WhyNotApart(id, &job.Spec) == nil {
			nodes = append(nodes, id)
		}
	}

	isFull := func(id api.NodeID) bool { return !job.Spec.Resources.Fits(w.Node(id).Free) }
	rank := func(id api.NodeID) uint64 { return Rendezvous(job.Spec.Image, id) }
	slices.SortFunc(nodes, func(a, b api.NodeID) int {
		return cmp.Or(bidding.FalseFirst(isFull(a), isFull(b)), cmp.Compare(rank(a), rank(b)))
	})
	return nodes
}

// hasCopyFor reports whether the node has a copy of one of the slot's volumes.
func (w *World) hasCopyFor(id api.NodeID, job *record.Job, key record.SlotKey) bool {
	isCopyThere := func(volume *record.Volume) bool { return volume.IsCopy() && w.NodeOfVolume(volume) == id }
	for _, mount := range job.Spec.Volumes {
		if mount.Named() && slices.ContainsFunc(w.Volumes(mount.For(key.Slot).Source), isCopyThere) {
			return true
		}
	}
	return false
}

// IsLowForStandby reports whether standby copies should leave the disk. That is long before it is full and the node takes no tasks.
func (d Disk) IsLowForStandby() bool {
	const minFreePercent = 15
	return d.Free < d.Size/100*minFreePercent || d.FreeInodes < d.Inodes/100*minFreePercent
}

// HasAmpleRoom reports whether the disk can take a standby copy of that size, and stay well above the level at which the cleanup
// removes images. A disk of unknown size can.
func (d Disk) HasAmpleRoom(imageSize int64) bool {
	const (
		minFreePercent = 20
		sizeFactor     = 4 // an engine may report the compressed size, and stores both forms
	)
	hasBytes := d.Size == 0 || d.Free-sizeFactor*imageSize >= d.Size/100*minFreePercent
	return hasBytes && d.FreeInodes >= d.Inodes/100*minFreePercent
}
