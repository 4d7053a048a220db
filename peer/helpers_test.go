package peer_test

import (
	"errors"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// service returns a job that the engines of the tests can run.
func service(name string, replicas int) api.Job {
	j := api.NewJob()
	j.Name, j.Driver, j.Command, j.Replicas = name, "process", []string{"run"}, replicas
	j.Resources = api.Resources{CPUs: 1000, Memory: 64 << 20}
	return j
}

// batch returns a job whose tasks are to end.
func batch(name string, replicas int) api.Job {
	j := service(name, replicas)
	j.Type, j.Command = api.BatchJob, []string{"batch"}
	return j
}

// container returns a service for the driver docker.
func container(name, image string, replicas int) api.Job {
	j := service(name, replicas)
	j.Driver, j.Image = "docker", image
	return j
}

// submit asks n to create a job, which settle expects to run from then on.
func (c *cluster) submit(n *node, j api.Job) api.Job {
	c.t.Helper()
	w, err := n.agent.Submit(c.t.Context(), j, api.WriteOptions{})
	if err != nil {
		c.t.Fatalf("submit job %s to %s: %v", j.Name, n.name, err)
	}
	if !w.Durable() && !c.twice {
		c.t.Errorf("%s is on %d disks, want %d", j.Name, w.Disks, w.Wanted)
	}
	c.want[j.Name] = j.Replicas
	if j.Type == api.BatchJob {
		delete(c.want, j.Name)
	}
	c.frozen[j.Name] = j.OnPartition == "freeze"
	return w.Job
}

// run submits jobs to the first node, and waits until their tasks run.
func (c *cluster) run(limit time.Duration, jobs ...api.Job) time.Duration {
	c.t.Helper()
	for _, j := range jobs {
		c.submit(c.nodes[0], j)
	}
	return c.settle(limit, c.nodes...)
}

// put asks n to create or replace a job, which settle expects to run from then on.
func (c *cluster) put(n *node, j api.Job, o api.WriteOptions) api.Written {
	c.t.Helper()
	w, err := n.agent.Put(c.t.Context(), j, o)
	if err != nil {
		c.t.Fatalf("put %s to %s: %v", j.Name, n.name, err)
	}
	c.want[j.Name] = j.Replicas
	return w
}

// scale asks n for that many tasks of a job, which settle expects to run from then on.
func (c *cluster) scale(n *node, job string, tasks int) {
	c.t.Helper()
	c.did(n.agent.Scale(c.t.Context(), job, tasks, api.WriteOptions{}))
	c.want[job] = tasks
}

// halt asks n to stop a job, of which settle expects no tasks from then on.
func (c *cluster) halt(n *node, job string) {
	c.t.Helper()
	c.did(n.agent.Stop(c.t.Context(), job, api.WriteOptions{}))
	c.want[job] = 0
}

// remove asks n to remove a job, of which settle expects no tasks from then on.
func (c *cluster) remove(n *node, job string) {
	c.t.Helper()
	c.did(n.agent.Remove(c.t.Context(), job, api.WriteOptions{}))
	delete(c.want, job)
}

// did fails the test if a request did not succeed.
func (c *cluster) did(_ any, err error) {
	c.t.Helper()
	testkit.Must(c.t, err)
}

// refused returns a function that ends the test unless a request failed with the code want, and with
// these texts in its error. The function returns the error.
func (c *cluster) refused(want api.Code, texts ...string) func(any, error) *api.Error {
	return func(_ any, err error) *api.Error {
		c.t.Helper()
		var e *api.Error
		if !errors.As(err, &e) || e.Code != want {
			c.t.Fatalf("got %v, want the error %s", err, want)
		}
		for _, text := range texts {
			if !strings.Contains(err.Error(), text) {
				c.t.Fatalf("got %v, want an error with %q", err, text)
			}
		}
		return e
	}
}

// coordinator returns the coordinator of a job, according to n.
func (c *cluster) coordinator(n *node, job string) *node {
	c.t.Helper()
	j, err := n.agent.Job(c.t.Context(), job)
	testkit.Must(c.t, err)
	return c.byID(j.Coordinator)
}

// ownerOf returns the node on which a task runs, according to the first live node.
func (c *cluster) ownerOf(id string) *node {
	c.t.Helper()
	task, err := c.live()[0].agent.Task(c.t.Context(), id)
	testkit.Must(c.t, err)
	return c.byID(task.Node)
}
