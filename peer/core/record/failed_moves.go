package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

const (
	// moveProbation is how long after a move the loss of its target counts as a failure of the move.
	moveProbation = time.Hour
	// failedMoveMemory is how long after its last failure a series of failed moves ends.
	failedMoveMemory = 24 * time.Hour

	// The pause before a single worker tries again to leave its node doubles with each failure, because each try interrupts its work.
	firstEvictionPause   = 30 * time.Second
	maxEvictionDoublings = 7
)

// FailedMoves counts the optional moves of a slot whose new instance failed, or whose target was lost soon afterwards. It also counts
// a single worker's failed evictions. The count is in the table, so that the backoff outlasts any one coordinator.
type FailedMoves struct {
	Count int        `json:"count"`
	Last  time.Time  `json:"last"`
	Node  api.NodeID `json:"node"` // the target of the last one

	// Move is the purpose of the last one, if it failed before it had achieved that.
	Move bidding.MovePurpose `json:"move,omitzero"`
	// EvictionError is why the worker failed on Node. It is set only in the attempt that has returned to the node that it has to leave.
	EvictionError string `json:"eviction_error,omitempty"`
}

// PausesEviction reports whether a single worker has to wait before it tries again to leave its node.
func (f FailedMoves) PausesEviction(now time.Time) bool {
	if f.EvictionError == "" {
		return false
	}

	doublings := min(max(f.Count-1, 0), maxEvictionDoublings)
	return now.Sub(f.Last).Abs() < firstEvictionPause<<doublings
}

// Recent returns the series, or the zero value if it has ended.
func (f FailedMoves) Recent(now time.Time) FailedMoves {
	if f.Count <= 0 || now.Sub(f.Last).Abs() >= failedMoveMemory {
		return FailedMoves{}
	}
	return f
}

// FailedMovesFor returns the series that the slot's next attempt inherits from this one.
func (a *Assignment) FailedMovesFor(next *Assignment) FailedMoves {
	now := next.AcceptedAt
	series := a.FailedMoves.Recent(now)
	series.EvictionError = ""
	if a.Evicted && a.FailedAfterMove() && next.Owner() == a.MovedFrom() && next.Hash == a.Hash {
		return FailedMoves{Count: series.Count + 1, Last: now, Node: a.Owner(), EvictionError: a.Reason}
	}

	wasMoved := a.IsOptionalMove() && now.Sub(a.AcceptedAt) < moveProbation
	neverGood := !a.Good() && next.Hash == a.Hash && (a.OldInstance != nil || a.FailedAfterMove())
	failed := a.State == api.Failed || neverGood || next.AuctionKind.PresumesOwnerLost()
	if !wasMoved || !failed {
		return series
	}

	series = FailedMoves{Count: series.Count + 1, Last: now, Node: a.Owner()}
	if neverGood {
		series.Move = a.Move
	}
	return series
}
