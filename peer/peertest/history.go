package peertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// Containers lists the containers on n that have not exited.
func (n *Node) Containers() []runtime.Container {
	all, err := n.Engine.List(n.Cluster.T.Context())
	testkit.Must(n.Cluster.T, err)
	return slices.DeleteFunc(all, func(h runtime.Container) bool { return h.State == runtime.Exited })
}

// Runs counts the containers of job that run on nodes.
func Runs(job string, nodes ...*Node) int {
	count := 0
	for _, n := range nodes {
		for _, h := range n.Containers() {
			if h.State == runtime.Running && h.Labels.Job == job {
				count++
			}
		}
	}
	return count
}

// Entry is an entry in the history of the whole cluster.
type Entry struct {
	fake.Entry
	Node *Node
}

// History returns what has happened on all engines, in order of time.
func (c *Cluster) History() []Entry {
	var all []Entry
	for _, n := range c.Nodes {
		for _, e := range n.Engine.History() {
			all = append(all, Entry{e, n})
		}
	}
	slices.SortStableFunc(all, func(a, b Entry) int { return a.At.Compare(b.At) })
	return all
}

// Now returns a time that is after everything that has happened so far.
func (c *Cluster) Now() time.Time {
	time.Sleep(time.Millisecond)
	return time.Now()
}

// Starts lists the attempts that were started since a time.
func (c *Cluster) Starts(since time.Time) []string {
	var out []string
	for _, h := range c.History() {
		if h.Event == fake.Starting && !h.At.Before(since) {
			out = append(out, fmt.Sprintf("%s on %s at +%v", h.Labels.Task(), h.Node.Name, h.At.Sub(since)))
		}
	}
	return out
}

// WantStarts fails the test unless exactly that many tasks were started since a time.
func (c *Cluster) WantStarts(since time.Time, want int, what string) {
	c.T.Helper()
	if got := c.Starts(since); len(got) != want {
		c.T.Errorf("%s: tasks started: %v, want %d", what, got, want)
	}
}

// NoStarts waits, and fails the test if a task was started meanwhile.
func (c *Cluster) NoStarts(wait time.Duration, what string) {
	c.T.Helper()
	begun := c.Now()
	time.Sleep(wait)
	c.WantStarts(begun, 0, what)
}

// Extremes returns the lowest and the highest number of instances of job that ran at once since a
// time, and how many were being started at once at most. If no instance has changed, low is -1.
func (c *Cluster) Extremes(job string, since time.Time) (low, high, starting int) {
	running, begun := map[string]bool{}, map[string]bool{}
	low = -1
	all := c.History()
	// At one instant, starts come last, since they are a reaction to the other events.
	isStart := func(e Entry) bool { return e.Event == fake.Starting || e.Event == fake.Ran }
	slices.SortStableFunc(all, func(a, b Entry) int {
		order := a.At.Compare(b.At)
		if order == 0 && isStart(a) != isStart(b) {
			order = 1
			if isStart(b) {
				order = -1
			}
		}
		return order
	})
	for _, h := range all {
		if h.Labels.Job != job {
			continue
		}
		if !h.At.Before(since) && low < 0 {
			low, high = len(running), len(running)
		}
		id := h.Node.Name + h.ID
		switch h.Event {
		case fake.Starting:
			begun[id] = true
		case fake.Ran:
			delete(begun, id)
			running[id] = true
		case fake.Ended, fake.Gone:
			delete(begun, id)
			delete(running, id)
		}
		if !h.At.Before(since) {
			low = min(low, len(running))
			high = max(high, len(running))
			starting = max(starting, len(begun))
		}
	}
	return low, high, starting
}

// TimeOfDay formats t for the message of a failure.
func TimeOfDay(t time.Time) string { return t.Format("15:04:05.000") }

// Placement lists which containers run on which node.
func (c *Cluster) Placement() string {
	var out []string
	for _, n := range c.Nodes {
		for _, h := range n.Containers() {
			out = append(out, fmt.Sprintf("%s %s", n.Name, h.ID))
		}
	}
	slices.Sort(out)
	return strings.Join(out, ", ")
}
