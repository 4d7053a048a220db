// Package volumes makes a node's decisions about volumes: it creates, migrates, replicates, promotes, demotes and deletes
// them. It moves no bytes and does no I/O. At each tick [Manager.Reconcile] returns actions, and [Manager.Flow] turns each into a
// flow, whose effects the node executes. The rest of the node is behind [Host].
//
// # Words
//
// The table has one [record.Volume] for each volume on each container engine. The primary is the one that tasks write to, and also
// names its node. A replica is on another engine, and has the primary's data as of a snapshot. A [record.VolumeGroup] is the slots
// and volumes that must stay on one node: it migrates, replicates and fails over as a whole.
//
// # The gate
//
// [policy.Gate] says for each mount of a task whether a node has its newest data, and whether anything else fills or writes
// them that must not. A node asks it before it bids, accepts an award, or starts a container, also again in place. So first
// starts, updates, moves, failovers, restores and one-off commands all pass it: this package only writes the records that it reads.
// A task that it holds has no node, and gets an alert. fill.go records how far a backup has filled a volume.
//
// A task that has passed may still wait on its node, for its lease or its disk. And prechecks.go keeps tasks, like all else, from
// the data of other clusters.
//
// # Creation
//
// Before a task starts, its node makes the task's volumes and stores their records. If two nodes do so at once, the later one
// withdraws. Volumes with which no task ever ran are given up again. See create.go. A record also says for whom the volume was
// created, which decides what a removal of jobs deletes: see origin.go.
//
// # Migration
//
// When a group has to leave its node, the primary sends the volumes to the target while the tasks run. Then it stops the tasks,
// sends the last changes, and records the target as the primary. Until that record is written it is the primary itself, and starts
// the tasks again if anything goes wrong. So there is never a second writer, and no task finds only a part of its data. A user names
// the target in [record.Volume.MigrateTo]. For a node that drains or leaves, a dry auction, which awards nothing, finds one. See
// migrate.go and migrate_flow.go.
//
// A primary that has lost data sends nothing: a volume is gone, its disk is not mounted, or it is behind a replica. If a user moves
// its tasks, it stops them and hands over to a replica, see fallback.go. A user can also move a task without the primary's help, to a
// replica or to empty volumes: move.go has the records for that, and advice.go the choice of the replica and the texts for users.
//
// # Anonymous volumes
//
// The node that starts a task records its anonymous volumes in one [record.AnonymousSet], see anonymous.go. They have no replicas, and
// do not bind the task. While their node can send them, the task starts only there. If it has to leave, they migrate first, together
// with its group if it has one: see migrate_anonymous.go. After three failures the task goes without them, and the record says so.
//
// # Replication
//
// A job can ask for replicas, and from then on the volume has them, with or without jobs: see [policy.ReplicaRules.DemandOf] and demand.go.
// [policy.ReplicaRules.CopyGroupOf] says which volumes share a snapshot.
//
// The primary chooses the replicas' nodes, sends them a snapshot at intervals, and replaces those whose nodes stay
// away. The table says which engines have replicas. How old these are is written there only once the primary is away. See
// replicate.go and replicate_flow.go.
//
// A replica has a history of snapshots that no other machine has. So it is deleted only if a user removes it, or lowers the number
// in the job that asked for it. It stays if that job is removed and another one asks for fewer, or if it is surplus because its node
// is back after it was replaced.
//
// Reading a volume does not change its replication. A global or scratch reader mounts the empty volume beside a replica, and leaves
// the record alone. A task that would write there does not run on that node.
//
// # Quorum and leases
//
// There must never be two primaries that write. So the primary of a replicated volume writes only while it has a lease: grants from
// enough of the voters in its [record.Quorum]. quorum.go keeps the voters, grants.go gives and counts the grants. The rules:
//
//   - A primary needs the grants of half of the voters, and a replica that is promoted those of more than half. So some voter would
//     have to grant the volume to both.
//   - A voter grants a volume to one of the two at a time. The primary counts from when it asked, so it has stopped its tasks before
//     the voter grants the volume to another node. This needs no clocks that agree.
//   - A voter grants only if it has the same record of the primary as the node that asks. So once more than half know of a new
//     primary, the old one never gets half again, however long it was away.
//   - A voter that restarts forgets its grants. For one lease time it therefore votes for no failover. It still grants to the
//     primary: no other node can have had more than half, or the voters would know of it.
//   - Members join and leave, and not all hear of that at once. So only the primary changes the voters. Until half of the old and
//     half of the new ones know of the change, the primary needs half of the old ones, and a failover more than half of both.
//   - A removed member is gone for good, as the user who removes it vouches. If all remaining voters have granted, nobody is left who
//     could have granted the volume to another node.
//   - A task that writes to the directory of a volume through a bind mount needs the volume's lease too.
//   - An agent that is stalled or dead cannot stop its tasks. The fence, a separate process, does so when their leases end: see
//     lease.go.
//
// # Failover
//
// When the primary has been away for its lease time, the node with the newest replicas promotes them. It asks the other replicas for
// their snapshot times, asks the voters for grants, turns its replicas into plain volumes, and records itself as the primary. Once
// more than half of the voters have granted it the lease under that record, an ordinary auction starts the tasks there. See
// failover.go.
//
// A node that would bid for none of the tasks promotes nothing, and neither does one on which a container uses the volume. A node
// that cannot read their jobs gets no votes. See failover_fit.go.
//
// The old primary may go on writing records while it is cut off. Those of a failover, also of one by a user, win over
// them: see [record.Overruling].
//
// # Demotion
//
// When tasks have gone on with a replica, the old primary becomes a replica where it lies. It may have diverged: it has writes from
// after its last snapshot. Data that replication would overwrite, and of which nothing proves that they exist elsewhere, are first set
// aside in a volume of their own, which only a user removes. See demote.go.
//
// # Dry runs
//
// [Preview] says what a write to a job would do to data, by the gate and the demands that would decide afterwards. The node refuses
// nothing for it: the commands do.
//
// # Other clusters
//
// The names of volumes and directories are common to all clusters on an engine, such as the former one, from whose
// backup this one was restored. A node leaves their data alone: see prechecks.go and others.go.
//
// # Removal
//
// When a user removes a volume, its record is marked first. The nodes on its engine delete it as soon as no container has it, or when
// they are back, and record that. Volumes that orch has not made are only forgotten. If the removing node had not yet heard of a job
// that uses the volume, the job wins, and the record is restored. See remove.go.
package volumes
