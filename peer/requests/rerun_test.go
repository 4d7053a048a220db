package requests_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// One task of a batch job runs again, however its last attempt has ended, and the others stay as they are.
func TestRestartOfABatchTask(t *testing.T) {
	isComplete := func(task api.Task) bool { return task.State == api.Complete }
	isFailed := func(task api.Task) bool { return task.State == api.Failed }
	isRunning := func(task api.Task) bool { return task.State == api.Running }
	for name, tt := range map[string]struct {
		nodes        int
		once         bool
		failures     uint64
		before       func(api.Task) bool
		losesNode    bool
		losesAwarder bool
	}{
		"complete":                          {nodes: 3, before: isComplete},
		"complete, on a lost node":          {nodes: 4, before: isComplete, losesNode: true},
		"running":                           {nodes: 3, before: isRunning},
		"at most once, on the only node":    {nodes: 1, once: true, before: isComplete},
		"at most once, failed":              {nodes: 3, once: true, failures: 1, before: isFailed},
		"at most once, running":             {nodes: 3, once: true, before: isRunning},
		"at most once, lost":                {nodes: 5, once: true, before: isRunning, losesNode: true},
		"at most once, without its awarder": {nodes: 5, once: true, before: isComplete, losesAwarder: true},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: tt.nodes}, func(t *testing.T, c *peertest.Cluster) {
				c.MayRerun = true
				printEpochs(c, tt.failures)
				asked := c.Nodes[0]
				job := peertest.Batch("sum", 2)
				if tt.once {
					job.Restart.Policy = "no"
				}
				if tt.losesNode {
					c.Did(asked.Agent.CordonNode(t.Context(), asked.Name))
				}
				c.Did(asked.Agent.Submit(t.Context(), job, api.WriteOptions{}))
				c.Within(time.Minute, "the task is ready for its restart", peertest.TaskIs(c.Nodes, "sum.1", tt.before))
				owner := c.OwnerOf("sum.1")
				if tt.losesAwarder {
					owner, asked = asked, c.Nodes[3]
				}
				if tt.losesNode || tt.losesAwarder {
					c.Crash(owner)
					c.Pass(time.Minute)
				}

				wantCommand(c, asked, "restart sum.1", "sum.1", 0, "")
				second := uint64(2)
				if tt.losesAwarder {
					second += 1000 // a new awarder skips the numbers that the old one may have used
				}
				wantCommand(c, asked, "logs sum.1", fmt.Sprintf("a%d b%[1]d", second), 0, "")
				wantCommand(c, asked, "restart sum.1", "sum.1", 0, "")

				// The record of a node that returns does not undo the restarts.
				if tt.losesNode || tt.losesAwarder {
					owner.Start()
				}
				c.Pass(time.Minute)
				c.Says("sum.1", func(task api.Task) bool { return isComplete(task) && task.Epoch == second+1 })
				c.Says("sum.0", func(task api.Task) bool { return task.Epoch == 1 })
			})
		})
	}
}

func TestRestartedBatchTaskFails(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		printEpochs(c, 100)
		n := c.Nodes[0]
		c.Did(n.Agent.Submit(t.Context(), peertest.Batch("sum", 1), api.WriteOptions{}))
		c.Within(5*time.Minute, "no attempt is left", peertest.TaskIs(c.Nodes, "sum.0", func(task api.Task) bool { return task.Over }))

		wantCommand(c, n, "restart sum.0", "", 6, "sum.0 is failed")
		c.Says("sum.0", func(task api.Task) bool { return task.Over && task.Epoch == 6 })

		c.StopJob(n, "sum")
		wantCommand(c, n, "restart sum.0", "", 4, "its job is stopped")
	})
}
