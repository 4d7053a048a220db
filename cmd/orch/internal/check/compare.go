package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A Snapshot is what the nodes of a cluster have reported in one round of orch check. They report one after the other, so it is not
// consistent.
type Snapshot struct {
	Nodes   []api.Node // all members, as the node that was asked sees them
	Jobs    []api.Job
	Tasks   []api.Task            // from the replicated table, including tasks that are no longer wanted
	Reports map[api.NodeID]Report // by node, for the nodes that are alive

	Services []api.NamedService
	Missing  []api.MissingImage // images that no node and no registry has; empty if unknown

	ImagesFault string // why the search for missing images has failed, or ""
}

// A Report is what a node says about itself.
type Report struct {
	Digest     *api.Digest     // checksum of the node's replica of the table; nil if it did not answer
	Listed     bool            // the node has listed its containers
	Containers []api.Container // the node's containers that have not exited
	Sees       []api.Node      // all members as this node sees them; nil if it did not answer
	Fault      string          // why the report is incomplete; "" if it is complete
}

// How long a wrong state may last before it counts as a violation.
const (
	stopMargin   = 2 * time.Second  // for a node to notice that a container should stop, and that it has
	bootGrace    = 30 * time.Second // before a node stops containers without a record
	explainLimit = 30 * time.Second // before somebody says why a task is pending
)

// A slot identifies the place of one task in one incarnation of a job. A job that is removed and created again under the same name
// has a new incarnation.
type slot struct {
	job         string
	incarnation int64
	index       int
}

type comparison struct {
	Snapshot
	found []Finding
	nodes map[api.NodeID]api.Node
	jobs  map[string]api.Job
	slots map[slot]api.Task
}

// Compare returns everything in s that is not as it should be, sorted.
func Compare(s Snapshot) []Finding {
	c := &comparison{Snapshot: s, nodes: map[api.NodeID]api.Node{}, jobs: map[string]api.Job{}, slots: map[slot]api.Task{}}
	for _, n := range s.Nodes {
		c.nodes[n.ID] = n
	}
	for _, j := range s.Jobs {
		c.jobs[j.Name] = j
	}
	for _, t := range s.Tasks {
		c.slots[slot{t.Job, t.Life, t.Index}] = t
	}
	for _, n := range s.Nodes {
		c.checkAnswer(n)
		for _, a := range n.Alarms {
			f := Finding{Kind: Violation, Rule: a.Code, Found: a.Detail, Expected: "manual intervention"}
			if a.Code == api.AlarmDiskFull {
				f.Expected = "free disk space"
			}
			c.add(n.ID, f)
		}
	}
	for _, t := range s.Tasks {
		if t.Home != "" && t.Desired != "stopped" {
			c.add(t.Home, Finding{Kind: Bound, Rule: "home", Job: t.Job, Task: t.ID,
				Found:    "bound to the node that has its data (not a fault)",
				Expected: "no action; to move the task: orch move " + t.ID + " NODE"})
		}
	}
	c.checkTables()
	c.checkViews()
	c.checkPorts()
	c.checkImages()
	for _, j := range s.Jobs {
		if j.Status == nil || j.Status.State != api.JobScheduled { // before its first run it has no tasks
			c.checkJob(j)
		}
	}
	for id, r := range s.Reports {
		for _, h := range r.Containers {
			c.checkContainer(id, h)
		}
		c.checkCapacity(c.nodes[id], r)
	}
	sortFindings(c.found)
	return c.found
}

// add records a finding about a node, or about no node if that is "".
func (c *comparison) add(node api.NodeID, f Finding) {
	f.Node, f.NodeName = node, c.name(node)
	c.found = append(c.found, f)
}

func (c *comparison) name(id api.NodeID) string { return cmp.Or(c.nodes[id].Name, id.Short()) }

// IsAlive reports whether n is a member that others can reach.
func IsAlive(n api.Node) bool {
	return slices.Contains([]api.NodeStatus{api.NodeStarting, api.NodeReady, api.NodeDraining, api.NodeDrained}, n.Status)
}

// checkAnswer adds a finding if the member n is not alive, has not reported, or is still starting or draining.
func (c *comparison) checkAnswer(n api.Node) {
	f := Finding{Kind: Silent, Rule: "answer", Expected: "a response"}
	r := c.Reports[n.ID]
	switch {
	case !IsAlive(n):
		f.Found = withReason(string(n.Status), n.Reason)
		f.Expected = "a response; if the node is permanently gone, remove it with orch node rm"
	case r.Fault != "":
		f.Found = r.Fault
	case n.Status == api.NodeStarting:
		f.Kind = Unsettled
		f.Rule = "ready"
		f.Found = withReason("starting", n.Reason)
		f.Expected = "ready"
	case n.Status == api.NodeDraining:
		f.Kind = Unsettled
		f.Rule = "drain"
		f.Found = "draining, with " + output.Count(n.Tasks, "task")
		f.Expected = "no tasks"
	default:
		return
	}
	c.add(n.ID, f)
}

func withReason(what, reason string) string {
	if reason == "" || reason == what {
		return what
	}
	return what + ": " + reason
}

// checkTables checks that all nodes have the same replica of the table, by comparing digests. The digest that most nodes have counts
// as right; in a tie, that of the node that was asked.
func (c *comparison) checkTables() {
	have := map[string][]api.NodeID{} // by digest
	for _, n := range c.Nodes {
		if d := c.Reports[n.ID].Digest; d != nil {
			have[d.Digest] = append(have[d.Digest], n.ID)
		}
	}
	rank := func(digest string) int {
		r := 2 * len(have[digest])
		if slices.ContainsFunc(have[digest], func(id api.NodeID) bool { return c.nodes[id].Self }) {
			r++
		}
		return r
	}
	best := ""
	for digest := range have {
		if rank(digest) > rank(best) || rank(digest) == rank(best) && digest < best {
			best = digest
		}
	}
	for digest, ids := range have {
		if digest == best {
			continue
		}
		for _, id := range ids {
			c.add(id, Finding{
				Kind: Violation, Rule: "table", Subject: digest + " " + best, // tables that still change are a new finding each time
				Found: fmt.Sprintf("cluster state with %s, digest %s", output.Count(c.Reports[id].Digest.Records, "record"), digest),
				Expected: fmt.Sprintf("%s, digest %s, as on %s",
					output.Count(c.Reports[have[best][0]].Digest.Records, "record"), best, c.names(have[best])),
			})
		}
	}
}

// names lists the first five nodes by name, and counts the others.
func (c *comparison) names(ids []api.NodeID) string {
	var parts []string
	for i, id := range ids {
		if i == 5 {
			parts = append(parts, fmt.Sprintf("%d more", len(ids)-i))
			break
		}
		parts = append(parts, c.name(id))
	}
	return strings.Join(parts, ", ")
}

// checkViews checks that the nodes agree on who is alive. A node that has reported is alive;
// about the others, the majority is right.
func (c *comparison) checkViews() {
	sees := map[api.NodeID]map[api.NodeID]bool{} // by observer: who it sees alive
	all := slices.Clone(c.Nodes)                 // and nodes that only others know
	for _, n := range c.Nodes {
		r := c.Reports[n.ID]
		if r.Sees == nil {
			continue
		}
		sees[n.ID] = map[api.NodeID]bool{}
		for _, m := range r.Sees {
			sees[n.ID][m.ID] = IsAlive(m)
			if !slices.ContainsFunc(all, func(o api.Node) bool { return o.ID == m.ID }) {
				all = append(all, m)
			}
		}
	}
	for _, n := range all {
		var yes, no []api.NodeID // who sees n alive, and who does not
		for _, m := range c.Nodes {
			alive, reports := sees[m.ID][n.ID], sees[m.ID] != nil
			switch {
			case !reports || m.ID == n.ID:
			case alive:
				yes = append(yes, m.ID)
			default:
				no = append(no, m.ID)
			}
		}
		wrong, f := no, Finding{Rule: "view", Kind: Violation, Found: n.Name + " is not alive",
			Expected: n.Name + " is alive", Subject: string(n.ID)}
		reported := c.Reports[n.ID].Digest != nil
		switch {
		case reported:
			f.Expected += ", since it responds"
		case len(yes) >= len(no):
			f.Expected += ", as " + c.names(yes) + " report"
		default:
			wrong = yes
			f.Found, f.Expected = f.Expected, f.Found+", as "+c.names(no)+" report"
		}
		for _, id := range wrong {
			c.add(id, f)
		}
	}
}

// checkCapacity checks that the tasks of a node reserve no more than it has. Memory is compared
// in MiB, the unit in which gossip sends it.
func (c *comparison) checkCapacity(n api.Node, r Report) {
	if n.Capacity == (api.Resources{}) || !r.Listed {
		return
	}
	var used api.Resources
	counted := map[slot]bool{}
	for _, h := range r.Containers {
		used, counted[slotOf(h)] = used.Add(h.Resources), true
	}
	for _, t := range c.Tasks {
		if t.Node == n.ID && t.State.Live() && !counted[slot{t.Job, t.Life, t.Index}] {
			used = used.Add(t.Resources)
		}
	}
	if used.CPUs > n.Capacity.CPUs || used.Memory>>20 > n.Capacity.Memory>>20 {
		c.add(n.ID, Finding{
			Kind: Violation, Rule: "capacity",
			Found:    fmt.Sprintf("tasks reserve %s cpus and %s", used.CPUs, used.Memory),
			Expected: fmt.Sprintf("at most %s cpus and %s", n.Capacity.CPUs, n.Capacity.Memory),
		})
	}
}
