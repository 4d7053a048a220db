// Package rebalance decides which running tasks should move to other nodes, and tells how a move stands. It moves nothing itself.
//
// The node that a user asks calls [Plan], and asks the coordinator of each job for one move at a time, see [world.Rebalancing]. The
// coordinator auctions the slot as it does in a drain. The new instance has to prove itself as in an update, and the old one serves
// until then. If the new one fails, the next attempt keeps the old instance. So nothing depends on the node that was asked.
//
// # Scores
//
// The scores are the bids that the nodes would make if the task had to be placed now, worked out from the table. So each move can count
// those before it, which no real auction could. What soon passes is left out: whether a node has the image, how many tasks it is
// starting, and recent failures.
//
// Tasks count with the memory that they use. Moves that relieve an overfilled node come first, whatever the scores, and no move
// overfills a node.
//
// # Stability
//
// Both nodes are scored with the task in place, and neither counts it twice. After a move the two scores are therefore the same as
// before, and the way back loses what the move has gained. Only other moves can change that, and they have to make up twice [Margin].
// The plan goes on until no move is left, so the next plan is empty.
//
// Rarely, tasks of different shapes would follow each other in a circle: one seeks a node on which the other evens out CPU and memory,
// and drives that one away. The plan then ends where the circle begins. The next move depends only on the placement, so the next plan
// finds the same circle at once, and is empty too.
//
// # Terms
//
// The margin is how much higher another node must bid for a task to move there.
package rebalance
