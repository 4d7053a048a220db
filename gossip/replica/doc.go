// Package replica keeps the table of a running node: in a file, and equal to the tables of the other
// nodes. Package gossip describes how, and decides which records a table takes.
//
// # Files
//
//   - replica.go, replica_write.go: the table of a running node
//   - replica_sync.go, replica_streams.go: syncs over the network, and limits for incoming frames
//   - push.go, outbox.go, frames.go: pushes, and writes that wait for the disks of other nodes
//   - store.go, store_format.go, store_scrub.go: the data file
//   - store_full.go: what the data file does on a full disk
//   - store_aside.go: the files of records that were set aside
package replica
