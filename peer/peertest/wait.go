package peertest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Within lets time pass until ok returns "", and returns how long that took. Until then, ok returns
// what is missing. If that takes longer than limit, the test fails. what names the awaited state in
// the failure.
func (c *Cluster) Within(limit time.Duration, what string, ok func() string) time.Duration {
	c.T.Helper()
	begun := time.Now()
	for {
		why := ok()
		if why == "" {
			return time.Since(begun)
		}
		if time.Since(begun) > limit {
			c.T.Fatalf("timed out after %v waiting until %s: %s", limit, what, why)
		}
		c.Pass(50 * time.Millisecond)
	}
}

// Settle waits until nodes run exactly what is wanted. See [Cluster.Unsettled].
func (c *Cluster) Settle(limit time.Duration, nodes ...*Node) time.Duration {
	c.T.Helper()
	return c.Within(limit, "the cluster is settled", func() string { return c.Unsettled(nodes...) })
}

// Says waits until ok returns true for the task id as every node reports it.
func (c *Cluster) Says(id string, ok func(api.Task) bool) {
	c.T.Helper()
	c.Within(time.Minute, "all nodes report the expected state of "+id, TaskIs(c.Live(), id, ok))
}

// Holds fails the test unless a condition is met now.
func (c *Cluster) Holds(what string, ok func() string) {
	c.T.Helper()
	if why := ok(); why != "" {
		c.T.Errorf("%s: %s", what, why)
	}
}

// AllOf is met when all conditions are.
func AllOf(conditions ...func() string) func() string {
	return func() string {
		for _, ok := range conditions {
			if why := ok(); why != "" {
				return why
			}
		}
		return ""
	}
}

// Is is met when read returns want.
func Is[T comparable](read func() T, want T) func() string {
	return func() string {
		if got := read(); got != want {
			return fmt.Sprintf("got %#v, want %#v", got, want)
		}
		return ""
	}
}

// OnEach is met when ok returns "" for each of nodes.
func OnEach(nodes []*Node, ok func(*Node) string) func() string {
	return func() string {
		for _, n := range nodes {
			if why := ok(n); why != "" {
				return n.Name + ": " + why
			}
		}
		return ""
	}
}

// Failure returns the text of err, or "" if it is nil.
func Failure(_ any, err error) string {
	if err != nil {
		return err.Error()
	}
	return ""
}

// Shows is met when ok is true of what get finds under name on each of nodes.
func Shows[T any](nodes []*Node, get func(*Agent, context.Context, string) (T, error), name string, ok func(T) bool) func() string {
	return OnEach(nodes, func(n *Node) string {
		got, err := get(n.Agent, n.Cluster.T.Context(), name)
		if err == nil && ok(got) {
			return ""
		}
		text, _ := json.Marshal(got) // %v would not follow pointers
		return fmt.Sprintf("%s is %s, %v", name, text, err)
	})
}

// TaskIs is met when ok is true of a task as each of nodes sees it.
func TaskIs(nodes []*Node, id string, ok func(api.Task) bool) func() string {
	return Shows(nodes, (*Agent).Task, id, ok)
}

// JobIs is met when ok is true of a job as each of nodes sees it.
func JobIs(nodes []*Node, name string, ok func(api.Job) bool) func() string {
	return Shows(nodes, (*Agent).Job, name, ok)
}

// NodeIs is met when ok is true of the node with that name or id as each of nodes sees it.
func NodeIs(nodes []*Node, name string, ok func(api.Node) bool) func() string {
	return Shows(nodes, (*Agent).Node, name, ok)
}

// Seen is met when ok is true of target as every node sees it.
func (c *Cluster) Seen(target *Node, ok func(api.Node) bool) func() string {
	return NodeIs(c.Nodes, string(target.ID), ok)
}

// JobState is met when n says that a job has that state.
func (n *Node) JobState(job string, want api.JobState) func() string {
	return JobIs([]*Node{n}, job, func(j api.Job) bool { return j.Status.State == want })
}

// Ready is met when the agents of nodes are ready.
func Ready(nodes []*Node) func() string {
	return OnEach(nodes, func(n *Node) string { return Failure(nil, n.Agent.Ready(n.Cluster.T.Context())) })
}

// Settled is met when all nodes run exactly what is wanted.
func (c *Cluster) Settled() string { return c.Unsettled(c.Nodes...) }

// Exactly is met when that many containers exist on nodes.
func (c *Cluster) Exactly(want int, nodes []*Node) func() string {
	return Is(func() (got int) {
		for _, n := range nodes {
			got += len(n.Containers())
		}
		return got
	}, want)
}

// Running is met when that many tasks of a job run on nodes.
func Running(want int, job string, nodes ...*Node) func() string {
	return Is(func() int { return Runs(job, nodes...) }, want)
}

// StartsReach is met when at least that many tasks were started since a time.
func (c *Cluster) StartsReach(since time.Time, least int) func() string {
	return func() string {
		if got := c.Starts(since); len(got) < least {
			return fmt.Sprintf("tasks started: %v, want %d", got, least)
		}
		return ""
	}
}

// Pass lets time pass, and checks once a second that no table has lost a record or gone back. It returns when the agents
// have done all that is due, so that the test's next step does not race with timers that fire at the same instant.
func (c *Cluster) Pass(d time.Duration) {
	for left := d; left > 0; left -= min(left, time.Second) {
		time.Sleep(min(left, time.Second))
		synctest.Wait()

		if now := time.Now(); now.Sub(c.watchedAt) >= time.Second {
			c.watchedAt = now
			c.watch()
		}
	}
}

// AwaitLeft waits until the agents of nodes have ended because the nodes left the cluster.
func (c *Cluster) AwaitLeft(limit time.Duration, nodes ...*Node) {
	c.T.Helper()
	took := c.Within(limit, fmt.Sprintf("%v have left", Names(nodes)), func() string {
		c.ReapEnded()
		for _, n := range nodes {
			if n.Agent != nil {
				return fmt.Sprintf("%s has %d containers", n.Name, len(n.Containers()))
			}
		}
		return ""
	})
	c.T.Logf("%v left in %v", Names(nodes), took)
}

// Alarmed is true when all nodes have an alarm with that code about target, with these words. If words is "", none may have one.
func Alarmed(nodes []*Node, target *Node, code, words string) func() string {
	return NodeIs(nodes, string(target.ID), func(n api.Node) bool {
		i := slices.IndexFunc(n.Alarms, func(a api.Alarm) bool { return a.Code == code })
		if i < 0 {
			return words == ""
		}
		return words != "" && strings.Contains(n.Alarms[i].Detail, words)
	})
}

// HasEvent is true when all nodes have an event of that type.
func HasEvent(nodes []*Node, kind api.EventType) func() string {
	return OnEach(nodes, func(n *Node) string {
		found := false
		err := n.Agent.Events(n.Cluster.T.Context(), api.EventFilter{Types: []api.EventType{kind}},
			func(api.Event) error { found = true; return nil })
		if err != nil || !found {
			return fmt.Sprintf("no event %s: %v", kind, err)
		}
		return ""
	})
}
