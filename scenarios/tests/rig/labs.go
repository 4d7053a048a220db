package rig

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TaskAt returns a task as a node sees it.
func TaskAt(ctx context.Context, t testing.TB, n *lab.Node, id string) api.Task {
	t.Helper()
	task, err := n.Service().Task(ctx, id)
	if err != nil {
		t.Fatalf("task %s at %s: %v", id, n.Name, err)
	}
	return task
}

// Eventually waits until ok returns nil, and ends the test if it does not within that time.
func Eventually(ctx context.Context, t testing.TB, what string, within time.Duration, ok func(context.Context) error) {
	t.Helper()
	must(t, lab.Within(ctx, within, what, ok))
}

// On returns how many tasks of a job run on each node, as asked lists them.
func On(ctx context.Context, t testing.TB, asked *lab.Node, job string) map[api.NodeID]int {
	t.Helper()
	held := map[api.NodeID]int{}
	for _, task := range TasksOf(ctx, t, asked, job) {
		if task.State == api.Running {
			held[task.Node]++
		}
	}
	return held
}

// AwaitTask waits until a task is as ok wants it.
func AwaitTask(ctx context.Context, t *testing.T, n *lab.Node, id string, within time.Duration, ok func(api.Task) bool) (now api.Task) {
	t.Helper()
	Eventually(ctx, t, id+" gets there", within, func(ctx context.Context) (err error) {
		now, err = n.Service().Task(ctx, id)
		if err == nil && !ok(now) {
			err = fmt.Errorf("%s is %s %s after %d restarts: %s", now.Attempt, now.State, now.Health, now.Restarts, now.Reason)
		}
		return err
	})
	return now
}

// NodeOf returns the node that has a task.
func NodeOf(ctx context.Context, t *testing.T, lab *lab.Lab, task string) *lab.Node {
	t.Helper()
	at := TaskAt(ctx, t, lab.Alive()[0], task)
	n := lab.NodeByID(at.Node)
	if n == nil {
		t.Fatalf("%s is on %s, which is no node of the lab", task, at.NodeName)
	}
	return n
}

// Fullest is the living node with most tasks of a job.
func Fullest(ctx context.Context, t testing.TB, l *lab.Lab, job string) *lab.Node {
	t.Helper()
	alive := l.Alive()
	held := map[api.NodeID]int{}
	for _, task := range TasksOf(ctx, t, alive[0], job) {
		held[task.Node]++
	}
	return slices.MaxFunc(alive, func(a, b *lab.Node) int { return held[a.ID()] - held[b.ID()] })
}

// Deadline returns a context that ends after d, or with the test.
func Deadline(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// Patience is the time limit for one outcome. It only ends a test that would hang: how long things take is measured by benchmarks.
const Patience = 2 * time.Minute

// regions counts the ranges of ports that labs get in turn. So labs that run at the same time
// use different ranges, and none takes the ports of a node that another lab has killed and will
// start again.
var regions = func() *atomic.Uint32 {
	n := new(atomic.Uint32)
	n.Store(uint32(os.Getpid())) // so that two runs of the tests begin at different ranges
	return n
}()

// NewLab makes an empty lab and a context with the test's time limit. The lab is closed after
// the test. If the test fails, the last lines of the nodes' logs are shown.
func NewLab(t testing.TB, cfg lab.Config) (context.Context, *lab.Lab) {
	t.Helper()
	testkit.Integration(t)
	binary, err := OrchBinary()
	must(t, err)
	cfg.Binary = binary
	cfg.Log = t.Output()
	if cfg.FirstPort == 0 {
		cfg.FirstPort = 10000 + 1000*int(regions.Add(1)%22)
	}
	lab, err := lab.NewLab(cfg)
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			for _, n := range lab.Nodes() {
				t.Logf("last words of %s:\n%s", n.Name, n.LastWords())
			}
		}
		var folders []string
		if cfg.Driver == "docker" {
			folders = secretFolders(lab) // while the nodes have their data directories
		}
		if err := lab.Close(); err != nil {
			t.Errorf("close the lab: %v", err)
		}
		for _, folder := range folders {
			_ = os.RemoveAll(folder) // only root may
		}
		if cfg.Driver == "docker" {
			must(t, forgetVolumes(lab.Dir()))
		}
	})
	return Deadline(t, 5*Patience), lab
}

// StartLab is NewLab with that many nodes, which are ready.
func StartLab(t testing.TB, nodes int, cfg lab.Config) (context.Context, *lab.Lab) {
	t.Helper()
	ctx, lab := NewLab(t, cfg)
	must(t, lab.Start(ctx, nodes))
	return ctx, lab
}

// Sleeper returns a job of processes that do nothing.
func Sleeper(name string, replicas int) api.Job {
	j := api.NewJob()
	j.Name, j.Replicas = name, replicas
	j.Driver, j.Command = "process", []string{"sleep", "100000"}
	return j
}

// Submit submits a job to a node. It must be on all disks that it takes.
func Submit(ctx context.Context, t testing.TB, n *lab.Node, j api.Job) api.Job {
	t.Helper()
	w, err := n.Service().Submit(ctx, j, api.WriteOptions{})
	if err != nil {
		t.Fatalf("submit %s to %s: %v", j.Name, n.Name, err)
	}
	if !w.Durable() {
		t.Fatalf("submit %s to %s: on %d disks, want %d", j.Name, n.Name, w.Disks, w.Wanted)
	}
	return w.Job
}

// Settle waits until want tasks of a job run, each once, and all nodes agree on that
// ([lab.Lab.CheckJob]).
func Settle(ctx context.Context, t testing.TB, lab *lab.Lab, job string, want int, within time.Duration) {
	t.Helper()
	Eventually(ctx, t, fmt.Sprintf("%s runs %d times", job, want), within,
		func(ctx context.Context) error { return lab.CheckJob(ctx, job, want) })
}

// Place submits a job to a node and waits until all its replicas run.
func Place(ctx context.Context, t testing.TB, lab *lab.Lab, n *lab.Node, j api.Job, within time.Duration) {
	t.Helper()
	Submit(ctx, t, n, j)
	Settle(ctx, t, lab, j.Name, j.Replicas, within)
}

// Remove removes a job through a node.
func Remove(ctx context.Context, t testing.TB, n *lab.Node, job string) {
	t.Helper()
	_, err := n.Service().Remove(ctx, job, api.WriteOptions{})
	must(t, err)
}

// BringBack starts the agents of nodes again, and waits until all nodes see each other.
func BringBack(ctx context.Context, t testing.TB, lab *lab.Lab, nodes ...*lab.Node) {
	t.Helper()
	must(t, lab.Restart(ctx, nodes...))
	must(t, lab.AwaitReady(ctx))
}

// Others returns all nodes of the lab but one.
func Others(l *lab.Lab, but *lab.Node) []*lab.Node {
	return slices.DeleteFunc(l.Nodes(), func(n *lab.Node) bool { return n == but })
}

// TasksOf returns the tasks of a job as a node lists them.
func TasksOf(ctx context.Context, t testing.TB, n *lab.Node, job string) []api.Task {
	t.Helper()
	tasks, err := n.Service().Tasks(ctx, api.TaskFilter{Job: job})
	if err != nil {
		t.Fatalf("tasks of %s at %s: %v", job, n.Name, err)
	}
	return tasks
}

// must ends the test if there is an error.
var must = testkit.Must

// Identities are the process number and start time of each task of web as the API has them,
// by attempt, and of each process of the lab as the system has them, by number.
func Identities(ctx context.Context, t *testing.T, lab *lab.Lab) (tasks map[string]string, procs map[int]string) {
	t.Helper()
	tasks, procs = map[string]string{}, map[int]string{}
	for _, n := range lab.Alive() {
		for _, task := range TasksOf(ctx, t, n, "web") {
			if task.StartedAt != nil && task.Node == n.ID() {
				tasks[task.Attempt] = fmt.Sprintf("%d since %s", task.PID, task.StartedAt.UTC().Format(time.RFC3339Nano))
			}
		}
	}
	all, err := lab.Procs()
	must(t, err)
	for _, p := range all {
		procs[p.PID] = fmt.Sprintf("%s@%d since %s", p.Task, p.Epoch, p.Started)
	}
	return tasks, procs
}

// JobIs returns a function that fails unless a node sees a job in that state.
func JobIs(n *lab.Node, job string, state api.JobState) func(context.Context) error {
	return func(ctx context.Context) error {
		j, err := n.Service().Job(ctx, job)
		if err == nil && j.Status.State != state {
			err = fmt.Errorf("%s is %s, want %s", job, j.Status.State, state)
		}
		return err
	}
}
