package requests

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// maxTrialTime is how long a dry run holds one auction after another. It then places the remaining tasks in a single one.
const maxTrialTime = 5 * time.Second

// Plan says what a write would do, see api.Service. It auctions all tasks at once, because clients also call it to check each real write.
func (rq *Requests) Plan(ctx context.Context, spec api.Job, create bool, o api.WriteOptions) (api.Job, error) {
	job, trial, err := rq.beginPlan(ctx, spec, create, o)
	if err != nil {
		return job, err
	}
	return job, rq.holdTrial(ctx, job, trial, 0)
}

// PlanAfter says what a write would do after other writes, see api.Service.
func (rq *Requests) PlanAfter(ctx context.Context, spec api.Job, assumed []api.AssumedTask, o api.WriteOptions) (api.Job, error) {
	for _, task := range assumed {
		if err := task.Validate(); err != nil {
			return api.Job{}, err
		}
	}

	const create = false
	job, trial, err := rq.beginPlan(ctx, spec, create, o)
	if err != nil {
		return job, err
	}
	rq.state.Read(func(c *core.Core) { c.Auctioneer.AssumeEarlierRuns(trial, assumed, time.Now()) })
	return job, rq.holdTrial(ctx, job, trial, maxTrialTime)
}

// holdTrial holds the auctions of a dry run, and writes their results into job.Plan.
func (rq *Requests) holdTrial(ctx context.Context, job api.Job, trial *core.Trial, limit time.Duration) error {
	if trial.Done() {
		return nil
	}

	narrow := rq.state.Surveyor.ForDryRun(ctx, &job)
	for began := time.Now(); !trial.Done(); {
		if err := ctx.Err(); err != nil {
			return err
		}

		atOnce := time.Since(began) >= limit
		lot := rq.state.Get(func(c *core.Core) bidding.Lot { return c.Auctioneer.NextTrialLot(trial, atOnce, time.Now()) })
		narrow(&lot)
		result, auction := rq.parts.Auctioneer.Hold(ctx, lot)
		if job.Plan.Auction == nil {
			job.Plan.Auction = &auction
		}

		var notes map[int]*reason.Reason
		rq.state.Read(func(c *core.Core) { result, notes = c.Auctioneer.EndTrialLot(trial, result, time.Now()) })
		status.FillPlan(rq.state.View(), job, result, notes)
	}
	return nil
}
