// Package ancestry records where the data of a volume comes from, in two metadata files next to the volume.
//
// # Timeline
//
// A [Timeline] records the snapshots from which a volume's data descends, in order to detect diverged copies.
//
// A primary adds each snapshot time to its timeline before it sends the snapshot, and the timeline moves with the data. If a copy's
// snapshot is not in the primary's timeline, the copy has data that the primary lacks. This happens when the primary's host was restored
// from a backup, its volume was recreated, or an older copy was promoted. Updates in which nothing has changed extend the timeline too,
// but are saved only now and then.
//
// # Lineage
//
// A [Lineage] proves that the data which a move has left on a node is only an earlier state of other data.
//
// Each move gets a random ID. The sender stores it with a fingerprint of the volume, and the IDs of all moves so far travel with the data,
// through later moves, copies and promotions. If the fingerprint still matches, and arriving data has been through that move, then every
// difference between the two was made by the tasks. The old data can then be replaced instead of being set aside.
//
// The check has no false positives. It fails if anything is missing: after a write, with a new data directory, or when an earlier release
// has stored the data without a lineage. A timeline cannot give this proof, since unrelated data can cover the same times.
package ancestry
