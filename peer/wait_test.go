package peer_test

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// within lets time pass until ok returns "", and returns how long that took. Until then, ok returns
// what is missing. If that takes longer than limit, the test fails. what names the awaited state in
// the failure.
func (c *cluster) within(limit time.Duration, what string, ok func() string) time.Duration {
	c.t.Helper()
	begun := time.Now()
	for {
		why := ok()
		if why == "" {
			return time.Since(begun)
		}
		if time.Since(begun) > limit {
			c.t.Fatalf("timed out after %v waiting until %s: %s", limit, what, why)
		}
		c.pass(50 * time.Millisecond)
	}
}

// settle waits until nodes run exactly what is wanted. See unsettled.
func (c *cluster) settle(limit time.Duration, nodes ...*node) time.Duration {
	c.t.Helper()
	return c.within(limit, "the cluster is settled", func() string { return c.unsettled(nodes...) })
}

// says waits until ok returns true for the task id as every node reports it.
func (c *cluster) says(id string, ok func(api.Task) bool) {
	c.t.Helper()
	c.within(time.Minute, "all nodes report the expected state of "+id, taskIs(c.live(), id, ok))
}

// holds fails the test unless a condition is met now.
func (c *cluster) holds(what string, ok func() string) {
	c.t.Helper()
	if why := ok(); why != "" {
		c.t.Errorf("%s: %s", what, why)
	}
}

// The following functions return conditions for within.

// allOf is met when all conditions are.
func allOf(conditions ...func() string) func() string {
	return func() string {
		for _, ok := range conditions {
			if why := ok(); why != "" {
				return why
			}
		}
		return ""
	}
}

// is is met when read returns want.
func is[T comparable](read func() T, want T) func() string {
	return func() string {
		if got := read(); got != want {
			return fmt.Sprintf("got %#v, want %#v", got, want)
		}
		return ""
	}
}

// onEach is met when ok returns "" for each of nodes.
func onEach(nodes []*node, ok func(*node) string) func() string {
	return func() string {
		for _, n := range nodes {
			if why := ok(n); why != "" {
				return n.name + ": " + why
			}
		}
		return ""
	}
}

// failure returns the text of err, or "" if it is nil.
func failure(_ any, err error) string {
	if err != nil {
		return err.Error()
	}
	return ""
}

// shows is met when ok is true of what get finds under name on each of nodes.
func shows[T any](nodes []*node, get func(*agent, context.Context, string) (T, error), name string, ok func(T) bool) func() string {
	return onEach(nodes, func(n *node) string {
		got, err := get(n.agent, n.c.t.Context(), name)
		if err == nil && ok(got) {
			return ""
		}
		text, _ := json.Marshal(got) // %v would not follow pointers
		return fmt.Sprintf("%s is %s, %v", name, text, err)
	})
}

// taskIs is met when ok is true of a task as each of nodes sees it.
func taskIs(nodes []*node, id string, ok func(api.Task) bool) func() string {
	return shows(nodes, (*agent).Task, id, ok)
}

// jobIs is met when ok is true of a job as each of nodes sees it.
func jobIs(nodes []*node, name string, ok func(api.Job) bool) func() string {
	return shows(nodes, (*agent).Job, name, ok)
}

// nodeIs is met when ok is true of the node with that name or id as each of nodes sees it.
func nodeIs(nodes []*node, name string, ok func(api.Node) bool) func() string {
	return shows(nodes, (*agent).Node, name, ok)
}

// seen is met when ok is true of target as every node sees it.
func (c *cluster) seen(target *node, ok func(api.Node) bool) func() string {
	return nodeIs(c.nodes, string(target.id), ok)
}

// state is met when n says that a job has that state.
func (n *node) state(job string, want api.JobState) func() string {
	return jobIs([]*node{n}, job, func(j api.Job) bool { return j.Status.State == want })
}

// ready is met when the agents of nodes are ready.
func ready(nodes []*node) func() string {
	return onEach(nodes, func(n *node) string { return failure(nil, n.agent.Ready(n.c.t.Context())) })
}

// settled is met when all nodes run exactly what is wanted.
func (c *cluster) settled() string { return c.unsettled(c.nodes...) }

// exactly is met when that many containers exist on nodes.
func (c *cluster) exactly(want int, nodes []*node) func() string {
	return is(func() (got int) {
		for _, n := range nodes {
			got += len(n.containers())
		}
		return got
	}, want)
}

// running is met when that many tasks of a job run on nodes.
func running(want int, job string, nodes ...*node) func() string {
	return is(func() int { return runs(job, nodes...) }, want)
}

// startsReach is met when at least that many tasks were started since a time.
func (c *cluster) startsReach(since time.Time, least int) func() string {
	return func() string {
		if got := c.starts(since); len(got) < least {
			return fmt.Sprintf("tasks started: %v, want %d", got, least)
		}
		return ""
	}
}
