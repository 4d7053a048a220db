// Package volumes controls the volumes of a node.
//
// Package core/volumes decides what happens to volumes, and this package's subpackages transfer and store the data. The [Manager] connects
// them: it gathers facts for the decisions, and carries the decisions out. Work reaches it in four ways:
//
//   - Flows of the core request I/O on volumes: effects.go.
//   - The loop consults it before it bids, accepts an award, or starts a task: bids.go and start.go.
//   - Other nodes call it: manager.go lists the handlers.
//   - Users call its methods of [api.Service]: the files api*.go, archive*.go and move*.go.
//
// # Terms
//
// The primary of a volume is the node with its live data. A copy is one snapshot of that
// data on another node. A snapshot is the volume as it was at one instant, and is identified by its snapshot time.
//
// A volume group is a set of volumes that share their snapshots, because the same tasks use them.
// Promotion makes a copy the primary, and demotion is the reverse. A copy has diverged if it has data
// that its primary lacks. Data that orch would have to overwrite is set aside in a new volume instead.
//
// # Packages
//
//	migrate            moves a volume to a node that has no copy of it
//	replicate          sends snapshots to copies; promotes, demotes, restores and exports them
//	scrub              verifies copies against their checksums, on request and weekly
//	snapshot           a copy on the disk: its current snapshot, and undo records for earlier ones
//	snapshot/retain    the retention policy for earlier snapshots
//	snapshot/sstable   the file format of indexes and undo records
//	aside              moves data to a new volume instead of overwriting it
//	trash              keeps deleted data for a day
//	erase              the only package that deletes data, and only for a stated reason
//	paths              the directories and metadata files next to a volume, and its lock
//	volumetest         fake engines and connected nodes, for tests
//	internal/dirsync   finds the blocks and names in which two trees differ, as rsync does; writes and reads tar archives
//	internal/watch     lists changed files with fanotify, which spares dirsync a walk
//	internal/ancestry  the snapshots and moves from which a volume's data descends; reveals diverged copies and superseded data
//	internal/stream    gob messages to another node
//	internal/dirtest   mutates and compares trees, for tests
//
// # A migration
//
//  1. The sender opens a stream. The receiver creates the volume if necessary, and replies with the block hashes of what it has.
//  2. While the tasks run, the sender repeats rounds of dirsync until one is short. The receiver applies the steps to a directory
//     next to the volume, which no container sees.
//  3. The tasks stop, and a final round sends the rest.
//  4. The receiver sets aside any old data that would be lost, and atomically swaps the new directory with the volume's.
//
// # A round of replication
//
//  1. While the tasks run, the primary sends the blocks that have changed since the last snapshot. Each copy appends them to a
//     delta file, and leaves its own files unchanged. A copy that has no snapshot yet writes them to its files at once.
//  2. If anything has changed, the primary freezes the containers, reads the last changes into memory, and resumes them. That pause
//     is the snapshot.
//  3. The primary adds the snapshot time to its timeline, and sends the last changes, the changed names and the time.
//  4. Each copy prepares the snapshot: it makes the delta, the new index and an undo record durable. Then its node replies.
//  5. Once all volumes of the group are prepared, that node commits and applies the deltas. After a crash it completes or discards
//     them, so the copies of a group always recover to one snapshot.
//
// # Compatibility
//
// These packages exchange messages with the previous release, and read files that any release has stored. Both use gob or JSON with the Go
// names of struct fields. The comment of each such struct says so, and its fields keep their names and types, even where the source uses
// another word.
package volumes
