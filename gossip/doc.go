// Package gossip is the replicated table: a map from keys to records that every node of the
// cluster has on its own disk. Any node can write, and there is no leader. Once messages get
// through, all nodes have the same records.
//
// This package contains only the logic, and uses no locks, clocks, sockets or files. Package gossip/replica stores a running node's [Table]
// and exchanges records with other nodes. Records are opaque to both packages; the caller describes them in [Rules]. Package gossip/members
// tracks which nodes are alive, which never causes a record to be deleted.
//
// # Terms
//
// A stamp is the version of a record. A tombstone is the record of a removed key. A boot is one run of a node's
// agent, with a random ID. A member is a node that belongs to the cluster, alive or not; the user of this package
// decides who that is.
//
// # Merging
//
// Two nodes that have different versions of a record both keep the one with the greater [Stamp]. So
// the order in which records arrive does not matter, nor does it matter if one arrives twice.
//
// Merging does not depend on clocks. If stamps were times, a node with a fast clock would win over all later changes of the others, and a
// node with a slow clock could not change anything.
//
// A stamp also names the boot of its writer, so that two different values never have the same
// stamp. A node that was restored from an old copy of its disk does not know which versions it has
// written since that copy was made. Without its new boot in the stamp it could issue one of them
// again with another value, and the nodes would disagree for ever without noticing.
//
// A record can have a parent, as the tasks of a job have the job. When the parent changes, the
// table deletes the children that Rules.Keep does not allow beside the new version.
//
// # Pushes and syncs
//
// A node pushes each change at once to all live peers. If there are more than 16, it pushes to those that wait for the change, and to its
// neighbors in a spanning [Tree], which pass it on in batches. Records of a starting task may be delayed by up to 200 ms for batching. A
// durable write asks two peers to store it immediately, and asks more peers if those are slow. A push can get lost, so each node also syncs
// with a random peer every two seconds on average (anti-entropy). A sync compares the two tables by hashes of 256 parts, and exchanges only
// what differs. [Session] describes the messages. Serf events are not used, because they are limited to about 1 KB each and a few dozen per
// second.
//
// A node merges records that a peer pushes only if the two have completed a sync on the current connection. The same holds for records that
// come inside the messages of other packages. A peer that was unreachable may still have records that were removed meanwhile. A sync finds
// that out, as described below; a push cannot, and would bring these records back.
//
// # Durable writes
//
// Replica.Replicate in package replica returns the number of disks that store a write. A disk counts once its node acknowledges that it has
// written the record. It does not count if the node has a newer version; the write then has no effect, and the caller receives that
// version. It also does not count if the node might restart without its data file (see DiskCounts in replica.Config). If too few nodes
// acknowledge in time, the write is not rolled back and keeps replicating. A node with a full disk keeps syncing, and holds its changes in
// memory until space is available.
//
// # Removals
//
// A removed record must not come back, whichever node was off or unreachable at the time. So a
// removal leaves a tombstone, which wins over older versions like any other record. A node drops a
// tombstone when two conditions hold: it is older than the retention (24 hours), and every member
// was seen to have it. The age alone does not suffice. A node that was cut off for longer than that
// would still have the record, and would hand it to nodes that no longer know of the removal.
//
// A node knows what a peer has from their last complete sync. This counts only for the peer's
// current boot, since a restarted peer may run on an old copy of its disk.
//
// Nodes drop a tombstone at different times. Therefore tombstones past the retention and their
// children are left out of the hashes, and offered by key to peers that were not yet seen to have
// them. A node also remembers which tombstones it has dropped, and does not take them again.
// Otherwise the nodes would exchange the same tombstones forever.
//
// # Absences
//
// A node that has left the cluster, or was unreachable for so long that it no longer counts as a member, does not hold up the dropping of
// tombstones. When it comes back, it may have records whose removal nobody remembers. It must not bring these back, and it must not lose
// the others: a power cut that stops the whole cluster for a week must not lose a single record. So no table is ever dropped because of an
// absence. Instead, a sync finds out who has missed what, from two times that each node keeps:
//
//   - The floor is the time of the newest tombstone that any node is known to have dropped.
//   - [Table.Synced] is the time up to which the node certainly knows all removals.
//
// If the floor of one side is later than the other side's Synced, the latter may have missed removals. It
// quarantines its records that the first side does not know at all and that are older than the floor: it moves
// them from the table to a file (replica.Quarantine), from which the user can restore them. If each side has
// missed removals of the other, nobody can tell what was removed; then all records are kept, and the log says so.
//
// A node's own last sync does not prove that it knows all removals. Two nodes that were both disconnected may have synced with each other
// first. So the nodes tell each other when anyone last synced with each member, and the earliest of these times counts.
//
// While one sync finds that this node has missed removals, another may be receiving such records from a third node that was also
// disconnected. Therefore all other syncs in progress are then invalidated. And once a node has quarantined records, it merges nothing more
// from its other peers until they have synced again.
//
// # Clocks
//
// The age of tombstones, the floor, Synced and Rules.Created are wall-clock times. Nothing else in this package depends on a clock.
// Comparisons allow for clocks that are up to a minute apart. Times in the future are ignored, as they come from a clock that was ahead. If
// the clocks of two nodes differ so much that they cannot determine which one was absent, the nodes refuse to sync, and log this until one
// clock is corrected.
//
// # Limits
//
// A peer that has the cluster's secret may still be faulty or hostile, so there are limits to what
// it can use up:
//
//   - A frame has at most 1 MiB and 65,536 elements, and four frames are decoded at a time.
//   - A peer can have 2 syncs open, each for a minute, and 16 streams of pushes, each for ten
//     seconds.
//   - A sync can list at most 524,288 keys.
//   - New frames wait while more than 16 MiB of records wait for the disk or for OnChange.
//   - Changes for a slow peer are dropped if they exceed 4 MiB. The next sync brings them.
//   - The table takes no new keys above 262,144 records or 256 MiB. Existing records can still be
//     changed and removed.
//
// # Packages
//
//	replica   stores the table of a running node, and exchanges its records
//	members   the rules that decide which nodes are alive, without I/O
//	presence  applies those rules with Serf, and joins a cluster
//	discover  finds nodes by mDNS and DNS
//	wire      frames and protocol versions
//
// The packages in transport connect nodes, and know nothing about records:
//
//	transport/p2p        libp2p hosts and streams
//	transport/routes     which members can be dialled, and gossip with the others
//	transport/relay      connections through a third node
//	transport/tunnel     connections between tasks on different nodes
//	transport/pathmtu    dials with segments that fit the path
//	transport/fairlimit  divides a limit fairly among its users
//	transport/memnet     a network in memory, for tests
//
// # Files
//
//   - record.go, table.go, table_digest.go: records, merging, and the hashes by which tables are
//     compared
//   - write.go: writes of this node itself
//   - sync.go, sync_message.go: a sync as a state machine, and its messages
//   - tree.go: the spanning tree of a large cluster, and the pace of its batches
//   - tombstones.go: when tombstones are dropped, and what is known of other nodes
//   - absence.go: what a sync does if one side has missed removals
package gossip
