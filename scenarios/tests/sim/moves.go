package sim

import (
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/bidding/room"
	"github.com/exitae337/orchestergo/peer/core/action"
)

// This file checks that optional moves end.

// moveHistory records the optional moves of a run.
type moveHistory struct {
	activeAt   time.Duration  // when the auction of one last began or ended
	afterChaos map[string]int // the accepted moves, by job
}

// noteMove counts the auction of an optional move. Once the faults have ended, a job can gain each
// node only once, and make way for one waiting task.
func (s *Sim) noteMove(auction action.Auction, result bidding.Result) {
	if auction.To == "" || !s.chaosOver {
		return
	}

	s.moves.activeAt = s.now
	s.moves.afterChaos[auction.Job] += len(result.Placed)
	if count := s.moves.afterChaos[auction.Job]; count >= len(s.hosts)+room.MaxMoves {
		s.violate("endless", "%d tasks of %s have moved since the faults ended", count, auction.Job)
	}
}

// allowsOneAttempt reports whether the promise of one attempt per slot holds. It ends when replicas
// that late bids have stacked begin to spread.
func (s *Sim) allowsOneAttempt() bool { return s.plan.oneAttempt && s.moves.activeAt == 0 }

// lastStepAt returns when the plan's last step is due.
func (p Plan) lastStepAt() (last time.Duration) {
	for _, step := range p.Steps {
		last = max(last, step.At)
	}
	return last
}
