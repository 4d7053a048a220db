// Package rebalance decides which running tasks should move to other nodes, and reports the progress of a move. It moves nothing itself.
//
// The node that receives the user's request calls [Plan], and asks each job's coordinator for one move at a time; see [world.Rebalancing].
// The coordinator auctions the slot as it does in a drain. As in an update, the old instance serves until the new one has proved healthy.
// If the new instance fails, the next attempt keeps the old one. A move therefore does not depend on the node that requested it.
//
// # Automatic moves
//
// Each node's [Mover] requests moves in the same way, for the jobs that the node coordinates. It frees capacity for waiting tasks, and
// takes stacked replicas apart. Freeing capacity stacks no replicas, and spreading leaves the capacity of waiting tasks alone, so neither
// undoes the other. Only [Plan] moves tasks for their scores.
//
// # Scores
//
// The scores are the bids that the nodes would make if the task had to be placed now. They are computed from the table, so each move can
// take the earlier moves into account, which a real auction could not. Transient factors are ignored: whether a node has the image, how
// many tasks it is starting, and recent failures.
//
// As in an auction, [bidding.Standing] ranks the nodes before their scores do.
//
// Tasks are sized by the memory that they use. Moves that relieve a node that is short of memory come first, regardless of the scores, and
// no move makes a node exceed its memory.
//
// # Stability
//
// Both nodes are scored with the task in place, and neither counts it twice. The two scores are therefore unchanged after a move, and
// moving back would lose what the move gained. Only other moves can change that, and they must shift the scores by twice [Margin]. Planning
// continues until no move is left, so the next plan is empty.
//
// Rarely, tasks with different resource needs chase each other in a cycle: one task is drawn to a node where the other balances CPU and
// memory, and then drives the other away. The plan ends where the cycle begins. The next move depends only on the placement, so the next
// plan finds the same cycle immediately and is empty too.
//
// # Terms
//
// The margin is how much higher another node must bid for a task to move there.
package rebalance
