// Package live does the steps of an experiment to real nodes of this machine, and records what happens.
package live

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// startLimit is how long a cluster may take to start, and each step that has no limit of its own.
const startLimit = 2 * time.Minute

// checkLimit is how long the nodes may take to agree at the end.
const checkLimit = 30 * time.Second

// Config says how to run an experiment.
type Config struct {
	Binary  string    // the orch to start as nodes
	Driver  string    // for the jobs: "process" or "docker"
	Network bool      // the nodes have networks of their own; see [lab.ProbeFirewall]
	Dir     string    // for the files of the nodes, which each run removes; "" is a new temporary directory
	Log     io.Writer // gets what is done to the nodes; nil discards it

	// Measures are the measures of the experiment. Bids are counted only if it names them, and duplicates from the first step on.
	Measures []string
}

// An Unfinished error says that a wait of the experiment took too long. The run still counts, as one in which something was not
// repaired.
type Unfinished struct{ Text string }

func (u *Unfinished) Error() string { return u.Text }

// A StepError is a step that cannot be done. Its experiment is wrong, or the machine lacks something.
type StepError struct {
	Step experiment.Step
	Err  error
}

func (e *StepError) Error() string { return e.Err.Error() }
func (e *StepError) Unwrap() error { return e.Err }

// A run is one run of an experiment: a fresh cluster from its start to its end, and the events recorded in it.
type run struct {
	lab     *lab.Lab
	rand    *rand.Rand
	sandbox experiment.Sandbox
	visits  map[string]*visit // those in progress, by job

	mu     sync.Mutex // guards what follows
	began  time.Time
	events []results.Event
	heard  map[string]int // indexes of events, by UID
	bids   map[int]int    // the bids recorded so far, by the agent's PID; nil if bids are not measured
	jobs   map[string]api.Job

	replayed *results.Cluster // the cluster after all events; nil if there are new ones

	counting sync.Mutex // keeps counts of duplicates in order

	doubt chan struct{} // closed when tasks may have second instances from now on
	once  sync.Once     // closes doubt
}

// Run starts a cluster, does the steps of a case to it, and ends it. It returns the events by time, also with
// an error. Nothing of the cluster is left, unless the error says so. The random source draws the nodes of
// steps such as "any two".
func Run(ctx context.Context, cfg Config, c experiment.Case, r *rand.Rand) (events []results.Event, err error) {
	setup := labConfig(cfg, c)
	setup.Delays, c.Steps = initialDelays(c, r)
	l, err := lab.NewLab(setup)
	if err != nil {
		return nil, err
	}
	x := &run{
		lab: l, rand: r, heard: map[string]int{}, jobs: map[string]api.Job{}, visits: map[string]*visit{}, doubt: make(chan struct{}),
		sandbox: experiment.Sandbox{
			Server: []string{cfg.Binary, "lab", ServeCommand}, ServerPort: firstServerPort, VolumePrefix: setup.VolumePrefix,
		},
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	starting, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	if err := l.Start(starting, c.Nodes); err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, fmt.Errorf("start %d nodes: %w", c.Nodes, err)
	}
	if err := lab.Pause(ctx, lab.WarmUp); err != nil {
		return nil, err
	}

	if c.NAT || slices.Contains(cfg.Measures, "task-seconds twice") { // behind NAT, the loss of any node may cut others off
		x.expectDuplicates()
	}
	if slices.Contains(cfg.Measures, experiment.BidsPerTask) {
		x.bids = map[int]int{}
	}
	x.began = time.Now()
	slow := slices.Sorted(maps.Keys(setup.Delays))
	x.note(results.Event{What: results.LabReady, Nodes: lab.Names(l.Nodes()), Clock: x.began.UTC(), Slow: slow})
	listening, stop := context.WithCancel(ctx)
	var listeners sync.WaitGroup
	listen := func(nodes []*lab.Node) {
		for _, n := range nodes {
			listeners.Go(func() { x.listen(listening, n) })
		}
	}
	listen(l.Nodes())
	listeners.Go(func() { x.watchInstances(listening) })
	err = x.steps(ctx, c, listen)
	for job := range x.visits {
		x.stopVisit(job)
	}
	if err == nil {
		x.awaitNoticed(ctx)
		err = x.check(ctx)
	}
	x.conclude(ctx)
	stop()
	listeners.Wait()
	results.Sort(x.events)
	last := slices.IndexFunc(x.events, func(e results.Event) bool { return e.What == results.LabEnd })
	return x.events[:last+1], err
}

// conclude takes the last readings, and records the end of the run.
func (x *run) conclude(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()

	x.countBids(ctx, x.lab.Nodes())
	if x.cluster().Counted {
		_, _ = x.duplicates(ctx) // after an error, the previous count stands
	}
	x.note(results.Event{What: results.LabEnd})

	// The listeners may lag behind the nodes.
	for _, n := range x.answering(x.lab.Nodes()) {
		_ = n.Service().Events(ctx, api.EventFilter{Since: x.began}, x.hear) // the other nodes have the same events
	}
}

// answering returns those of the nodes whose agents run and are not frozen.
func (x *run) answering(nodes []*lab.Node) []*lab.Node {
	c := x.cluster()
	return slices.DeleteFunc(slices.Clone(nodes), func(n *lab.Node) bool {
		state := c.Node(n.Name)
		return state == nil || !state.Up()
	})
}

// awaitNoticed gives the cluster time to report the nodes that are still down. Jobs can be complete before that, and the measure
// "noticed" would then read "never".
func (x *run) awaitNoticed(ctx context.Context) {
	// A timeout is no error: the measure shows it.
	_ = lab.Within(ctx, checkLimit, "dead nodes are reported", func(context.Context) error {
		nodes := x.cluster().Nodes
		unnoticed := slices.ContainsFunc(nodes, func(n *results.Node) bool { return n.Unnoticed })
		if unnoticed && slices.ContainsFunc(nodes, (*results.Node).Up) {
			return errors.New("a dead node has not been reported yet")
		}
		return nil
	})
}

// check compares the end of the run with the process table and with what the nodes say, if no fault is left.
func (x *run) check(ctx context.Context) error {
	c := x.cluster()
	if slices.ContainsFunc(c.Nodes, func(n *results.Node) bool { return n.Frozen }) || c.Cut() {
		return nil
	}
	for _, job := range c.Jobs() {
		if !c.Settled(job) {
			continue // the experiment did not wait for that
		}
		if x.jobs[job].Type == api.BatchJob {
			continue // its tasks may complete at any moment
		}
		err := lab.Within(ctx, checkLimit, "the nodes agree", func(ctx context.Context) error {
			return x.lab.CheckJob(ctx, job, c.Wanted(job))
		})
		if err != nil && ctx.Err() == nil {
			return &Unfinished{"at the end: " + err.Error()}
		}
	}
	for job := range x.jobs {
		if slices.Contains(c.Jobs(), job) {
			continue
		}
		err := lab.Within(ctx, checkLimit, job+" is gone", func(ctx context.Context) error { return x.lab.CheckGone(ctx, job) })
		if err != nil && ctx.Err() == nil {
			return &Unfinished{"at the end: " + err.Error()}
		}
	}
	return ctx.Err()
}

// note records e, which the experiment does, with the present time.
func (x *run) note(e results.Event) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e.At = seconds(time.Since(x.began))
	x.events = append(x.events, e)
	x.replayed = nil
}

// cluster returns what runs where, by the events recorded so far. Callers share the result, and must not change it.
func (x *run) cluster() *results.Cluster {
	x.mu.Lock()
	defer x.mu.Unlock()

	if x.replayed == nil {
		events := slices.Clone(x.events)
		results.Sort(events)
		x.replayed = results.Replay(events)
	}
	return x.replayed
}

// seconds returns d in seconds, cut to whole microseconds, since the times of the nodes' events are no finer.
func seconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1e6 }
