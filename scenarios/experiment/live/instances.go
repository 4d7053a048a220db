package live

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// countEvery is the shortest pause between two counts of running instances, and so the precision of the times derived from them.
const countEvery = 20 * time.Millisecond

// expectDuplicates says that tasks may have second instances from now on. Instances are not counted before that, since counting takes
// CPU time from the nodes.
func (x *run) expectDuplicates() { x.once.Do(func() { close(x.doubt) }) }

// watchInstances records how many second instances of tasks run, from the first call of expectDuplicates until ctx ends.
func (x *run) watchInstances(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-x.doubt:
	}
	for ctx.Err() == nil {
		began := time.Now()
		_, _ = x.duplicates(ctx) // the next count tries again
		timing.Sleep(ctx, max(countEvery, 4*time.Since(began)))
	}
}

// duplicates counts the instances that run beside another one of the same task. It records an event if that number has changed.
func (x *run) duplicates(ctx context.Context) (int, error) {
	x.counting.Lock()
	defer x.counting.Unlock()

	instances, err := x.instances(ctx)
	if err != nil {
		return 0, err
	}
	count := 0
	for _, n := range instances {
		count += n - 1
	}
	if c := x.cluster(); !c.Counted || count != c.Second {
		x.note(results.Event{What: results.LabSecond, Tasks: count})
	}
	return count, nil
}

// gone returns an error if a task of a job runs.
func (x *run) gone(ctx context.Context, job string) error {
	instances, err := x.instances(ctx)
	for task := range instances {
		if strings.HasPrefix(task, job+".") {
			return fmt.Errorf("%s is still running", task)
		}
	}
	return err
}

// instances counts the instances of each task that run on nodes that are neither down nor frozen.
func (x *run) instances(ctx context.Context) (map[string]int, error) {
	all, err := x.lab.Instances(ctx)
	nodes := x.cluster().Nodes
	instances := map[string]int{}
	for _, c := range all {
		n := x.lab.NodeByID(c.Node)
		if n == nil || !slices.ContainsFunc(nodes, func(o *results.Node) bool { return o.Name == n.Name && (o.Down || o.Frozen) }) {
			instances[c.Task]++
		}
	}
	return instances, err
}
