// Package snapshot stores a copy of a volume on the disk, so that it always recovers to one snapshot of the volume, and keeps what is
// needed to restore earlier snapshots.
//
// A copy is a directory:
//
//	files/       each regular file of the volume once, named by its ID, see [dirsync.NewStoreSource]
//	names        the index of the current snapshot: its time, all paths with their IDs and attributes, and all block checksums
//	base.*       the part of a large index that has not changed for a while
//	difference   the delta: the steps that lead to the next snapshot
//	next         the index of the next snapshot once it is prepared: the delta and its undo record are durable
//	sure         the same index once it is committed: the copies of all volumes of the group are prepared
//	history/     undo records, which lead back to earlier snapshots
//	damage/      notes of blocks that do not match their checksums
//	ledger       the state of the retention policy, and how long agents have run with this copy
//	verified     when the copy was last read against its checksums
//
// An update is a two-phase commit among the copies of a volume group on one node, with the delta as a redo log: [Store.Add],
// [Store.Prepare], [CommitOrAbort]. The delta is applied to the files only after it is committed. Its steps are idempotent, so after a
// crash it is applied again from the start. The index is replaced last, by one rename, and the checksums with it.
//
// A copy is complete once it has an index. Before that, during the initial sync, there is nothing to protect, and steps are applied
// at once.
//
// # Files
//
//   - store.go, prepare.go, commit.go, time.go: from one snapshot to the next
//   - steps.go, files.go, pending.go, partial.go: storing steps, applying them, and computing their checksums
//   - index.go, keys.go, sums.go, disk.go: entries and checksums on the disk, in the format of package sstable
//   - state.go: what the copy tells its primary
//   - damage.go, observer.go, verify.go: finding damage
//   - history.go, undo.go, draft.go, merge.go, legacy.go: undo records
//   - prune.go, evict.go: dropping earlier snapshots, by the policy of package retain
//   - clone.go, rollback.go: restoring an earlier snapshot
//   - tree.go, view.go, export.go, adopt.go, reattach.go: from a copy to a plain tree, and back
package snapshot
