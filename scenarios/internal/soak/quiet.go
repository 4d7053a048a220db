package soak

import (
	"context"
	"fmt"
	"maps"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

// quiet returns an error if anything happens in the quiet time: if a task starts or ends, or
// the metrics of a node count a start, a stop or an auction.
func (r *runner) quiet(ctx context.Context) error {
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
