package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
)

// maxWorkers is how many seeds run at a time. A seed mostly waits for commands, so it takes several to keep a core busy. With
// many more, the first node's engine answers too slowly.
const maxWorkers = 8

// Run plays each seed as a subtest. The reference machine needs docker compose. The nodes must form
// a cluster, with FirstNode first, in which the first two allow host mounts. On the laptop, orch
// must connect to that cluster. All machines need the images of [Machine.ImportImages].
func Run(t *testing.T, reference, laptop Machine, nodes []Machine, seeds []uint64) {
	t.Helper()
	docker := side{program: "docker", machines: []Machine{reference}, client: reference}
	orch := side{program: "orch", machines: nodes, client: nodes[0]}

	queue := make(chan uint64, len(seeds))
	for _, seed := range seeds {
		queue <- seed
	}
	close(queue)

	workers := min(maxWorkers, len(seeds))
	drains := &drainer{orch: orch, workers: workers}
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			defer drains.leave(t.Context())
			for seed := range queue {
				g := &game{docker: docker, orch: orch, laptop: laptop, drains: drains}
				t.Run(fmt.Sprint("seed", seed), func(t *testing.T) { g.test(t, seed) })
			}
		})
	}
	wg.Wait()
}

// A game is the run of one seed on both sides.
type game struct {
	docker, orch side
	laptop       Machine
	drains       *drainer

	past    past
	history *history
	last    observation // of orch's side
	report  report
}

func (g *game) test(t *testing.T, seed uint64) {
	ctx := t.Context()
	steps := generate(seed)
	g.past = generatePast(seed, steps[0].project)
	if g.past.remote {
		g.orch.client = g.laptop
	}

	err := g.play(ctx, steps)
	if first := g.report.firstProblem; first != "" {
		t.Errorf("%s\nTo replay: ORCH_TEST_INTEGRATION=1 go test ./scenarios/tests/docker -run SameAsDockerCompose -diff.seed %d\n\n%s",
			first, seed, g.report.text.String())
	}
	if err != nil {
		t.Errorf("%v\n\n%s", err, g.report.text.String())
	}
	if !t.Failed() {
		t.Log(g.report.text.String())
	}

	p := steps[0].project
	if err := errors.Join(g.docker.cleanUp(ctx, p), g.orch.cleanUp(ctx, p)); err != nil {
		t.Errorf("clean up: %v", err)
	}
}

// play runs the steps. It continues after a difference, as long as both sides run the same tasks.
func (g *game) play(ctx context.Context, steps []step) error {
	p := steps[0].project
	g.history = newHistory(p)
	if err := errors.Join(g.docker.writeFiles(p, p.initialFiles()), g.orch.writeFiles(p, p.initialFiles())); err != nil {
		return err
	}

	// The external volumes are created first, because the past may already deploy a service.
	firstCommand := len(p.sources(external))
	for i, st := range steps {
		if i == firstCommand {
			if err := g.playPast(ctx, p); err != nil {
				return fmt.Errorf("the past: %w", err)
			}
		}

		inStep, err := g.playStep(ctx, st)
		if err != nil {
			return fmt.Errorf("step %d (%s): %w", st.number, st.kind, err)
		}
		if !inStep {
			break
		}
	}
	return nil
}

// playStep runs a step on both sides and reports it. It returns whether further steps can be compared.
func (g *game) playStep(ctx context.Context, st step) (bool, error) {
	c := comparison{history: g.history, step: st}

	var dockerErr error
	var wg sync.WaitGroup
	wg.Go(func() { c.docker, dockerErr = g.playOnDocker(ctx, st) })
	args, node, r, err := g.performOnOrch(ctx, st)
	wg.Wait()
	if err := errors.Join(err, dockerErr); err != nil {
		return false, err
	}

	if st.deletesVolumes() {
		if err := g.removePast(ctx, st.project, c.docker); err != nil {
			return false, err
		}
	}

	c.orch, err = g.orch.observe(ctx, st, r, c.hasCaughtUp)
	if err != nil {
		g.report.add(c, args, nil)
		return false, err
	}

	problems := c.problems()
	if st.kind == move {
		problems = append(problems, moveProblems(st, node, g.last, c.orch)...)
	}
	if st.kind == drain && !r.succeeded() && r.code != exitWaiting {
		problems = append(problems, "the drain failed")
	}
	g.report.add(c, args, problems)

	g.last = c.orch
	return c.divergence() == "", nil
}

// playOnDocker runs a step on Docker's side, and observes the result once the one-time services have exited.
func (g *game) playOnDocker(ctx context.Context, st step) (observation, error) {
	var r result
	if st.args != "" {
		var err error
		r, err = g.docker.perform(ctx, st)
		if err != nil {
			return observation{}, err
		}
	}

	willExit := func(task taskID) bool { return task.number == 0 || st.project.service(task.service).oneTime }
	return g.docker.observe(ctx, st, r, func(o observation) bool { return !slices.ContainsFunc(o.runningTasks(), willExit) })
}

// performOnOrch runs the command of a step on orch's side. It also returns the arguments, and the node of a move or drain.
func (g *game) performOnOrch(ctx context.Context, st step) (args, node string, r result, err error) {
	nodeOfTask := cmp.Or(g.last.running()[st.task].machine.Name, FirstNode)
	switch st.kind {
	case createVolume:
		st.args += " --node " + nodeOfTask
	case move:
		node = g.orch.moveTarget(st, g.last)
		args = moveArgs(st, node)
		r, err = g.orch.command(ctx, "/", args)
		return args, node, r, err
	case drain:
		outcome := g.drains.drain(ctx, nodeOfTask)
		return fmt.Sprintf("node drain %s; orch node resume %[1]s", outcome.node), outcome.node, outcome.result, outcome.err
	}
	r, err = g.orch.perform(ctx, st)
	return st.args, "", r, err
}
