// Package snapshot keeps a copy of a volume on the disk, so that it always is as the volume was at one moment.
//
// The copy is a directory:
//
//	files/       each regular file of the volume once, with its ID as name, see [tree.NewStoreSource]
//	names        the moment, and its index: the names with their IDs and attributes, and the checksums of all blocks
//	base.*       the part of a large index that has not changed for a while
//	difference   steps that lead to the next moment
//	next         the index of the next moment; all of the difference, and what leads back from it, is on the disk
//	sure         the same, when the copies of all volumes that belong together are as far
//	history/     what leads back to earlier moments
//	damage/      notes of blocks that do not match their checksums
//	ledger       what thinning has to remember, and how long agents have run with this copy
//	verified     when the copy was last read against its checksums
//
// A difference is carried out once next has become sure. Each step of that can be done again, so a node that has died in
// between begins anew. The names are replaced last, in one step, and the checksums with them.
//
// While there are no names, there is nothing to protect: then steps are carried out at once.
//
// # Files
//
//   - store.go, prepare.go, settle.go, moment.go: from one moment to the next
//   - steps.go, files.go, pending.go: storing steps, carrying them out, and making their checksums
//   - index.go, keys.go, sums.go, disk.go, table: names and checksums on the disk
//   - state.go: what a home is told
//   - damage.go, observer.go, verify.go: finding damage
//   - past.go, record.go, merge.go, legacy.go, lost.go: the history
//   - thin.go, retain: which earlier moments go
//   - clone.go, rewind.go: bringing back an earlier moment
//   - arrange.go, view.go, export.go, adopt.go: from a copy to a tree, and back
package snapshot
