// Package replicate keeps copies of named volumes on other nodes up to date while their tasks run.
//
// Volumes that the same tasks use form a volume group, and are replicated together. The copies of a group on one node always recover
// to one common snapshot, and never to a state between two: see package snapshot.
//
// The primary finds what has changed, in blocks of 8 KiB, and sends it compressed on the data connection of package tunnel. It scans
// once while the programs run, and once more while their containers are frozen. The second pass finds little, and keeps it in memory
// until the containers run again. If the first pass finds nothing, no container is frozen.
//
// In a large tree, the second pass examines only what the kernel has reported since the first began, and the files that the containers
// have open. Only the directory entries that have changed are sent.
//
// A copy keeps its own file IDs. At the start of a connection it sends its entries, and the primary matches the files by path. So
// even a new primary sends only differences.
//
// One [dirsync.Source] for each volume serves all copies that are in sync. A node that has no copy yet, or whose connection broke,
// first catches up with sources of its own, which are then merged into the shared ones.
//
// # Files
//
// Both roles:
//
//   - replicate.go: the Replicator, and the messages
//   - names.go: sending and receiving the entries of a snapshot
//   - admit.go, compare.go: whether a copy may follow a primary, and which diverged files it sets aside first
//   - promote.go, demote.go: from a copy to a volume that tasks use, and back
//   - history.go: keeping the snapshots of a copy that is promoted
//   - revert.go: undoing a promotion after which the node has not become the primary
//   - delete.go: deleting a volume with its copy
//   - deleted.go: keeping deleted data in the trash, and restoring it
//   - failures.go: reporting work that keeps failing
//
// The primary:
//
//   - group.go: a volume group and its connections
//   - remote.go: one node with copies, and how it catches up
//   - round.go: the steps of an update
//   - freeze.go: the final pass, while containers are frozen
//   - watch.go: avoiding a tree walk in that pass
//   - snapshottime.go: choosing the time of a snapshot, and recording it in the timeline
//
// A node with copies:
//
//   - receive.go: receiving deltas
//   - copy.go: the copy next to a volume, and its life cycle
//   - remove.go: removing a copy, and setting its data aside
//   - markers.go: noticing that a copy has vanished
//   - verify.go: verifying a copy's checksums, as scheduled by package scrub
//   - restore.go: restoring an earlier snapshot to a new volume
//   - view.go: read-only trees of copies, for tasks
package replicate
