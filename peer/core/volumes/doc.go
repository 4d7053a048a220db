// Package volumes makes a node's decisions about volumes: it creates, migrates, replicates, promotes, demotes and deletes
// them. It moves no bytes and does no I/O. At each tick [Planner.Reconcile] returns actions, and [Planner.Flow] turns each into a
// flow, whose effects the node executes. The rest of the node is behind [Host].
//
// # Terms
//
// The table has one [record.Volume] for each volume on each container engine. The primary is the one that tasks write to; the term also
// refers to its node. A copy is on another engine, and holds a snapshot of the primary. A volume's demand is its
// requested replication settings. A [record.VolumeGroup] is a set of slots and volumes that must stay on one node: it migrates, replicates
// and fails over as a whole.
//
// # The gate
//
// [policy.Gate] checks for each of a task's mounts that a node has the newest data, and that no restore or other writer is in the way. A
// node calls it before it bids, accepts an award, or starts or restarts a container. First starts, updates, moves, failovers, restores and
// one-off commands therefore all pass the gate, and this package only writes the records that it reads. A blocked task gets no node, and
// raises an alert. fill.go tracks the progress of filling a volume from a backup.
//
// A task that has passed the gate may still wait on its node for a lease or a disk. In addition, prechecks.go keeps tasks and all other
// operations from touching the data of other clusters.
//
// # Creation
//
// Before a task starts, its node creates the task's volumes and stores their records. If two nodes do so at once, the later one withdraws
// its volumes. Volumes that no task ever ran with are released again. See create*.go and settle.go. A record also notes for whom the volume
// was created, which determines whether it is deleted with its jobs: see origin.go.
//
// # Migration
//
// When a group has to leave its node, the primary sends the volumes to the target while the tasks run. Then it stops the tasks,
// sends the last changes, and records the target as the primary. Until that record is written it is the primary itself, and starts
// the tasks again if anything goes wrong. So there is never a second writer, and no task finds only a part of its data. A user names
// the target in [record.Volume.MigrateTo]. For a node that drains or leaves, a dry auction, which awards nothing, finds one. See
// migrate.go, migrate_flow.go and migrate_handover.go.
//
// A drain avoids a target that has other data under a volume's name. A user's move carries a
// [record.ConflictRule] for that case: see [MustCarry].
//
// A primary that has lost data sends nothing: a volume is gone, its disk is not mounted, or it is behind a copy. If a user moves
// its tasks, it stops them and hands over to a copy, see fallback.go. A user can also move a task without the primary's help, to a
// copy or to empty volumes: move.go has the records for that, and advice.go the choice of the copy and the texts for users.
//
// # Anonymous volumes
//
// The node that starts a task records its anonymous volumes in one [record.AnonymousSet], see anonymous.go. They have no copies, and do not
// bind the task. While their node can send them, the task starts only there. If it has to leave, they migrate first, together with its
// group if it has one: see migrate_anonymous.go. After three failures a drain moves the task without them, which is noted in the record.
// The record also lists the volumes that repairs have left on other nodes: see anonymous_left.go. For named volumes and
// directories that a task has used on a stale node, see stalewrites.go.
//
// # Replication
//
// Once a job has requested copies, the volume keeps them even without jobs: see [policy.CopyRules.DemandOf] and demand.go.
// [policy.CopyRules.CopyGroupOf] determines which volumes share a snapshot.
//
// The primary chooses the nodes for the copies, sends them snapshots periodically, and replaces copies whose nodes stay unreachable. The
// table records which engines have copies, but records their age only while the primary is unreachable. See replicate.go,
// replicate_flow.go and replicate_placement.go.
//
// Before its host shuts down, the primary stops the tasks and sends a last update: see shutdown.go.
//
// A copy has a history of snapshots that no other machine has. It is therefore deleted only if a user removes it, or lowers the number of
// copies in the job that requested it. The copy is kept if that job is removed and another job requests fewer copies. It is also kept if
// its node returns after the copy was replaced.
//
// Reading a volume does not change its replication. A global or scratch reader mounts the empty volume beside a copy, and leaves
// the record alone. A task that would write there does not run on that node.
//
// # Quorum and leases
//
// There must never be two primaries that write. So the primary of a replicated volume writes only while it has a lease: grants from
// enough of the voters in its [record.Quorum]. quorum.go keeps the voters, grants.go gives and counts the grants. The rules:
//
//   - A primary needs grants from half of the voters, and promoting a copy needs more than half. The two sets always overlap.
//   - A voter grants a volume to one of the two at a time. The primary counts from when it asked, so it has stopped its tasks before the
//     voter grants the volume to another node. This does not require synchronized clocks.
//   - A voter grants only if it has the same record of the primary as the node that asks. So once more than half know of a new
//     primary, the old one never gets half again, however long it was unreachable.
//   - A voter that restarts forgets its grants. For one lease time it therefore votes for no failover. It still grants to the
//     primary: no other node can have had more than half, or the voters would know of it.
//   - Membership changes reach nodes at different times, so only the primary changes the voters. Until half of the old and half of the new
//     ones know of the change, the primary needs half of the old ones, and a failover more than half of both.
//   - By removing a member, the user confirms that it is permanently gone. If all remaining voters have granted, nobody is left who could
//     have granted the volume to another node.
//   - A task that writes to the directory of a volume through a bind mount needs the volume's lease too.
//   - An agent that is stalled or dead cannot stop its tasks. The fence, a separate process, does so when their leases end: see
//     lease.go.
//
// # Failover
//
// When the primary has been unreachable for its lease time, the node with the newest copies promotes them. It asks the other copies for
// their snapshot times, asks the voters for grants, turns its copies into plain volumes, and records itself as the primary. Once
// more than half of the voters have granted it the lease under that record, an ordinary auction starts the tasks there. See
// failover.go and failover_votes.go. A primary that only gossip reaches counts as unreachable,
// because it cannot renew its lease: see [world.World.IsVolumeCutOff].
//
// A node that would bid for none of the tasks promotes nothing, and neither does one on which a container uses the volume. A node
// that cannot read their jobs gets no votes. See failover_fit.go.
//
// The old primary may keep writing records while it is cut off. The records of an automatic or manual failover override
// them: see [record.OverridingStamp].
//
// # Demotion
//
// After a copy is promoted, the old primary is converted into a copy in place. It may have diverged, meaning that it has writes from after
// its last snapshot. Before replication overwrites data that is not known to exist elsewhere, that data is set aside in a separate volume,
// which only a user removes. See demote.go.
//
// # Dry runs
//
// [Preview] predicts how a change to a job would affect data, using the same gate and replication rules that apply afterwards. Package
// warnings turns its result into the warnings and refusals of a write.
//
// # Other clusters
//
// The names of volumes and directories are common to all clusters on an engine, such as the former one, from whose
// backup this one was restored. A node leaves their data alone: see prechecks.go and others.go.
//
// # Removal
//
// When a user removes a volume, its record is marked first. The nodes on its engine delete it as soon as they are running and no container
// uses it, and record the deletion. Volumes that orch did not create are only forgotten. If the removing node had not yet heard of a job
// that uses the volume, the job wins, and the record is restored. See remove.go.
package volumes
