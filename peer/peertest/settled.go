package peertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// Unsettled says what is not yet as wanted on nodes, which must all see each other. Each slot of
// each wanted job has to run exactly once, nothing else may run, and all nodes have to report the
// same.
func (c *Cluster) Unsettled(nodes ...*Node) string {
	ctx := c.T.Context()
	running := map[string]string{} // task → node and epoch
	for _, n := range nodes {
		if n.Agent == nil {
			return n.Name + " has no agent"
		}
		if err := n.Agent.Ready(ctx); err != nil {
			return err.Error()
		}
		if why := c.wrongView(n, nodes); why != "" {
			return why
		}
		held := n.Containers()
		if why := c.wrongContainers(n, held); why != "" {
			return why
		}
		for _, h := range held {
			l := h.Labels
			if other, twice := running[l.Task().Slot()]; twice || h.State != runtime.Running {
				return fmt.Sprintf("%s is %s on %s, and %q runs the same slot", l.Task(), h.State, n.Name, other)
			}
			running[l.Task().Slot()] = fmt.Sprintf("%s@%d", n.Name, l.Epoch)
		}
	}
	wanted := 0
	for job, copies := range c.Want {
		wanted += copies
		for i := range copies {
			if id := fmt.Sprintf("%s.%d", job, i); running[id] == "" {
				return id + " does not run: " + c.Why(nodes[0], id)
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
		if got, want := n.Agent.State().Table.Digest(), nodes[0].Agent.State().Table.Digest(); got != want {
			return fmt.Sprintf("the tables of %s and %s differ:\n%s", n.Name,
				nodes[0].Name, difference(n.Agent.Dump(), nodes[0].Agent.Dump()))
		}
	}
	return ""
}

// wrongView says how the view of n differs from the truth, that exactly nodes are alive and ready,
// or returns "".
func (c *Cluster) wrongView(n *Node, nodes []*Node) string {
	all, err := n.Agent.Nodes(c.T.Context())
	if err != nil {
		return err.Error()
	}
	for _, v := range all {
		want := slices.Contains(nodes, c.ByID(v.ID))
		if is := v.Status == api.NodeReady; is != want {
			return fmt.Sprintf("%s says that %s is %s", n.Name, v.Name, v.Status)
		}
	}
	if v := n.Agent.View(); v.Alive != len(nodes) || v.Isolated && len(nodes) > 1 {
		return fmt.Sprintf("the view of %s is %+v", n.Name, v)
	}
	return ""
}

// wrongContainers says which container of n does not have the specification that its job asks for,
// or that n counts other resources as used than its containers need. It returns "" if all is right.
func (c *Cluster) wrongContainers(n *Node, held []runtime.Container) string {
	self, err := n.Agent.Node(c.T.Context(), "self")
	if err != nil {
		return err.Error()
	}
	var sum api.Resources
	shown, err := n.Agent.NodeContainers(c.T.Context(), "self") // the labels of one that was started again are those of its first attempt
	if err != nil {
		return err.Error()
	}
	for _, h := range held {
		l := h.Labels
		sum = sum.Add(l.Resources)
		i := slices.IndexFunc(shown, func(s api.Container) bool { return s.ID == h.ID })
		if i < 0 {
			return fmt.Sprintf("%s does not show the container of %s", n.Name, l.Task())
		}
		if j, err := n.Agent.Job(c.T.Context(), l.Job); err != nil ||
			j.CreatedAt.UnixMilli() != l.Incarnation || j.Template != shown[i].Hash {
			return fmt.Sprintf("%s on %s has template %s of life %d, its job has template %s of life %d, %v",
				l.Task(), n.Name, shown[i].Hash,
				l.Incarnation, j.Template, j.CreatedAt.UnixMilli(), err)
		}
	}
	if used := self.Capacity.Sub(self.Free); used != sum {
		return fmt.Sprintf("%s counts %+v as used, its containers use %+v", n.Name, used, sum)
	}
	return ""
}

// wrongTasks says how the tasks in the API of n differ from those that run, or returns "".
func (c *Cluster) wrongTasks(n *Node, running map[string]string) string {
	tasks, err := n.Agent.Tasks(c.T.Context(), api.TaskFilter{})
	if err != nil {
		return err.Error()
	}
	for _, t := range tasks {
		if t.State == api.Complete || t.State == api.Lost && t.Desired == "stopped" {
			continue // it has ended, or nobody wanted it any more when its node died
		}
		owner := c.ByID(t.Node)
		if owner == nil || t.State != api.Running {
			return fmt.Sprintf("%s says that %s is %s on %q: %s", n.Name, t.Attempt, t.State, t.NodeName, t.Reason)
		}
		if got := running[t.ID]; !strings.HasPrefix(got, owner.Name+"@") {
			return fmt.Sprintf("%s says that %s is on %s, but it runs on %q", n.Name, t.Attempt, owner.Name, got)
		}
	}
	return ""
}

// Why returns what n says about a task.
func (c *Cluster) Why(n *Node, id string) string {
	t, err := n.Agent.Task(c.T.Context(), id)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s %s on %q: %s", t.Attempt, t.State, t.NodeName, t.Reason)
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

// Dump returns the table as text, one record a line.
func (a *Agent) Dump() (out []string) {
	a.State().Table.Range("", func(r gossip.Record) bool {
		out = append(out, fmt.Sprintf("%s %+v %s", r.Key, r.Stamp, r.Value))
		return true
	})
	return out
}

// Quiet lets time pass without faults, and fails the test if a task is started or moved, an auction
// is held or the table changes.
func (c *Cluster) Quiet(wait time.Duration, what string) {
	c.T.Helper()
	before := c.requestedMoves()
	if !c.checkQuiet(wait, what) {
		c.T.Errorf("%s: got the moves %q within %v, want only the earlier %q", what, c.requestedMoves(), wait, before)
	}
}

// QuietAfterMoves is [Cluster.Quiet] for a test that may have left replicas unevenly spread. The time
// begins again after their moves, which have to end.
func (c *Cluster) QuietAfterMoves(wait time.Duration, what string) {
	c.T.Helper()
	deadline := time.Now().Add(wait + 15*time.Minute)
	for {
		// A move may already be in progress before the first check.
		for moves := []string(nil); !slices.Equal(moves, c.requestedMoves()); {
			if time.Now().After(deadline) {
				c.T.Fatalf("%s: the moves do not end: %q", what, c.requestedMoves())
			}
			moves = c.requestedMoves()
			c.Pass(40 * time.Second)
		}

		if c.checkQuiet(wait, what) {
			return
		}
	}
}

// checkQuiet makes the checks of [Cluster.Quiet]. It returns false instead if a node requests a move meanwhile.
func (c *Cluster) checkQuiet(wait time.Duration, what string) bool {
	c.T.Helper()
	live := c.Live()
	moves := c.requestedMoves()
	digest := live[0].Agent.State().Table.Digest()
	auctions := c.Auctions()
	before := c.Placement()
	begun := c.Now()
	c.Pass(wait)
	laterAuctions := c.Auctions()
	if !slices.Equal(c.requestedMoves(), moves) {
		return false
	}

	c.WantStarts(begun, 0, what)
	if !slices.Equal(laterAuctions, auctions) {
		c.T.Errorf("%s: auctions were held within %v: the last ones are %v, before they were %v", what, wait, laterAuctions, auctions)
	}
	if got := live[0].Agent.State().Table.Digest(); got != digest {
		c.T.Errorf("%s: the table changed within %v", what, wait)
	}
	if got := c.Placement(); got != before {
		c.T.Errorf("%s: the placement was\n%s\nand is\n%s", what, before, got)
	}
	c.Holds(what, c.leftBehind)
	return true
}

// requestedMoves describes each live node's last request to move each slot.
func (c *Cluster) requestedMoves() (moves []string) {
	for _, n := range c.Live() {
		for key, memory := range n.Agent.State().View().Memory {
			if memory.Rebalancing.To != "" {
				moves = append(moves, fmt.Sprint(n.Name, key, memory.Rebalancing))
			}
		}
	}
	slices.Sort(moves)
	return moves
}

// Auctions returns the ids of the last auction that each live node held for each slot.
func (c *Cluster) Auctions() []string {
	live := c.Live()
	tasks, err := live[0].Agent.Tasks(c.T.Context(), api.TaskFilter{})
	testkit.Must(c.T, err)
	var out []string
	for _, n := range live {
		for _, t := range tasks {
			slot := rpc.SlotRequest{Job: t.Job, Incarnation: t.Life, Slot: t.Index}
			held, err := rpc.Auctions.Call(c.T.Context(), n.Agent.State().RPC, n.ID, slot)
			testkit.Must(c.T, err)
			if len(held.Auctions) > 0 {
				out = append(out, held.Auctions[0].ID)
			}
		}
	}
	return out
}

// leftBehind lists the containers, including exited ones, whose job does not exist any more.
func (c *Cluster) leftBehind() string {
	var out []string
	for _, n := range c.Live() {
		all, err := n.Engine.List(c.T.Context())
		if err != nil {
			return err.Error()
		}
		for _, h := range all {
			j, err := n.Agent.Job(c.T.Context(), h.Labels.Job)
			if api.CodeOf(err) == api.JobNotFound || err == nil && j.CreatedAt.UnixMilli() != h.Labels.Incarnation {
				out = append(out, fmt.Sprintf("%s has %s %s of a job that is gone", n.Name, h.State, h.ID))
			}
		}
	}
	return strings.Join(out, ", ")
}
