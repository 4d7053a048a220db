package live

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// countEvery is the least pause between two counts of copies, and so the precision of what they tell.
const countEvery = 20 * time.Millisecond

// doubtful says that tasks may have second copies from now on. Copies are not counted before that, since
// counting takes time from the nodes.
func (x *run) doubtful() { x.once.Do(func() { close(x.doubt) }) }

// watchCopies records how many second copies run, until ctx ends.
func (x *run) watchCopies(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-x.doubt:
	}
	for ctx.Err() == nil {
		looked := time.Now()
		_, _ = x.second(ctx) // the process table is there the next time
		_ = lab.Pause(ctx, max(countEvery, 4*time.Since(looked)))
	}
}

// second counts the copies of tasks that run beside another one of the same task. It records a change.
func (x *run) second(ctx context.Context) (int, error) {
	copies, err := x.copies(ctx)
	if err != nil {
		return 0, err
	}
	count := 0
	for _, n := range copies {
		count += n - 1
	}
	if c := x.cluster(); !c.Counted || count != c.Second {
		x.note(results.Event{What: results.LabSecond, Tasks: count})
	}
	return count, nil
}

// gone returns an error if a task of a job runs.
func (x *run) gone(ctx context.Context, job string) error {
	copies, err := x.copies(ctx)
	for task := range copies {
		if strings.HasPrefix(task, job+".") {
			return fmt.Errorf("%s still runs", task)
		}
	}
	return err
}

// copies counts the copies of each task that run on nodes that are not frozen.
func (x *run) copies(ctx context.Context) (map[string]int, error) {
	all, err := x.lab.Copies(ctx)
	nodes := x.cluster().Nodes
	copies := map[string]int{}
	for _, c := range all {
		n := x.lab.NodeByID(c.Node)
		if n == nil || !slices.ContainsFunc(nodes, func(o *results.Node) bool { return o.Name == n.Name && o.Frozen }) {
			copies[c.Task]++
		}
	}
	return copies, err
}
