// Package logcopy keeps the output of finished batch tasks on three nodes, so that a result outlives the node that computed it.
//
// A copy is a file with the last MiB of an attempt's output. It never changes, and lies outside the table. The task's node makes the copy
// when the task exits, and the core reports the task as finished once three disks have it, or after a timeout.
//
// # Placement
//
// Each copy ranks the nodes by rendezvous hashing, with the task's own node first. A node that has a copy offers it to the best live nodes
// until three have it, and a reader asks the nodes in the same order. No record says where the copies are.
//
// An offer names the other holders, so that the receiver need not offer the copy itself. When a holder dies, restarts or reports a loss,
// and once an hour, a node forgets what it knew and offers the copy again. Such an offer carries data only if the receiver lacks the copy.
//
// Only one request is on its way to each node, and its size follows the link's speed, so that gossip does not queue behind copies.
//
// # Deletion
//
// Each node deletes its copies by itself: when their job or run is gone, when a later attempt has ended, and, oldest first, when they
// take more than their share of the disk.
//
// # Power cuts
//
// Nodes may lose their power together, so a copy counts only once it is synced. One flush serves all copies of a request. A damaged file
// fails its checksum, and is deleted.
//
// Nothing syncs a container's log, so even the task's node serves a copy, and fetches one if it has lost its own. It reads the log only if
// it finds no copy, or if the reader wants more than the copy has and the log still has the checksum that the copy names.
package logcopy
