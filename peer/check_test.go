package peer_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// cutOff cuts off the first n nodes, and waits until both sides run all that is wanted.
func (c *cluster) cutOff(n int) (left, right []*node) {
	c.t.Helper()
	c.settle(10*time.Second, c.nodes...)
	left, right = c.nodes[:n], c.nodes[n:]
	c.split(left)
	c.settle(time.Minute, left...)
	c.settle(time.Minute, right...)
	return left, right
}

// unsettled says what is not yet as wanted on nodes, which must all see each other. Each slot of
// each wanted job has to run exactly once, nothing else may run, and all nodes have to report the
// same.
func (c *cluster) unsettled(nodes ...*node) string {
	ctx := c.t.Context()
	running := map[string]string{} // task → node and epoch
	for _, n := range nodes {
		if n.agent == nil {
			return n.name + " has no agent"
		}
		if err := n.agent.Ready(ctx); err != nil {
			return err.Error()
		}
		if why := c.wrongView(n, nodes); why != "" {
			return why
		}
		held := n.containers()
		if why := c.wrongContainers(n, held); why != "" {
			return why
		}
		for _, h := range held {
			l := h.Labels
			if other, twice := running[l.Task().Slot()]; twice || h.State != runtime.Running {
				return fmt.Sprintf("%s is %s on %s, and %q runs the same slot", l.Task(), h.State, n.name, other)
			}
			running[l.Task().Slot()] = fmt.Sprintf("%s@%d", n.name, l.Epoch)
		}
	}
	wanted := 0
	for job, copies := range c.want {
		wanted += copies
		for i := range copies {
			if id := fmt.Sprintf("%s.%d", job, i); running[id] == "" {
				return id + " does not run: " + c.why(nodes[0], id)
			}
		}
	}
	if len(running) != wanted {
		return fmt.Sprintf("%d containers run, want %d: %v", len(running), wanted, running)
	}
	for _, n := range nodes {
		if why := c.wrongTasks(n, running); why != "" {
			return why
		}
		if got, want := n.agent.State().Table.Digest(), nodes[0].agent.State().Table.Digest(); got != want {
			return fmt.Sprintf("the tables of %s and %s differ:\n%s", n.name,
				nodes[0].name, difference(n.agent.dump(), nodes[0].agent.dump()))
		}
	}
	return ""
}

// wrongView says how the view of n differs from the truth, that exactly nodes are alive and ready,
// or returns "".
func (c *cluster) wrongView(n *node, nodes []*node) string {
	all, err := n.agent.Nodes(c.t.Context())
	if err != nil {
		return err.Error()
	}
	for _, v := range all {
		want := slices.Contains(nodes, c.byID(v.ID))
		if is := v.Status == api.NodeReady; is != want {
			return fmt.Sprintf("%s says that %s is %s", n.name, v.Name, v.Status)
		}
	}
	if v := n.agent.View(); v.Alive != len(nodes) || v.Isolated && len(nodes) > 1 {
		return fmt.Sprintf("the view of %s is %+v", n.name, v)
	}
	return ""
}

// wrongContainers says which container of n does not have the specification that its job asks for,
// or that n counts other resources as used than its containers need. It returns "" if all is right.
func (c *cluster) wrongContainers(n *node, held []runtime.Container) string {
	self, err := n.agent.Node(c.t.Context(), "self")
	if err != nil {
		return err.Error()
	}
	var sum api.Resources
	shown, err := n.agent.NodeContainers(c.t.Context(), "self") // the labels of one that was started again are those of its first attempt
	if err != nil {
		return err.Error()
	}
	for _, h := range held {
		l := h.Labels
		sum = sum.Add(l.Resources)
		i := slices.IndexFunc(shown, func(s api.Container) bool { return s.ID == h.ID })
		if i < 0 {
			return fmt.Sprintf("%s does not show the container of %s", n.name, l.Task())
		}
		if j, err := n.agent.Job(c.t.Context(), l.Job); err != nil ||
			j.CreatedAt.UnixMilli() != l.Incarnation || j.Template != shown[i].Hash {
			return fmt.Sprintf("%s on %s has template %s of life %d, its job has template %s of life %d, %v",
				l.Task(), n.name, shown[i].Hash,
				l.Incarnation, j.Template, j.CreatedAt.UnixMilli(), err)
		}
	}
	if used := self.Capacity.Sub(self.Free); used != sum {
		return fmt.Sprintf("%s counts %+v as used, its containers use %+v", n.name, used, sum)
	}
	return ""
}

// wrongTasks says how the tasks in the API of n differ from those that run, or returns "".
func (c *cluster) wrongTasks(n *node, running map[string]string) string {
	tasks, err := n.agent.Tasks(c.t.Context(), api.TaskFilter{})
	if err != nil {
		return err.Error()
	}
	for _, t := range tasks {
		if t.State == api.Complete || t.State == api.Lost && t.Desired == "stopped" {
			continue // it has ended, or nobody wanted it any more when its node died
		}
		owner := c.byID(t.Node)
		if owner == nil || t.State != api.Running {
			return fmt.Sprintf("%s says that %s is %s on %q: %s", n.name, t.Attempt, t.State, t.NodeName, t.Reason)
		}
		if got := running[t.ID]; !strings.HasPrefix(got, owner.name+"@") {
			return fmt.Sprintf("%s says that %s is on %s, but it runs on %q", n.name, t.Attempt, owner.name, got)
		}
	}
	return ""
}

// why returns what n says about a task.
func (c *cluster) why(n *node, id string) string {
	t, err := n.agent.Task(c.t.Context(), id)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s %s on %q: %s", t.Attempt, t.State, t.NodeName, t.Reason)
}

func (c *cluster) byID(id api.NodeID) *node {
	for _, n := range c.nodes {
		if n.id == id {
			return n
		}
	}
	return nil
}

// containers lists the containers on n that have not exited.
func (n *node) containers() []runtime.Container {
	all, err := n.engine.List(n.c.t.Context())
	testkit.Must(n.c.t, err)
	return slices.DeleteFunc(all, func(h runtime.Container) bool { return h.State == runtime.Exited })
}

// runs counts the containers of job that run on nodes.
func runs(job string, nodes ...*node) int {
	count := 0
	for _, n := range nodes {
		for _, h := range n.containers() {
			if h.State == runtime.Running && h.Labels.Job == job {
				count++
			}
		}
	}
	return count
}

// happened is an entry in the history of the whole cluster.
type happened struct {
	fake.Entry
	node *node
}

// history returns what has happened on all engines, in order of time.
func (c *cluster) history() []happened {
	var all []happened
	for _, n := range c.nodes {
		for _, e := range n.engine.History() {
			all = append(all, happened{e, n})
		}
	}
	slices.SortStableFunc(all, func(a, b happened) int { return a.At.Compare(b.At) })
	return all
}

// now returns a time that is after everything that has happened so far.
func (c *cluster) now() time.Time {
	time.Sleep(time.Millisecond)
	return time.Now()
}

// starts lists the attempts that were started since a time.
func (c *cluster) starts(since time.Time) []string {
	var out []string
	for _, h := range c.history() {
		if h.Event == fake.Starting && !h.At.Before(since) {
			out = append(out, fmt.Sprintf("%s on %s at +%v", h.Labels.Task(), h.node.name, h.At.Sub(since)))
		}
	}
	return out
}

// wantStarts fails the test unless exactly that many tasks were started since a time.
func (c *cluster) wantStarts(since time.Time, want int, what string) {
	c.t.Helper()
	if got := c.starts(since); len(got) != want {
		c.t.Errorf("%s: tasks started: %v, want %d", what, got, want)
	}
}

// noStarts waits, and fails the test if a task was started meanwhile.
func (c *cluster) noStarts(wait time.Duration, what string) {
	c.t.Helper()
	begun := c.now()
	time.Sleep(wait)
	c.wantStarts(begun, 0, what)
}

// checkHistory checks what must be true at all times. No node runs more than it has room for, or
// two tasks on one port. No node starts an earlier epoch after a later one, or a task that it knows
// to be complete. While all nodes see the same, no attempt is started on two nodes.
func (c *cluster) checkHistory() {
	used, started := map[*node]map[string]runtime.Labels{}, started{map[string]uint64{}, map[string]*node{}}
	for _, h := range c.history() {
		n, l := h.node, h.Labels
		if used[n] == nil {
			used[n] = map[string]runtime.Labels{}
		}
		switch h.Event {
		case fake.Ended, fake.Gone:
			delete(used[n], h.ID)
		case fake.Starting:
			used[n][h.ID] = l
			c.checkStart(h, started)
		}
		if sum, twice := total(used[n]); !sum.Fits(n.room) || len(twice) > 0 {
			c.t.Errorf("at %s %s uses %v of %v, and these ports twice: %v", clock(h.At), n.name, sum, n.room, twice)
		}
	}
}

// started is what was started so far: the last epoch by node and slot, and the node by attempt.
type started struct {
	last  map[string]uint64
	where map[string]*node
}

func (c *cluster) checkStart(h happened, before started) {
	n, l := h.node, h.Labels
	slot := fmt.Sprintf("%s %s %d", n.name, l.Task().Slot(), l.Incarnation)
	if l.Epoch < before.last[slot] && !c.goesBack {
		c.t.Errorf("%s started %s after epoch %d", n.name, l.Task(), before.last[slot])
	}
	before.last[slot] = l.Epoch
	if since := c.complete[n][record.SlotKey{Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot}]; !since.IsZero() && h.At.After(since) {
		c.t.Errorf("%s started %s at %s, though it knew since %s that it is complete", n.name, l.Task(), clock(h.At), clock(since))
	}
	attempt := fmt.Sprintf("%s %d", l.Task(), l.Incarnation)
	if other := before.where[attempt]; other != nil && other != n && !c.twice {
		c.t.Errorf("%s was started on both %s and %s", l.Task(), other.name, n.name)
	}
	before.where[attempt] = n
}

func clock(t time.Time) string { return t.Format("15:04:05.000") }

// total returns the resources that containers need together, and the ports that more than one of
// them needs.
func total(used map[string]runtime.Labels) (sum api.Resources, twice []string) {
	var ports []api.Port
	for _, l := range used {
		sum = sum.Add(l.Resources)
		for _, p := range l.Ports {
			if slices.ContainsFunc(ports, p.Collides) {
				twice = append(twice, p.HostPort())
			}
			ports = append(ports, p)
		}
	}
	return sum, twice
}

// placement lists which containers run on which node.
func (c *cluster) placement() string {
	var out []string
	for _, n := range c.nodes {
		for _, h := range n.containers() {
			out = append(out, fmt.Sprintf("%s %s", n.name, h.ID))
		}
	}
	slices.Sort(out)
	return strings.Join(out, ", ")
}

// restart ends the agents of nodes, and starts the next ones, one after the other.
func (c *cluster) restart(nodes ...*node) {
	c.t.Helper()
	for _, n := range nodes {
		n.stop()
		n.start(false)
	}
}

// rest returns all nodes except some.
func (c *cluster) rest(but ...*node) []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return slices.Contains(but, n) })
}

func names(nodes []*node) []string {
	var out []string
	for _, n := range nodes {
		out = append(out, n.name)
	}
	return out
}

// difference lists the lines that only one of two tables has.
func difference(a, b []string) string {
	var out []string
	for _, line := range a {
		if !slices.Contains(b, line) {
			out = append(out, "< "+line)
		}
	}
	for _, line := range b {
		if !slices.Contains(a, line) {
			out = append(out, "> "+line)
		}
	}
	return strings.Join(out, "\n")
}

// dump returns the table as text, one record a line.
func (a *agent) dump() (out []string) {
	a.State().Table.Range("", func(r gossip.Record) bool {
		out = append(out, fmt.Sprintf("%s %+v %s", r.Key, r.Stamp, r.Value))
		return true
	})
	return out
}
