package compose

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A drainer lets concurrent seeds share their drains. A drain affects every project on the node, so it only begins when all seeds that
// are under way have reached a drain step. Thus a seed has the same steps whether it runs alone or beside others.
type drainer struct {
	orch side

	mu      sync.Mutex // guards the following, and is held during a drain
	workers int        // how many workers play seeds
	waiting []drainRequest
}

type drainRequest struct {
	node   string // the node that the seed would like to drain
	answer chan<- drainOutcome
}

type drainOutcome struct {
	node   string
	result result
	err    error
}

// drain waits for the other seeds, and returns when a node has been drained and resumed.
func (d *drainer) drain(ctx context.Context, node string) drainOutcome {
	answer := make(chan drainOutcome, 1)

	d.mu.Lock()
	d.waiting = append(d.waiting, drainRequest{node, answer})
	d.drainIfAllWait(ctx)
	d.mu.Unlock()

	return <-answer
}

// leave is called by a worker that has no more seeds to play.
func (d *drainer) leave(ctx context.Context) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.workers--
	d.drainIfAllWait(ctx)
}

// drainIfAllWait drains the node that most seeds have asked for.
func (d *drainer) drainIfAllWait(ctx context.Context) {
	if len(d.waiting) == 0 || len(d.waiting) < d.workers {
		return
	}

	node := d.waiting[0].node
	votes := map[string]int{}
	for _, request := range d.waiting {
		votes[request.node]++
		if votes[request.node] > votes[node] {
			node = request.node
		}
	}

	r, err := d.drainAndResume(ctx, node)
	for _, request := range d.waiting {
		request.answer <- drainOutcome{node, r, err}
	}
	d.waiting = nil
}

func (d *drainer) drainAndResume(ctx context.Context, node string) (result, error) {
	drained, drainErr := d.drainUntilQuiet(ctx, node)

	resumed, err := d.orch.command(ctx, "/", "node resume "+node)
	if err == nil && !resumed.succeeded() {
		err = fmt.Errorf("orch node resume %s: exit code %d: %s", node, resumed.code, resumed.output)
	}
	return drained, errors.Join(drainErr, err)
}

// inMotion matches a task that is on its way to another node, or is still being monitored there.
var inMotion = regexp.MustCompile(`\b(copies_data|accepted|starting|stopping|unproven)\b`)

// drainUntilQuiet returns when all tasks that can leave the node have done so. The command waits until its timeout for a task that only
// a constraint keeps there, so it gets a short one, and is repeated as long as tasks move.
func (d *drainer) drainUntilQuiet(ctx context.Context, node string) (result, error) {
	const limit = 5 * time.Minute
	for deadline := time.Now().Add(limit); time.Now().Before(deadline) && timing.Sleep(ctx, time.Second); {
		drained, err := d.orch.command(ctx, "/", "node drain --timeout 8s "+node)
		if err != nil || drained.code != exitWaiting {
			return drained, err
		}

		tasks, err := d.orch.command(ctx, "/", "ps --format '{{.State}} {{.ReasonCode}} {{if .Unproven}}unproven{{end}}'")
		if err != nil || !tasks.succeeded() {
			return tasks, err
		}
		if !inMotion.MatchString(tasks.output) {
			return drained, nil
		}
	}
	return result{}, fmt.Errorf("tasks are still moving after %s of orch node drain %s", limit, node)
}
