// Package loss predicts from the table what would happen if one node failed now. It changes nothing and holds no auction.
//
// The coordinators of the node's jobs would hold their auctions concurrently, so the order in which tasks are placed is unknown. The
// package therefore separates certain outcomes from likely ones:
//
//   - A task certainly stays down if no node could take it even if it were placed first. It certainly moves if it finds capacity even
//     when placed last, after the worst possible placement of the other tasks. All remaining tasks compete.
//   - One likely order is simulated. It shows which competing tasks have to wait, which tasks are preempted, and on which nodes the
//     actual memory use would exceed the capacity. Each task goes to the node that package bidding ranks first.
//
// Capacity is measured in reservations, as in a bid. Tasks that are already waiting are ignored, since a failure frees no capacity.
//
// # Terms
//
// A forecast is the effect of losing one node, and a fate is the outcome for one task. A displaced task needs another
// node, and its candidates are the nodes that could run it.
package loss
