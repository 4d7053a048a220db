// Package world provides an immutable snapshot of one node's view of the cluster, and queries on that snapshot.
//
// A [World] combines the replicated table (jobs, slots, volumes, pins), the gossiped state of each [Node], and this node's local
// [SlotMemory] of slots. The core builds it. The scheduler (package plan), the volume planner and package status all query it, so they get
// the same answers. Nothing here does I/O, reads a clock or changes the table. A method whose name begins with Why returns a reason, or nil
// if there is none.
//
// A World knows where data is stored, because that determines where a slot may run. The rules for using, replicating, moving and recovering
// data are in package volumes/policy. The queue and preemption are in package capacity.
//
// # Slots
//
// A slot is the place of one task in a job. Each award of a slot to a node begins an attempt, whose epoch is higher than
// all before it. That node is the owner, and only the owner writes the slot's record while the attempt lasts.
// [World.Condition] returns a slot's status: it is served while a live node has it in a live state. Each of these rules
// prevents something that went wrong without it:
//
//   - Nobody writes anything when a node dies. Each node sees for itself that the owner is gone, and so that the slot is
//     unserved.
//   - A node that was not seen since this one started is unknown, not dead. After a power cut, the first two nodes to start
//     would otherwise place all tasks of the cluster on themselves.
//   - A complete batch task has the highest possible epoch, so that it wins over every instance that still runs. It is done
//     forever, whichever node dies.
//   - A slot that must never have two instances is not free while its owner is stopping the task. With on_partition
//     "freeze" it is not free while its owner is unreachable either, until that node leaves or is removed.
//
// Package reconcile has the rules for the owner, and package plan those for placing an unserved slot.
//
// # Global jobs
//
// A global job has one task on each node that may run it. Its slots are not numbered from zero: each belongs to a node, see
// [api.NodeIndex], and only that node takes it. The set of slots is derived from the current nodes, see [World.WantsSlot]. So nothing
// special happens when a node joins, dies, drains or gets other labels: the job then wants other slots, and a wanted slot that is unserved
// is auctioned like any other. The price is that a task is not updated while the link between the job's coordinator and the task's node is
// broken, even if both are alive.
//
// # Where a slot may run
//
// These rules apply in order of precedence:
//
//   - Data binds a slot. Only a node that has all of it may run the slot: the node of its pin, which stands for directories
//     that the task writes to, and the node with the primary of each named volume. See [World.Holders].
//   - A sidecar, which is a task that joins the network of another one, runs on the node of that network owner.
//   - A task that reads copies of a volume runs on a node that has them, see [World.WhyCopiesExcludeNode].
//   - Constraints and MaxPerNode exclude nodes, see [World.WhyMisplaced]. The location of data overrides them.
//   - The jobs of an anti-affinity group exclude each other, see [World.ApartRule]. Data overrides that too.
//   - Anonymous volumes keep a slot on their node until they have been sent to another node, see policy.AnonymousRules.VolumesToSendAhead.
//
// # Coordinators
//
// Each job has a coordinator, which auctions its slots. Nobody elects it: every node computes the same order of nodes for
// the job, see [Ranks]. Other work that one node does for all is assigned in the same way, see [Duty].
package world
