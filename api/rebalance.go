package api

// MoveState is the state of a task move during a rebalance. Future versions may add states.
type MoveState string

// The states of a move. A dry run reports only the first two, and a real rebalance only the others.
const (
	MovePlanned MoveState = "planned" // the task would move
	MoveStays   MoveState = "stays"   // the task cannot be moved, regardless of scores
	MoveBegun   MoveState = "moving"  // the new instance is starting while the old one keeps serving
	MoveDone    MoveState = "moved"   // the new instance is serving
	MoveFailed  MoveState = "failed"  // the new instance did not start or did not stay up; the move did not stop the old one
)

// A TaskMove describes the move of a task to a node with a clearly better placement score, or explains why the task cannot move.
type TaskMove struct {
	Task      string    `json:"task"` // such as "web.3"
	Job       string    `json:"job"`
	State     MoveState `json:"state"`
	From      NodeID    `json:"from"`
	FromName  string    `json:"from_name"`
	FromScore float64   `json:"from_score"` // the current node's placement score, from 0 to 1; 0 if the task stays
	To        NodeID    `json:"to"`         // empty if the task stays
	ToName    string    `json:"to_name"`
	ToScore   float64   `json:"to_score"` // the target node's placement score, after the preceding moves
	Reason    string    `json:"reason"`   // why the task stays, why the move has failed, or its purpose if that is not the score
}

// RebalanceOptions limit a rebalance.
type RebalanceOptions struct {
	Max int `json:"max,omitempty"` // the maximum number of moves; 0 means no limit
}

// Validate returns an Invalid error if the limit is negative.
func (o RebalanceOptions) Validate() error {
	var bad fieldErrors
	if o.Max < 0 {
		bad.add("max", "must be a number of moves, or 0 for no limit")
	}
	return bad.invalid("the request to rebalance is not valid")
}
