// Package ancestry records where the data of a volume comes from, in two metadata files next to the volume.
//
// # Timeline
//
// A [Timeline] records from which snapshots the data of a volume descend, in order to detect diverged replicas.
//
// A primary adds each snapshot time to its timeline before it sends the snapshot to a replica, and the timeline moves with the data. So a
// replica whose snapshot is outside its primary's timeline has data that the primary never had or has lost: the primary's machine was
// restored from a backup, its volume was recreated, or an older replica was promoted.
//
// # Lineage
//
// A [Lineage] proves that the data which a move has left on a node is only an earlier state of other data.
//
// Each move gets a random ID. The sender stores it with a fingerprint of the volume, and the IDs of all moves so far travel with the data,
// through later moves, replicas and promotions. If the fingerprint still matches, and arriving data has been through that move, then
// every difference between the two was made by the tasks. The old data can then be replaced instead of being set aside.
//
// The proof fails, and never succeeds wrongly, if anything is missing: after a write, with a new data directory, or when the data has
// passed through a node of an earlier release. A timeline cannot give this proof, since unrelated data can cover the same times.
package ancestry
