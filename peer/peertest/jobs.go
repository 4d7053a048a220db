package peertest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// Service returns a job that the engines of the tests can run.
func Service(name string, replicas int) api.Job {
	j := api.NewJob()
	j.Name = name
	j.Driver = "process"
	j.Command = []string{"run"}
	j.Replicas = replicas
	j.Resources = api.Resources{CPUs: 1000, Memory: 64 << 20}
	return j
}

// Batch returns a job whose tasks are to end.
func Batch(name string, replicas int) api.Job {
	j := Service(name, replicas)
	j.Type, j.Command = api.BatchJob, []string{"batch"}
	return j
}

// Container returns a service for the driver docker.
func Container(name, image string, replicas int) api.Job {
	j := Service(name, replicas)
	j.Driver, j.Image = "docker", image
	return j
}

// Submit asks n to create a job, which Settle expects to run from then on.
func (c *Cluster) Submit(n *Node, j api.Job) api.Job {
	c.T.Helper()
	w, err := n.Agent.Submit(c.T.Context(), j, api.WriteOptions{})
	if err != nil {
		c.T.Fatalf("submit job %s to %s: %v", j.Name, n.Name, err)
	}
	if !w.Durable() && !c.MayStartTwice {
		c.T.Errorf("%s is on %d disks, want %d", j.Name, w.Disks, w.Wanted)
	}
	c.Want[j.Name] = j.Replicas
	if j.Type == api.BatchJob {
		delete(c.Want, j.Name)
	}
	c.Frozen[j.Name] = j.OnPartition == "freeze"
	return w.Job
}

// Run submits jobs to the first node, and waits until their tasks run.
func (c *Cluster) Run(limit time.Duration, jobs ...api.Job) time.Duration {
	c.T.Helper()
	for _, j := range jobs {
		c.Submit(c.Nodes[0], j)
	}
	return c.Settle(limit, c.Nodes...)
}

// Put asks n to create or replace a job, which Settle expects to run from then on.
func (c *Cluster) Put(n *Node, j api.Job, o api.WriteOptions) api.Written {
	c.T.Helper()
	w, err := n.Agent.Put(c.T.Context(), j, o)
	if err != nil {
		c.T.Fatalf("put %s to %s: %v", j.Name, n.Name, err)
	}
	c.Want[j.Name] = j.Replicas
	return w
}

// Scale asks n for that many tasks of a job, which Settle expects to run from then on.
func (c *Cluster) Scale(n *Node, job string, tasks int) {
	c.T.Helper()
	c.Did(n.Agent.Scale(c.T.Context(), job, tasks, api.WriteOptions{}))
	c.Want[job] = tasks
}

// StopJob asks n to stop a job, of which Settle expects no tasks from then on.
func (c *Cluster) StopJob(n *Node, job string) {
	c.T.Helper()
	c.Did(n.Agent.Stop(c.T.Context(), job, api.WriteOptions{}))
	c.Want[job] = 0
}

// RemoveJob asks n to remove a job, of which Settle expects no tasks from then on.
func (c *Cluster) RemoveJob(n *Node, job string) {
	c.T.Helper()
	c.Did(n.Agent.Remove(c.T.Context(), job, api.WriteOptions{}))
	delete(c.Want, job)
}

// Did fails the test if a request did not succeed.
func (c *Cluster) Did(_ any, err error) {
	c.T.Helper()
	testkit.Must(c.T, err)
}

// Refused returns a function that ends the test unless a request failed with the code want, and with
// these texts in its error. The function returns the error.
func (c *Cluster) Refused(want api.Code, texts ...string) func(any, error) *api.Error {
	return func(_ any, err error) *api.Error {
		c.T.Helper()
		var e *api.Error
		if !errors.As(err, &e) || e.Code != want {
			c.T.Fatalf("got %v, want the error %s", err, want)
		}
		for _, text := range texts {
			if !strings.Contains(err.Error(), text) {
				c.T.Fatalf("got %v, want an error with %q", err, text)
			}
		}
		return e
	}
}

// Coordinator returns the coordinator of a job, according to n.
func (c *Cluster) Coordinator(n *Node, job string) *Node {
	c.T.Helper()
	j, err := n.Agent.Job(c.T.Context(), job)
	testkit.Must(c.T, err)
	return c.ByID(j.Coordinator)
}

// OwnerOf returns the node on which a task runs, according to the first live node.
func (c *Cluster) OwnerOf(id string) *Node {
	c.T.Helper()
	task, err := c.Live()[0].Agent.Task(c.T.Context(), id)
	testkit.Must(c.T, err)
	return c.ByID(task.Node)
}

// Database returns a job whose tasks write to a directory of their node.
func Database(replicas int) api.Job {
	j := Container("pg", "postgres", replicas)
	j.Volumes = []api.Volume{{Source: "/d/pg", Target: "/data"}}
	return j
}

// LastAuction returns the record of a task's last auction, from n.
func LastAuction(t *testing.T, n *Node, id string) api.Sheet {
	t.Helper()
	sheet, err := n.Agent.Auction(t.Context(), id, 0)
	testkit.Must(t, err)
	return sheet
}
