package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file decides which nodes need a record immediately, and which records can wait. A wrong decision only causes a
// delay, because every node eventually receives every record, and each tick sees all changes.

// How long a record of this node may wait for later ones before it goes to the other nodes.
const (
	acceptedDelay     = 20 * time.Millisecond  // a quick task runs by then, so that only its record "running" is sent
	startBacklogDelay = 200 * time.Millisecond // while more tasks wait for their turn to start
)

// IsUrgent reports whether this node should tick immediately after applying the record. Records about jobs that do not
// involve this node can wait, and they are the majority in a large cluster.
func (c *Core) IsUrgent(rec gossip.Record) bool {
	entry := c.Table.entry(rec.Key)
	if entry.Job != nil {
		return c.isInvolvedIn(entry.Job)
	}

	slot := entry.Slot
	if slot == nil {
		return true // only records of jobs and slots can wait
	}

	hasSidecars := len(c.index.Sidecars[slot.Key.Job]) > 0
	freesNeededCapacity := slot.State.Final() && len(c.Auctioneer.waitingJobs()) > 0
	if hasSidecars || freesNeededCapacity || slot.Involves(c.cfg.ID) {
		return true
	}
	if slot.IsFirstStart() {
		return false // a first attempt that is starting or running on another node needs no reaction
	}

	job := c.index.Job(slot.Key.Job)
	return job == nil || c.isInvolvedIn(job)
}

// isInvolvedIn reports whether this node may have to react when the job or one of its slots changes. This is the case if
// the node coordinates the job or has one of its tasks, or if the job has sidecars or volumes that tie it to a node.
func (c *Core) isInvolvedIn(job *record.Job) bool {
	const firstSlot = 0

	name := job.Spec.Name
	hasSidecars := len(c.index.Sidecars[name]) > 0
	if hasSidecars || len(job.Spec.BindingVolumes(firstSlot)) > 0 {
		return true
	}

	if len(c.Machine.byJob[name]) > 0 || len(c.Machine.slotsOf(name)) > 0 {
		return true
	}
	return c.lastCoordinator(job) == c.cfg.ID
}

// lastCoordinator returns the job's coordinator according to the membership at the last tick, or "".
func (c *Core) lastCoordinator(job *record.Job) api.NodeID {
	last := world.World{Nodes: c.Peers.lastNodes}
	return last.Coordinator(job)
}

// UrgentRecipients returns the sorted IDs of the other nodes that need the given records promptly. This node must already
// have applied the records.
func (c *Core) UrgentRecipients(records []gossip.Record) []api.NodeID {
	var ids []api.NodeID
	for _, rec := range records {
		entry := c.Table.entry(rec.Key)
		if entry.Job != nil {
			ids = append(ids, c.lastCoordinator(entry.Job))
		} else if entry.Slot != nil {
			ids = appendSlotRecipients(ids, c, entry.Slot)
		} else if known, ok := c.index.Get(rec.Key).(*record.Platforms); ok {
			// The job follows at once, and the nodes that cannot run its image must know to refuse it.
			for id, member := range c.index.Members {
				if !member.Removed && known.Excludes(id, member.Arch) {
					ids = append(ids, id)
				}
			}
		}
	}

	slices.Sort(ids)
	ids = slices.Compact(ids)
	return slices.DeleteFunc(ids, func(id api.NodeID) bool { return id == "" || id == c.cfg.ID })
}

// appendSlotRecipients appends the nodes that must learn promptly that a task's assignment has changed.
func appendSlotRecipients(ids []api.NodeID, c *Core, assignment *record.Assignment) []api.NodeID {
	job := c.index.Job(assignment.Key.Job)
	if job == nil {
		return ids
	}

	// A user may be waiting on the node where the job was last changed.
	ids = append(ids, record.WriterID(job.Stamp))

	// The coordinator does not have to react to a first attempt that is starting or running.
	if !assignment.IsFirstStart() {
		ids = append(ids, c.lastCoordinator(job))
	}

	if assignment.OldInstance != nil {
		ids = append(ids, assignment.OldInstance.Node) // its instance is being replaced
	}
	return append(ids, assignment.MovedFrom()) // that node may have to take the task back
}

// SendDelay returns how long the caller may hold back new records in order to send them as a batch. Only the records of
// tasks that are starting or running for the first time are delayed.
func (c *Core) SendDelay(records ...gossip.Record) time.Duration {
	hasStartBacklog := len(c.flows.running) > c.cfg.MaxStarts
	for _, rec := range records {
		assignment := c.Table.entry(rec.Key).Slot
		if assignment == nil || !assignment.IsFirstStart() {
			return 0
		}

		// "Accepted" can always wait, because the auctioneer has it from the response to its award. Later states wait only
		// while many tasks are starting, because other nodes then route connections to the task that much later.
		canWait := assignment.State == api.Accepted || hasStartBacklog
		if !canWait {
			return 0
		}
	}

	if hasStartBacklog || len(records) == 0 {
		return startBacklogDelay
	}
	return acceptedDelay
}
