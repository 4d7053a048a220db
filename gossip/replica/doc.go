// Package replica maintains a running node's replica of the table: it stores it in a file, and keeps it equal to
// the replicas of the other nodes by pushes and anti-entropy. Package gossip describes how, and decides which
// records a table accepts.
//
// # Lookups
//
// Pushes take time, so a replica alone cannot tell a client what another node has just acknowledged. The records of one name form a
// [gossip.Topic], and all nodes rank the live nodes for it in the same way. The first two are its arbiters.
//
//   - Before a read or a write, a node compares the topic with both arbiters in one round trip, and merges what it lacks.
//   - A writer also gets the topic's lock from the first arbiter. It writes to its own table, and then sends the records to both
//     arbiters, which releases the lock. It waits for disks only afterwards.
//   - Meanwhile the writer polls other nodes, to learn whether it reaches a majority.
//   - A reader waits at the first arbiter for the present holder of the lock, so it cannot overtake an acknowledged write.
//
// An arbiter never executes a request, so a message that times out cannot cause a write. If an arbiter is late, the node continues
// with what it has, and stamps resolve any conflict.
//
// # Files
//
//   - replica.go, config.go, write.go: the table of a running node
//   - sync.go, streams.go: syncs over the network, and limits for incoming frames
//   - sync_schedule.go: when to sync, and with which peers
//   - push.go, outbox.go, frames.go: pushes, and writes that wait for the disks of other nodes
//   - lookup.go, lookup_serve.go, lookup_locks.go, lookup_majority.go: lookups, at the node that asks and at the arbiter
//   - store.go, store_format.go, store_scrub.go: the data file
//   - store_full.go: handling a full disk
//   - store_read.go, store_salvage.go: reading a data file that is in use or damaged
//   - quarantine.go: the files of quarantined records
package replica
