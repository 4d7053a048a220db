package logcopy_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// printSlots makes each task print the given lines and the name of its slot, and exit with 0.
func printSlots(c *peertest.Cluster, before ...string) {
	c.Play(func(s runtime.Spec) fake.Behaviour {
		return fake.Behaviour{Ends: true, RunFor: time.Second, Output: append(slices.Clone(before), s.Labels.Task().Slot())}
	})
}

// complete submits a batch job, and returns the moment that a node reports it as complete.
func complete(c *peertest.Cluster, job api.Job) {
	agent := c.Live()[0].Agent
	c.Did(agent.Submit(c.T.Context(), job, api.WriteOptions{}))
	if _, reached, err := agent.WaitJob(c.T.Context(), job.Name, api.GoalComplete); !reached || err != nil {
		c.T.Fatalf("%s has not completed: %v", job.Name, err)
	}
}

// copiesOn returns the files of a job's copies on the nodes.
func copiesOn(nodes []*peertest.Node, job string) (files []string) {
	for _, n := range nodes {
		found, _ := filepath.Glob(filepath.Join(n.DataDir, identity.LogCopies, job+".*"))
		files = append(files, found...)
	}
	return files
}

func countOn(nodes []*peertest.Node, job string) func() int {
	return func() int { return len(copiesOn(nodes, job)) }
}

// read returns a job's sorted lines, and the codes of the faults that make them incomplete.
func read(c *peertest.Cluster, job string, tail int) (lines []string, gaps []api.Code) {
	err := c.Live()[0].Agent.Logs(c.T.Context(), []string{job}, api.LogOptions{Tail: tail}, func(l api.LogLine) error {
		if l.Fault == nil {
			lines = append(lines, l.Line)
		} else if l.Incomplete {
			gaps = append(gaps, l.Fault.Code)
		}
		return nil
	})
	if err != nil {
		gaps = append(gaps, api.CodeOf(err))
	}
	slices.Sort(lines)
	return lines, gaps
}

func wantEachOnce(c *peertest.Cluster, job string, tasks int) {
	c.T.Helper()
	var want []string
	for i := range tasks {
		want = append(want, fmt.Sprintf("%s.%d", job, i))
	}
	slices.Sort(want)
	if got, gaps := read(c, job, -1); !slices.Equal(got, want) || len(gaps) > 0 {
		c.T.Errorf("got the lines %q and the faults %q, want %q", got, gaps, want)
	}
}

// Two nodes can die at the moment that a job is complete, and one more once the copies have been replaced.
func TestOutputOutlivesItsNodes(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		printSlots(c)
		complete(c, peertest.Batch("sum", 20))
		if got := countOn(c.Nodes, "sum")(); got != 60 {
			t.Errorf("got %d copies when the job is complete, want 60", got)
		}

		c.Unplug(c.Nodes[3:]...)
		wantEachOnce(c, "sum", 20)

		c.Within(time.Minute, "the other nodes have all copies", peertest.Is(countOn(c.Nodes[:3], "sum"), 60))
		c.Crash(c.Nodes[:2]...)
		wantEachOnce(c, "sum", 20)
	})
}

// A task finishes without its copies while the other nodes are silent. The copies follow, also after its own agent has restarted.
func TestMissingCopiesAreMadeLater(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printSlots(c)
		c.Did(c.Nodes[0].Agent.Submit(t.Context(), peertest.Batch("sum", 1), api.WriteOptions{}))
		c.Says("sum.0", func(task api.Task) bool { return task.State == api.Running })
		owner := c.OwnerOf("sum.0")
		c.Unplug(c.Rest(owner)...)
		c.Within(2100*time.Millisecond, "the task is complete a second after its exit",
			peertest.TaskIs([]*peertest.Node{owner}, "sum.0", func(task api.Task) bool { return task.State == api.Complete }))

		owner.Stop()
		testkit.Must(t, os.RemoveAll(filepath.Join(owner.DataDir, identity.LogCopies)))
		for _, n := range c.Nodes {
			n.Start()
		}
		c.Within(time.Minute, "all nodes have a copy", peertest.Is(countOn(c.Nodes, "sum"), 3))

		damaged := copiesOn(c.Rest(owner), "sum")[0]
		testkit.Write(t, damaged, "")
		c.Within(2*time.Hour, "the damaged copy is replaced", peertest.Is(func() bool { return testkit.Read(t, damaged) != "" }, true))
	})
}

// A node that had no space, or has lost a copy, gets it again without waiting for the hourly check.
func TestRefusedAndLostCopiesAreReplaced(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		printSlots(c)
		c.Did(c.Nodes[0].Agent.Submit(t.Context(), peertest.Batch("sum", 1), api.WriteOptions{}))
		c.Says("sum.0", func(task api.Task) bool { return task.State == api.Running })
		owner := c.OwnerOf("sum.0")
		other := c.Rest(owner)

		obstacle := filepath.Join(other[0].DataDir, identity.LogCopies)
		testkit.Write(t, obstacle, "")
		c.Pass(time.Minute)
		testkit.Must(t, os.Remove(obstacle))
		c.Within(2*time.Minute, "the refused copy is made", peertest.Is(countOn(other, "sum"), 1))

		// A reader finds the damage once the container is gone, and gets the other copy.
		containers, err := owner.Engine.List(t.Context())
		testkit.Must(t, err)
		testkit.Must(t, owner.Engine.Remove(t.Context(), containers[0].ID))
		damaged := copiesOn([]*peertest.Node{owner}, "sum")[0]
		testkit.Write(t, damaged, "")
		wantEachOnce(c, "sum", 1)
		c.Within(10*time.Second, "the damaged copy is replaced", peertest.Is(countOn(c.Nodes, "sum"), 2))
	})
}

// The task's node serves the whole of a long log. A copy serves its end, and says so if more is asked for.
func TestLongOutput(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		random := rand.New(rand.NewPCG(1, 2))
		lines := make([]string, 1500) // of 1 KiB each, which do not compress much
		for i := range lines {
			for len(lines[i]) < 1023 {
				lines[i] += fmt.Sprintf("%031x", random.Uint64())
			}
		}
		printSlots(c, lines...)
		complete(c, peertest.Batch("sum", 1))
		if got, gaps := read(c, "sum", -1); len(got) != 1501 || len(gaps) > 0 {
			t.Errorf("from the task's node: got %d lines and the faults %q, want 1501 lines", len(got), gaps)
		}

		c.Says("sum.0", func(task api.Task) bool { return task.State == api.Complete })
		c.Crash(c.OwnerOf("sum.0"))
		if got, gaps := read(c, "sum", -1); len(got) != 1025 || !slices.Equal(gaps, []api.Code{api.LogsMissing}) {
			t.Errorf("from a copy: got %d lines and the faults %q, want 1025 lines and %s", len(got), gaps, api.LogsMissing)
		}
		if got, gaps := read(c, "sum", 1); !slices.Equal(got, []string{"sum.0"}) || len(gaps) > 0 {
			t.Errorf("the last line from a copy: got %q and the faults %q, want sum.0", got, gaps)
		}
	})
}

// A copy outlasts its container, and goes with its job or run.
func TestLifetimeOfCopies(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printSlots(c)
		complete(c, peertest.Batch("sum", 1))
		engine := c.OwnerOf("sum.0").Engine
		containers, err := engine.List(t.Context())
		testkit.Must(t, err)
		testkit.Must(t, engine.Remove(t.Context(), containers[0].ID))
		c.Pass(time.Minute)
		wantEachOnce(c, "sum", 1)

		cron := peertest.Batch("cron", 1)
		cron.Schedule = "* * * * *"
		c.Did(c.Nodes[0].Agent.Submit(t.Context(), cron, api.WriteOptions{}))
		c.Pass(7 * time.Minute)
		c.Did(c.Nodes[0].Agent.Remove(t.Context(), "sum", api.WriteOptions{}))
		c.Within(10*time.Second, "the copies of the removed job are gone", peertest.Is(countOn(c.Nodes, "sum"), 0))
		c.Within(time.Minute, "four runs have copies", peertest.Is(countOn(c.Nodes, "cron"), 12))
		c.Did(c.Nodes[0].Agent.Remove(t.Context(), "cron", api.WriteOptions{}))
	})
}

func TestJobsWithoutCopies(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		printSlots(c)
		for name, edit := range map[string]func(*api.Job){
			"plain":   func(*api.Job) {},
			"one-off": func(job *api.Job) { job.Labels = map[string]string{api.LabelOneOff: "true"} },
			"silent":  func(job *api.Job) { job.Logging.Driver = "none" },
		} {
			job := peertest.Container(name, "app:1", 1)
			job.Type = api.BatchJob
			edit(&job)
			complete(c, job)
		}

		c.Pass(time.Minute)
		got := copiesOn(c.Nodes, "*")
		isOther := func(file string) bool { return !strings.HasPrefix(filepath.Base(file), "plain.") }
		if len(got) != 3 || slices.ContainsFunc(got, isOther) {
			t.Errorf("got the copies %q, want three of the job plain", got)
		}
	})
}
