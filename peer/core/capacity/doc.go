// Package capacity allocates the cluster's resources when they are scarce. Each node computes the answers from its own world, so
// coordinators and bidders agree without asking each other.
//
//   - [QueueRules] order the tasks that wait for a node.
//   - [PreemptionRules] find the tasks that may be stopped to free capacity.
//   - [SizeRules] decide how large a task is expected to be.
//
// Each set of rules is a small value that names the records and facts which it reads. It is valid for as long as the world from which
// it was made, and changes nothing.
package capacity
