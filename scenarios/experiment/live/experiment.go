package live

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// Experiment does all runs of an experiment, and adds them to r and to its folder, which exists. It calls each
// after a run. The combinations take turns, so that a machine that gets slower does not make one of them look
// bad. An error, also that of ctx, ends the experiment; the run that it ended does not count.
func Experiment(ctx context.Context, cfg Config, r *results.Result, dir string, each func(results.Run)) error {
	cfg.Driver = r.File.Driver()
	cfg.Network = UsesNetwork(ctx, r.File)
	cfg.Measures = r.File.Measured()
	cases := r.File.Cases()
	for round := range r.File.Repeat {
		for _, c := range cases {
			run := results.Run{Number: len(r.Runs) + 1, Case: c.Name, Nodes: c.Nodes, Profile: c.Profile}

			// The cases of a round share their arrivals, so that chance does not hide what the settings change.
			sequence := run.Number
			if r.File.Has("arrive") {
				sequence = round + 1
			}

			before := Now()
			var err error
			run.Events, err = Run(ctx, cfg, c, rand.New(rand.NewPCG(r.Seed, uint64(sequence))))
			if unfinished, ok := errors.AsType[*Unfinished](err); ok {
				run.Failed, err = unfinished.Text, nil
			}
			if err != nil {
				return err
			}
			run.Busy = before.Busy(Now())
			r.Took = time.Since(r.Began).Seconds()
			if err := r.Add(dir, run); err != nil {
				return err
			}
			each(r.Runs[len(r.Runs)-1])
		}
	}
	return nil
}

// Lacks returns an error that says what this machine lacks to run an experiment, such as root or a program, or nil.
func Lacks(f experiment.File) error {
	what := f.NeedsNetwork()
	if what == "" {
		return nil
	}

	missing := lab.ProbeFirewall()
	switch {
	case missing == nil:
		return nil
	case errors.Is(missing, lab.ErrRoot):
		return fmt.Errorf("%s requires %w, to give each node its own network: use sudo", what, missing)
	}
	return fmt.Errorf("%s requires %w, to give each node its own network", what, missing)
}

// UsesNetwork reports whether the nodes of an experiment get network namespaces: because it needs them, or because it is more realistic
// with them and this machine can provide them.
func UsesNetwork(ctx context.Context, f experiment.File) bool {
	if f.NeedsNetwork() != "" {
		return true
	}

	// A whole job can have ports or domains, for which the nodes would otherwise compete.
	hasSpec := slices.ContainsFunc(f.Steps, func(s experiment.Step) bool { return s.Spec != nil })
	wanted := hasSpec || f.Has("unplug")
	return wanted && WhyNoNetwork(ctx, f) == nil
}

// WhyNoNetwork returns why this machine cannot give the nodes of an experiment networks that drop packets, or nil if it can.
func WhyNoNetwork(ctx context.Context, f experiment.File) error {
	if missing := lab.ProbeFirewall(); missing != nil {
		return fmt.Errorf("dropping packets requires %w", missing)
	}
	if f.Driver() == "docker" {
		return lab.CheckLocalEngine(ctx)
	}
	return nil
}
