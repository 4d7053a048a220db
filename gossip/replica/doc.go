// Package replica maintains a running node's replica of the table: it stores it in a file, and keeps it equal to
// the replicas of the other nodes by pushes and anti-entropy. Package gossip describes how, and decides which
// records a table accepts.
//
// # Files
//
//   - replica.go, config.go, write.go: the table of a running node
//   - sync.go, streams.go: syncs over the network, and limits for incoming frames
//   - sync_schedule.go: when to sync, and with which peers
//   - push.go, outbox.go, frames.go: pushes, and writes that wait for the disks of other nodes
//   - store.go, store_format.go, store_scrub.go: the data file
//   - store_full.go: handling a full disk
//   - store_read.go, store_salvage.go: reading a data file that is in use or damaged
//   - quarantine.go: the files of quarantined records
package replica
