package soak

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// spreadWait is how long a move may take from its auction to the start of its task.
const spreadWait = 10 * time.Second

// quiet requires a quiet time in which nothing happens. Replicas may still spread long after the last fault,
// and the time then begins again. That ends, because each such move has to add a node to a job.
func (r *runner) quiet(ctx context.Context) error {
	for {
		before, err := r.spread(ctx)
		if err != nil {
			return err
		}

		// A move may be in progress.
		if _, err := r.settle(ctx); err != nil {
			return err
		}
		if err := r.check(ctx); err != nil {
			return err
		}

		disturbance := r.checkQuiet(ctx)
		if disturbance == nil {
			return nil
		}

		err = lab.Within(ctx, spreadWait, "replicas have spread", func(ctx context.Context) error {
			after, err := r.spread(ctx)
			if err == nil && after <= before {
				return errors.New("no job has gained a node")
			}
			return err
		})
		if err != nil {
			return errors.Join(disturbance, err)
		}
	}
}

// spread returns the number of nodes to which each job's running tasks are assigned, summed over all jobs.
func (r *runner) spread(ctx context.Context) (int, error) {
	tasks, err := r.cfg.Lab.Nodes()[0].Service().Tasks(ctx, api.TaskFilter{State: api.Running})
	used := map[[2]string]bool{}
	for _, task := range tasks {
		used[[2]string{task.Job, string(task.Node)}] = true
	}
	return len(used), err
}

// checkQuiet returns an error if anything happens in the quiet time: if a task starts or ends, or
// the metrics of a node count a start, a stop or an auction.
func (r *runner) checkQuiet(ctx context.Context) error {
	r.say("quiet for %s", r.cfg.Quiet)
	before, err := r.activity(ctx)
	if err != nil {
		return err
	}
	dirs, err := r.dirs(ctx)
	if err != nil {
		return err
	}
	if err := lab.Throughout(ctx, r.cfg.Quiet, func() error {
		now, err := r.dirs(ctx)
		if err == nil && !maps.Equal(now, dirs) {
			err = fmt.Errorf("the copies became %v, want %v", now, dirs)
		}
		return err
	}); err != nil {
		return fmt.Errorf("in the quiet: %w", err)
	}
	after, err := r.activity(ctx)
	if err == nil && !maps.Equal(before, after) {
		err = fmt.Errorf("in the quiet: what was done became %v, want %v", after, before)
	}
	return err
}

func (r *runner) dirs(ctx context.Context) (map[string]bool, error) {
	instances, err := r.cfg.Lab.Instances(ctx)
	all := map[string]bool{}
	for _, c := range instances {
		all[c.Dir] = true
	}
	return all, err
}

// activity sums up the starts, stops and auctions of all nodes since they started.
func (r *runner) activity(ctx context.Context) (map[string]float64, error) {
	sums := map[string]float64{}
	for _, n := range r.cfg.Lab.Alive() {
		metrics, err := metricsOf(ctx, n)
		if err != nil {
			return nil, err
		}
		for _, name := range []string{"orch_task_starts_total", "orch_task_stops_total", "orch_auction_slots_total"} {
			sums[name] += metrics[name]
		}
	}
	return sums, nil
}
