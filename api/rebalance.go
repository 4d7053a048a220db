package api

import "context"

// MoveState says how far the move of a task in a rebalance is. Later releases may add states.
type MoveState string

// The states of a move. A dry run has only the first two, and a rebalance only the others.
const (
	MovePlanned MoveState = "planned" // the task would move
	MoveStays   MoveState = "stays"   // the task may not move, whatever the scores
	MoveBegun   MoveState = "moving"  // the new instance starts, and the old one serves
	MoveDone    MoveState = "moved"   // the new instance serves
	MoveFailed  MoveState = "failed"  // the new instance did not start or did not last, and the old one was not stopped for it
)

// A TaskMove is the move of one task to a node that an auction would clearly prefer, or the reason why the task stays.
type TaskMove struct {
	Task      string    `json:"task"` // such as "web.3"
	Job       string    `json:"job"`
	State     MoveState `json:"state"`
	From      NodeID    `json:"from"`
	FromName  string    `json:"from_name"`
	FromScore float64   `json:"from_score"` // what its node would bid for the task, from 0 to 1; 0 if the task stays
	To        NodeID    `json:"to"`         // empty if the task stays
	ToName    string    `json:"to_name"`
	ToScore   float64   `json:"to_score"` // what the other node would bid, after the moves before this one
	Reason    string    `json:"reason"`   // why the task stays, or why the move has failed
}

// RebalanceOptions limit a rebalance.
type RebalanceOptions struct {
	Max int `json:"max,omitempty"` // how many moves to make at most; 0 is no limit
}

// Validate returns an Invalid error if the limit is negative.
func (o RebalanceOptions) Validate() error {
	var bad fieldErrors
	if o.Max < 0 {
		bad.add("max", "must be a number of moves, or 0 for no limit")
	}
	return bad.invalid("the request to rebalance is not valid")
}

// A Rebalancer moves tasks to nodes that an auction would clearly prefer now, such as one that has come back. The [Service] of a node
// and that of package rest are Rebalancers. Both methods fail with NewerRelease while a live node runs a release that cannot take part.
type Rebalancer interface {
	// PlanRebalance lists the moves that Rebalance would make, in their order, and then the tasks that may not move.
	PlanRebalance(ctx context.Context, o RebalanceOptions) ([]TaskMove, error)
	// Rebalance makes the moves, and calls each when one begins and when it ends, one call at a time. A move that fails is no error.
	// If ctx ends, the nodes finish the moves that have begun, and begin no others.
	Rebalance(ctx context.Context, o RebalanceOptions, each func(TaskMove) error) error
}
