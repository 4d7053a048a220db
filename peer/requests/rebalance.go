package requests

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/rebalance"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	maxMoves  = 8                      // how many moves a rebalance makes, or asks nodes about, at the same time
	movePause = 200 * time.Millisecond // between two looks at a move that is under way
	// maxMovesOfTask is how often one rebalance moves the same task. It makes one end although the cluster keeps changing.
	maxMovesOfTask = 5
	// moveRecordWait is how long the record of a new attempt may take to arrive from the coordinator that has awarded it.
	moveRecordWait = 30 * time.Second
)

// PlanRebalance lists the moves of a rebalance, see api.Service.
func (rq *Requests) PlanRebalance(ctx context.Context, o api.RebalanceOptions) ([]api.TaskMove, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	w, moves, stays, err := rq.planMoves(ctx, o.Max, map[rebalance.Refusal]bool{})
	if err != nil {
		return nil, err
	}
	out := make([]api.TaskMove, 0, len(moves)+len(stays))
	for _, m := range moves {
		out = append(out, showMove(w, m, api.MovePlanned))
	}
	for _, s := range stays {
		out = append(out, api.TaskMove{
			Task: s.Key.String(), Job: s.Key.Job, State: api.MoveStays, From: s.Node, FromName: w.NameOf(s.Node), Reason: s.Why.String(),
		})
	}
	return out, nil
}

// Rebalance moves tasks, see api.Service. It plans anew after each round of moves, since the cluster changes meanwhile.
func (rq *Requests) Rebalance(ctx context.Context, o api.RebalanceOptions, each func(api.TaskMove) error) error {
	if err := o.Validate(); err != nil {
		return err
	}
	failed := map[rebalance.Refusal]bool{} // a job is left alone once one of its moves has failed
	moved := map[record.SlotKey]int{}
	for made := 0; o.Max == 0 || made < o.Max; {
		if err := rq.await(ctx, func() bool { return !rebalance.AnyMoveInProgress(rq.state.View()) }); err != nil {
			return err
		}
		w, moves, _, err := rq.planMoves(ctx, min(maxMoves, cmp.Or(max(0, o.Max-made), maxMoves)), maps.Clone(failed))
		if err != nil || len(moves) == 0 {
			return err
		}
		moves = rebalance.ConcurrentMoves(moves)
		done, err := rq.makeMoves(ctx, w, moves, each)
		if err != nil {
			return err
		}
		for i, m := range moves {
			moved[m.Key]++
			if !done[i] || moved[m.Key] == maxMovesOfTask {
				failed[rebalance.Refusal{Job: m.Key.Job}] = true
			}
		}
		made += len(moves)
	}
	return nil
}

// planMoves returns a plan whose nodes have not said that they would refuse their tasks, and the world that it was made for. It adds the
// nodes that would to refused.
func (rq *Requests) planMoves(
	ctx context.Context, limit int, refused map[rebalance.Refusal]bool,
) (w *world.World, moves []rebalance.Move, stays []rebalance.UnmovableTask, err error) {
	var waiters []*capacity.Waiter
	rq.state.Read(func(c *core.Core) { waiters = c.Auctioneer.Waiters() })
	w = rq.state.View()
	if err := w.CheckReady(); err != nil {
		return nil, nil, nil, err
	}
	asked := map[rebalance.Refusal]bool{}
	for known := -1; known != len(refused) && ctx.Err() == nil; {
		known = len(refused)
		moves, stays = rebalance.Plan(w, waiters, limit, refused)
		var mu sync.Mutex // guards refused
		var asking sync.WaitGroup
		turns := make(chan struct{}, maxMoves)
		for _, m := range moves {
			r := rebalance.Refusal{Job: m.Key.Job, Node: m.To}
			if asked[r] {
				continue
			}
			asked[r] = true
			turns <- struct{}{}
			asking.Go(func() {
				defer func() { <-turns }()
				if rq.refuses(ctx, w.Node(m.To), m, moves) {
					mu.Lock()
					defer mu.Unlock()
					refused[r] = true
				}
			})
		}
		asking.Wait()
	}
	return w, moves, stays, ctx.Err()
}

// refuses reports whether the node to says in a dry auction that it would not take the task of m, which is one of the moves. That it has
// no room does not count if an earlier move takes a task from it. Nor does silence: the move says so if it lasts.
func (rq *Requests) refuses(ctx context.Context, to *world.Node, m rebalance.Move, moves []rebalance.Move) bool {
	var lot bidding.Lot
	var ok bool
	rq.state.Read(func(c *core.Core) { lot, ok = c.Auctioneer.MoveLot(m, time.Now()) })
	if !ok {
		return true
	}
	result, _ := rq.parts.Auctioneer.Hold(ctx, lot)
	if len(result.Unplaced) == 0 || result.Unplaced[0].Refused(bidding.CodeNoAnswer) {
		return false
	}
	full := result.Unplaced[0].Refused(bidding.CodeNoRoom) || result.Unplaced[0].Refused(bidding.CodeMaxPerNode)
	return !full || !slices.ContainsFunc(moves[:slices.Index(moves, m)], func(before rebalance.Move) bool { return before.From == to.ID })
}

// makeMoves makes the moves at the same time, tells each of them, and reports which were done.
func (rq *Requests) makeMoves(ctx context.Context, w *world.World, moves []rebalance.Move, each func(api.TaskMove) error) ([]bool, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var mu sync.Mutex // held while each is called
	tell := func(shown api.TaskMove) error {
		mu.Lock()
		defer mu.Unlock()
		return cmp.Or(context.Cause(ctx), each(shown))
	}
	done := make([]bool, len(moves))
	var moving sync.WaitGroup
	for i, m := range moves {
		shown, j := showMove(w, m, api.MoveBegun), w.Job(m.Key.Job)
		coordinator, why := w.Coordinator(j), m.Why(w)
		if err := tell(shown); err != nil {
			cancel(err)
			break
		}
		moving.Go(func() {
			progress, failure, err := rq.makeMove(ctx, coordinator, j, m, why)
			shown.State = progress
			shown.Reason = cmp.Or(failure, shown.Reason)
			if err == nil {
				done[i] = shown.State == api.MoveDone
				if done[i] {
					rq.awaitOldInstance(ctx, m, time.Duration(j.Spec.StopTimeout))
				}
				err = tell(shown)
			}
			if err != nil {
				cancel(err)
			}
		})
	}
	moving.Wait()
	return done, context.Cause(ctx)
}

// makeMove asks the coordinator of a job for the move m, and waits until that is done, or has failed for the reason that it returns.
func (rq *Requests) makeMove(
	ctx context.Context, coordinator api.NodeID, j *record.Job, m rebalance.Move, why string,
) (api.MoveState, string, error) {
	req := rpc.RebalanceRequest{Job: m.Key.Job, Incarnation: m.Key.Incarnation, Slot: m.Key.Slot, Epoch: m.Epoch, To: m.To, Why: why}
	if m.Spreads {
		req.Purpose = bidding.MovePurpose{From: m.From, Spreads: true}
	}
	timeout := core.RebalanceWait + bidding.SlowBidDeadline + bidding.AwardTimeout
	if world.RunsAlone(&j.Spec, nil) {
		timeout += time.Duration(j.Spec.StartTimeout) // the target pulls the image first
	}
	resp, err := rpc.Rebalance.Allow(timeout).Call(ctx, rq.state.RPC, coordinator, req)
	if err != nil { // the moves of other jobs can go on
		resp.Refusal = err.Error()
	}
	if resp.Refusal != "" {
		return api.MoveFailed, resp.Refusal, ctx.Err()
	}
	var progress api.MoveState
	var failure *reason.Reason
	late := time.Now().Add(moveRecordWait)
	err = rq.await(ctx, func() bool {
		w := rq.state.View()
		progress, failure = rebalance.Progress(w, m)
		if progress == api.MoveBegun && w.AssignmentOf(m.Key).State == api.Stopping {
			late = w.Now.Add(moveRecordWait) // a single worker gets its new attempt only after its exit
		}
		if progress == api.MoveBegun && w.Now.After(late) && w.AssignmentOf(m.Key).Epoch() <= m.Epoch {
			progress = api.MoveFailed
			failure = reason.New(reason.MoveLostNode, w.NameOf(m.To))
		}
		return progress != api.MoveBegun
	})
	return progress, failure.String(), err
}

// awaitOldInstance waits until the instance that the move m has replaced has ended, since the next move may need its room. It gives up
// if the node does not answer, or takes much longer than the stop timeout. An instance that is finishing its requests holds no room.
func (rq *Requests) awaitOldInstance(ctx context.Context, m rebalance.Move, stopTimeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout+state.EngineWait)
	defer cancel()
	_ = rq.await(ctx, func() bool {
		list, err := rq.NodeContainers(ctx, string(m.From))
		return err != nil || !slices.ContainsFunc(list, func(c api.Container) bool {
			awaitsRequests := c.Finishing && !c.Stopping
			return c.Job == m.Key.Job && c.Index == m.Key.Slot && c.Epoch <= m.Epoch && c.State != string(runtime.Exited) && !awaitsRequests
		})
	})
}

// await waits until done reports true. It fails if ctx ends first, or this node stops.
func (rq *Requests) await(ctx context.Context, done func() bool) error {
	for !done() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-rq.state.Ctx.Done():
			return api.Errorf(api.NotReady, "node %s is stopping", rq.cfg.Name)
		case <-time.After(movePause):
		}
	}
	return nil
}

// serveRebalance has the plan of this node move a task, and waits for the end of its auction.
func (rq *Requests) serveRebalance(ctx context.Context, req rpc.RebalanceRequest) (resp rpc.RebalanceResponse, _ error) {
	k := record.SlotKey{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot}
	request := world.Rebalancing{Epoch: req.Epoch, To: req.To, Why: reason.Cut(req.Why, 200), Purpose: req.Purpose}
	rq.state.Update(func(c *core.Core) { c.Auctioneer.AskToMove(k, request, time.Now()) })
	rq.state.Wake()
	err := rq.await(ctx, func() (over bool) {
		rq.state.Read(func(c *core.Core) { over, resp.Refusal = c.Auctioneer.MoveResult(k, req.Epoch, time.Now()) })
		return over
	})
	return resp, err
}

// showMove returns a move as users see it.
func showMove(w *world.World, m rebalance.Move, state api.MoveState) api.TaskMove {
	return api.TaskMove{
		Task: m.Key.String(), Job: m.Key.Job, State: state, Reason: m.Purpose(w).String(),
		From: m.From, FromName: w.NameOf(m.From), FromScore: m.FromScore, To: m.To, ToName: w.NameOf(m.To), ToScore: m.ToScore,
	}
}
