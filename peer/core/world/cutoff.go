package world

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file has the rules for a node that is cut off: gossip reaches it, but no connection does.
// Such a node cannot renew its leases, so its replicated volumes fail over like those of a dead
// node. These rules only decide when to try. The voters' grants alone prevent a second writer.
//
// A node whose disk rejects writes gives up its leases, so its volumes count as cut off too.

// IsCutOffFor reports whether the node has been alive without a connection for at least that long.
func (n *Node) IsCutOffFor(now time.Time, duration time.Duration) bool {
	if !n.Alive || !n.Unsynced || n.AwaitsRelay {
		return false
	}

	cutoff := now.Add(-duration)
	contact := &n.Contact
	return !n.AliveChangedAt.After(cutoff) && !contact.ActingSince.After(cutoff) && !contact.SyncedAt.After(cutoff)
}

// lacksLeasesFor reports whether the node has probably renewed no lease for at least that long.
func (n *Node) lacksLeasesFor(now time.Time, duration time.Duration) bool {
	return n.IsCutOffFor(now, duration) || n.rejectsWritesFor(now, duration)
}

// IsVolumeCutOff reports whether all live nodes with the volume, of which there is at least one,
// have been cut off from the cluster for that long.
func (w *World) IsVolumeCutOff(volume *record.Volume, duration time.Duration) bool {
	cutOff := false
	for _, id := range w.NodesWithVolume(volume) {
		node := w.Node(id)
		if node.lacksLeasesFor(w.Now, duration) {
			cutOff = true
		} else if node.PresenceAt(w.Now, duration) != Gone {
			return false
		}
	}
	return cutOff && w.isConnectedToMost()
}

// isConnectedToMost reports whether this node and those connected to it are most of the live
// members. Otherwise this node is the one that is cut off.
func (w *World) isConnectedToMost() bool {
	var alive, connected int
	for _, node := range w.Nodes {
		if !node.IsMember() || !node.Alive {
			continue
		}
		alive++
		if !node.Unsynced {
			connected++
		}
	}
	return 2*connected > alive
}

// OwnerPresence classifies the node of a task. A node that is cut off is gone for the tasks whose
// volumes have failed over.
func (w *World) OwnerPresence(job *record.Job, task *record.Assignment) Presence {
	if w.IsFencedOut(job, task) {
		return Gone
	}
	return w.Node(task.Owner()).PresenceAt(w.Now, job.FailoverAfter())
}

// IsFencedOut reports whether the task's node is cut off, and the voters have given one of the
// task's volumes to another node. The task has then stopped, although its node cannot report that.
// The task may be nil.
func (w *World) IsFencedOut(job *record.Job, task *record.Assignment) bool {
	for _, primary := range w.leasedVolumesIfCutOff(job, task) {
		wasVotedIn := primary.Failover != nil && primary.Failover.VotesInFavor > 0
		if wasVotedIn && primary.Key.Engine != w.Node(task.Owner()).Engine() {
			return !w.IsFrozen(job, task.Key.Slot)
		}
	}
	return false
}

// MayHaveLostLease reports whether the task needs a lease, and its node is cut off.
func (w *World) MayHaveLostLease(job *record.Job, task *record.Assignment) bool {
	return len(w.leasedVolumesIfCutOff(job, task)) > 0 && w.Node(task.Owner()).Unsynced
}

// leasedVolumesIfCutOff returns the primaries whose leases the task needs, if its node is cut off.
func (w *World) leasedVolumesIfCutOff(job *record.Job, task *record.Assignment) (primaries []*record.Volume) {
	if task == nil || w.Volumes == nil || !w.Node(task.Owner()).lacksLeasesFor(w.Now, healWait) {
		return nil
	}

	for _, name := range job.SpecOfTask(task).BindingVolumes(task.Key.Slot) {
		primary := w.PrimaryOf(name)
		if primary != nil && primary.Quorum != nil {
			primaries = append(primaries, primary)
		}
	}
	return primaries
}
