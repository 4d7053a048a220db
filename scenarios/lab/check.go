package lab

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// Procs returns the processes of the lab's tasks, from the process table.
func (l *Lab) Procs() ([]Proc, error) { return procsIn(l.dir) }

// CheckJob returns an error unless exactly want tasks of a job run. All living nodes must agree on this and on the node of each
// task, that node must be alive, and the process table or a Docker engine must show exactly one instance of each task.
func (l *Lab) CheckJob(ctx context.Context, job string, want int) error {
	var first map[string]api.Task
	alive := l.Alive()
	for _, n := range alive {
		tasks, err := n.client.Tasks(ctx, api.TaskFilter{Job: job})
		if err != nil {
			return fmt.Errorf("query %s: %w", n.Name, err)
		}
		running := map[string]api.Task{}
		for _, t := range tasks {
			if t.State == api.Running {
				running[t.ID] = t
			}
		}
		if len(running) != want {
			return fmt.Errorf("%s reports %d running tasks of %s, want %d: %s", n.Name, len(running), job, want, Brief(tasks))
		}
		if first == nil {
			first = running
		}
		for id, t := range running {
			if o := first[id]; o.Node != t.Node || o.Epoch != t.Epoch {
				return fmt.Errorf("%s reports %s on %s, but %s reports it on %s", n.Name, t.Attempt, t.NodeName, alive[0].Name, o.NodeName)
			}
			if owner := l.NodeByID(t.Node); owner == nil || !owner.Alive() {
				return fmt.Errorf("%s reports %s running on %s, which is down", n.Name, t.Attempt, t.NodeName)
			}
		}
	}
	return l.checkMachine(ctx, job, first)
}

// A Instance is one running instance of a task, as the machine itself shows it rather than the API: a container, or all processes with the
// same attempt directory.
type Instance struct {
	Dir   string // the attempt's directory, or the ID of the container
	Task  string // "web.3"
	Epoch uint64
	Node  api.NodeID // the node that started it
	Env   []string   // environment of the first process; nil for a container
}

// Instances returns the running instances of the lab's tasks, from the process table and the Docker engines.
func (l *Lab) Instances(ctx context.Context) ([]Instance, error) {
	procs, err := l.Procs()
	if err != nil {
		return nil, err
	}
	var all []Instance
	for _, p := range procs {
		if !slices.ContainsFunc(all, func(c Instance) bool { return c.Dir == p.Dir }) {
			all = append(all, Instance{p.Dir, p.Task, p.Epoch, p.Node, p.Env})
		}
	}
	containers, err := l.Containers(ctx)
	for _, c := range containers {
		if c.Runs() {
			all = append(all, Instance{c.ID, c.Task, c.Epoch, c.Node, nil})
		}
	}

	// A lab that cannot drop packets only freezes the tasks of an unplugged node.
	return slices.DeleteFunc(all, func(c Instance) bool {
		n := l.NodeByID(c.Node)
		return n != nil && n.Unplugged()
	}), err
}

// Compare checks the instances that run on the machine against running, the tasks by ID that the API says are running. It returns a
// sentence for each mismatch: an instance without a task, a task with no instance or with two, or an instance on the wrong node.
func Compare(running map[string]api.Task, instances []Instance) []string {
	var wrong []string
	say := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	seen := map[string]string{}
	for _, c := range instances {
		t, ok := running[c.Task]
		other, twice := seen[c.Task]
		switch {
		case !ok:
			say("%s belongs to %s@%d, which no node reports as running", c.Dir, c.Task, c.Epoch)
		case twice:
			say("%s runs twice: %s and %s", c.Task, other, c.Dir)
		// The epoch may differ: a node that is awarded a task that it already runs keeps the instance.
		case c.Node != t.Node || filepath.Base(c.Dir) != t.ContainerID:
			say("%s belongs to %s@%d on %s, but %s is reported to run %s as %s",
				c.Dir, c.Task, c.Epoch, c.Node.Short(), t.NodeName, t.Attempt, t.ContainerID)
		}
		seen[c.Task] = c.Dir
	}
	for _, id := range slices.Sorted(maps.Keys(running)) {
		if _, ok := seen[id]; !ok {
			say("%s is reported running on %s, but has no process or container", running[id].Attempt, running[id].NodeName)
		}
	}
	return wrong
}

// checkMachine returns an error unless the machine has exactly one instance of each task in running, and no other task of the job.
func (l *Lab) checkMachine(ctx context.Context, job string, running map[string]api.Task) error {
	if runtime.GOOS != "linux" && len(l.engines) == 0 {
		return nil // other systems may hide the environment, which names the task
	}
	instances, err := l.Instances(ctx)
	if err != nil {
		return err
	}
	var own []Instance
	for _, c := range instances {
		id, err := api.ParseTaskID(c.Task)
		if err != nil {
			return fmt.Errorf("%s: %w", c.Dir, err)
		}
		if id.Job == job {
			own = append(own, c)
		}
	}
	if wrong := Compare(running, own); len(wrong) > 0 {
		return errors.New(strings.Join(wrong, "; "))
	}
	return nil
}

// CheckGone returns an error if anything is left of a removed job: a living node that lists
// it, or a task that runs.
func (l *Lab) CheckGone(ctx context.Context, job string) error {
	for _, n := range l.Alive() {
		_, err := n.client.Job(ctx, job)
		switch {
		case err == nil:
			return fmt.Errorf("%s still has the removed job %s", n.Name, job)
		case api.CodeOf(err) != api.JobNotFound:
			return fmt.Errorf("ask %s for the removed job %s: %w", n.Name, job, err)
		}
	}
	return l.checkMachine(ctx, job, nil)
}

// Brief describes tasks in one line: where each runs, or why it does not.
func Brief(tasks []api.Task) string {
	all := make([]string, len(tasks))
	for i, t := range tasks {
		switch {
		case t.State == api.Running:
			all[i] = t.Attempt + " on " + t.NodeName
		case t.Reason != "":
			all[i] = fmt.Sprintf("%s %s (%s)", t.Attempt, t.State, t.Reason)
		default:
			all[i] = t.Attempt + " " + string(t.State)
		}
	}
	return strings.Join(all, ", ")
}
