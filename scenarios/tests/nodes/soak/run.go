package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// Config configures a run.
type Config struct {
	Lab    *lab.Lab // with nodes that are ready
	Seed   uint64
	Jobs   int           // number of jobs
	Faults int           // number of faults in all rounds
	Over   time.Duration // the length of all rounds together
	Rounds int           // each ends with a check of the repaired cluster
	Kinds  []Kind        // of faults
	Settle time.Duration // how long the cluster may take to settle
	Quiet  time.Duration // at the end, in which nothing may happen
	Raced  bool          // the agents have the race detector, which gives no memory back
	Log    io.Writer
}

// How often the process table is sampled, and how many requests are made.
const (
	sampleEvery = 200 * time.Millisecond
	workers     = 4
	workerPause = 1500 * time.Millisecond
)

// Run injects faults into a lab and checks it. The error has everything that was wrong with the cluster or with the run itself. The
// report is valid in both cases.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	names := nameJobs(cfg.Jobs)
	r := &runner{cfg: cfg, names: names, jn: newJournal(names), seen: newWatch(), Report: &Report{Config: cfg, Steps: map[Kind]int{}}}
	r.wl = newWorkload(cfg.Lab, r.jn, names, cfg.Seed)
	r.inj = newInjector(cfg.Lab, r.wl, r.agree)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := r.run(ctx)
	if err != nil {
		r.inj.mendAll(context.WithoutCancel(ctx))
	}
	r.sum()
	return r.Report, errors.Join(err, r.broken())
}

type runner struct {
	cfg   Config
	names []string
	jn    *journal
	wl    *workload
	inj   *injector
	*Report

	mu   sync.Mutex // guards seen
	seen *watch
}

func (r *runner) say(format string, args ...any) {
	fmt.Fprintf(r.cfg.Log, time.Now().Format("15:04:05.000 ")+"soak: "+format+"\n", args...)
}

func (r *runner) run(ctx context.Context) (err error) {
	if err := r.wl.submitAll(ctx); err != nil {
		return err
	}
	if _, err := r.settle(ctx); err != nil {
		return fmt.Errorf("before the first fault: %w", err)
	}
	procs, err := r.cfg.Lab.Procs()
	if err != nil {
		return err
	}
	others, err := startForeigners(procs[0])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, others.end()) }()
	r.Before, err = vitalsOf(ctx, r.cfg.Lab)
	if err != nil {
		return err
	}
	if slices.Contains(r.cfg.Kinds, OldDisk) {
		if err := r.inj.copyDisks(ctx); err != nil {
			return err
		}
	}
	watching, stop := context.WithCancel(ctx)
	defer stop()
	var watcher errgroup.Group
	watcher.Go(func() error { return r.watch(watching) })
	for round := range r.cfg.Rounds {
		if err := r.round(ctx, round); err != nil {
			return err
		}
	}
	stop()
	if err := watcher.Wait(); err != nil {
		return err
	}
	for _, g := range r.seen.gaps {
		if g.Cause == "" {
			r.say("%s did not run for %s from %s on, and %s had no fault", g.Task,
				g.For.Round(time.Millisecond), g.Since.Format("15:04:05.000"), g.Node.Short())
		}
	}
	if err := r.quiet(ctx); err != nil {
		return err
	}
	return r.clearUp(ctx)
}

// round injects the faults of a round, waits until the cluster has settled, and checks it.
func (r *runner) round(ctx context.Context, round int) error {
	share := func(of int) int { return of*(round+1)/r.cfg.Rounds - of*round/r.cfg.Rounds }
	steps := Schedule(Plan{
		Seed: r.cfg.Seed + uint64(round)<<32, Nodes: len(r.cfg.Lab.Nodes()), Faults: share(r.cfg.Faults),
		Over: r.cfg.Over / time.Duration(r.cfg.Rounds), Kinds: r.cfg.Kinds,
	})
	r.say("round %d of %d: %d faults", round+1, r.cfg.Rounds, len(steps))
	for _, s := range steps {
		fmt.Fprintln(r.cfg.Log, "    "+s.String())
		r.Steps[s.Kind]++
	}
	working, stop := context.WithCancel(ctx)
	var work sync.WaitGroup
	work.Go(func() { r.wl.run(working) })
	err := r.inj.execute(ctx, steps)
	stop()
	work.Wait()
	if err != nil {
		return fmt.Errorf("in round %d: %w", round+1, err)
	}
	took, err := r.settle(ctx)
	if err != nil {
		return fmt.Errorf("after round %d: %w", round+1, err)
	}
	r.say("round %d settled after %s", round+1, took.Round(time.Millisecond))
	r.Settled = append(r.Settled, took)
	if err := r.check(ctx); err != nil {
		return fmt.Errorf("after round %d: %w", round+1, err)
	}
	return nil
}

// check waits until orch check finds nothing. That command also compares the whole tables of
// the nodes.
func (r *runner) check(ctx context.Context) error {
	return lab.Within(ctx, r.cfg.Settle, "orch check finds nothing", func(ctx context.Context) error {
		out, err := r.cfg.Lab.Orch(ctx, "check", "--api", r.cfg.Lab.Nodes()[0].APIAddr())
		if err == nil && out.Code != 0 {
			err = fmt.Errorf("exit code %d: %s%s", out.Code, out.Stdout, out.Stderr)
		}
		return err
	})
}

// settle waits until [runner.inspect] finds nothing wrong, and returns how long that took.
func (r *runner) settle(ctx context.Context) (time.Duration, error) {
	began, told := time.Now(), time.Now()
	err := lab.Within(ctx, r.cfg.Settle, "everything is as it should be", func(ctx context.Context) error {
		err := r.inspect(ctx)
		if err != nil && time.Since(told) > tellEvery {
			told = time.Now()
			r.say("not settled: %s", firstLines(err, 3))
		}
		return err
	})
	return time.Since(began), err
}

// tellEvery is how often the log says why a cluster has not settled yet.
const tellEvery = 3 * time.Second

func firstLines(err error, n int) string {
	lines := strings.Split(err.Error(), "\n")
	return strings.Join(lines[:min(n, len(lines))], "; ")
}

// inspect compares the nodes' jobs and tasks with the journal and the process table. It returns an error with everything that is wrong
// now.
func (r *runner) inspect(ctx context.Context) error {
	accounts, err := r.accounts(ctx)
	if err != nil {
		return err
	}
	instances, err := instancesIn(ctx, r.cfg.Lab)
	if err != nil {
		return err
	}
	wrong := verdict(accounts, instances, r.names, r.jn.judge)
	if len(wrong) > 20 {
		wrong = append(wrong[:20], fmt.Sprintf("and %d more", len(wrong)-20))
	}
	if len(wrong) > 0 {
		return errors.New(strings.Join(wrong, "\n"))
	}
	return nil
}

// accounts asks all nodes for their jobs and tasks.
func (r *runner) accounts(ctx context.Context) ([]Account, error) {
	nodes := r.cfg.Lab.Nodes()
	all := make([]Account, len(nodes))
	g, ctx := errgroup.WithContext(ctx)
	for i, n := range nodes {
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, askFor)
			defer cancel()
			jobs, err := n.Service().Jobs(ctx)
			if err != nil {
				return fmt.Errorf("ask %s: %w", n.Name, err)
			}
			tasks, err := n.Service().Tasks(ctx, api.TaskFilter{})
			if err != nil {
				return fmt.Errorf("ask %s: %w", n.Name, err)
			}
			all[i] = Account{Node: n.Name, ID: n.ID(), Jobs: jobs, Tasks: tasks}
			return nil
		})
	}
	return all, g.Wait()
}

// agree returns an error unless all nodes have the same jobs.
func (r *runner) agree(ctx context.Context) error {
	if err := r.cfg.Lab.AwaitReady(ctx); err != nil {
		return err
	}
	accounts, err := r.accounts(ctx)
	if err != nil {
		return err
	}
	for i := range accounts {
		accounts[i].Tasks = nil
		if wrong := differ(accounts[0], accounts[i]); len(wrong) > 0 {
			return errors.New(strings.Join(wrong, "\n"))
		}
	}
	return nil
}

// watch samples the process table until ctx ends.
func (r *runner) watch(ctx context.Context) error {
	always := map[string]bool{}
	for _, name := range r.names {
		for _, c := range r.jn.may(name) {
			for i := range c.replicas {
				always[fmt.Sprintf("%s.%d", name, i)] = roleOf(name) == steady
			}
		}
	}
	maps.DeleteFunc(always, func(_ string, steady bool) bool { return !steady })
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	for last := false; ; {
		instances, err := instancesIn(ctx, r.cfg.Lab)
		if err != nil {
			return err
		}
		r.mu.Lock()
		r.inj.offers(r.seen.offers)
		r.seen.take(sample{
			at: time.Now(), instances: instances, always: always, faultOf: r.inj.cause,
			single: func(task string) bool { return roleOf(task) == frozen }, apart: r.inj.apart,
		})
		r.mu.Unlock()
		if last {
			return nil
		}
		select {
		case <-ctx.Done():
			last = true // one more sample, for tasks that have just come back
		case <-tick.C:
		}
	}
}

// clearUp removes the jobs that were changed, and checks that the agents then use no more
// memory, files and goroutines than at the beginning.
func (r *runner) clearUp(ctx context.Context) error {
	if err := r.wl.removeAll(ctx); err != nil {
		return err
	}
	if _, err := r.settle(ctx); err != nil {
		return fmt.Errorf("after everything was removed: %w", err)
	}
	var base vitals
	for _, v := range r.Before {
		base = base.max(v)
	}
	if r.cfg.Raced {
		base.memory = math.MaxInt64 / 2
	}
	return lab.Within(ctx, r.cfg.Settle, "the agents are as at the beginning", func(ctx context.Context) (err error) {
		r.After, err = vitalsOf(ctx, r.cfg.Lab)
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(r.After)) {
			if why := r.After[name].grown(base); why != "" {
				err = errors.Join(err, fmt.Errorf("%s uses %s", name, why))
			}
		}
		return err
	})
}

// broken returns an error with the broken promises that were seen during the run.
func (r *runner) broken() error {
	var errs []error
	for _, f := range slices.Concat(r.seen.faults, r.cfg.Lab.Fallen()) {
		errs = append(errs, errors.New(f))
	}
	for _, task := range r.seen.missing() {
		errs = append(errs, fmt.Errorf("%s has not come back", task))
	}
	for _, n := range r.cfg.Lab.Nodes() {
		errs = append(errs, crash(n))
	}
	return errors.Join(errs...)
}

// crash returns an error if the log of an agent shows a crash, a data race or a stall.
func crash(n *lab.Node) error {
	log, err := os.ReadFile(n.LogFile())
	if err != nil {
		return err
	}
	for _, bad := range []string{"panic:", "fatal error:", "DATA RACE", "level=panic", "the agent is stuck"} {
		if at := strings.Index(string(log), bad); at >= 0 {
			return fmt.Errorf("%s says: %.4000s", n.Name, log[max(0, at-200):])
		}
	}
	return nil
}
