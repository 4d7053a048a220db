package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// incarnationOf returns the number that tells j from earlier jobs of the same name: its creation time in Unix milliseconds.
func incarnationOf(j api.Job) int64 { return j.CreatedAt.UnixMilli() }

func slotOf(h api.Container) slot { return slot{h.Job, h.Life, h.Index} }

// wants reports whether the task with index i of j should be running or complete. For a global job, the task's own record decides
// that.
func (c *comparison) wants(j api.Job, i int) bool {
	if j.Type == api.GlobalJob {
		t, known := c.slots[slot{j.Name, incarnationOf(j), i}]
		return !known || t.Desired != "stopped"
	}
	return i < j.WantedTasks() && !stopped(j)
}

func stopped(j api.Job) bool { return j.Status != nil && j.Status.State == api.JobStopped }

// checkJob checks that every task of j that should run does, or the cluster says why not.
func (c *comparison) checkJob(j api.Job) {
	if j.Status != nil && j.Status.State == api.JobScheduled { // it has no tasks before its first run
		return
	}
	if j.Type == api.GlobalJob {
		c.checkGlobal(j)
		return
	}
	for i := range j.WantedTasks() {
		if !c.wants(j, i) {
			return
		}
		if t, ok := c.slots[slot{j.Name, incarnationOf(j), i}]; ok {
			c.checkTask(j, t)
			continue
		}
		id := api.TaskID{Job: j.Name, Index: i}
		c.add("", Finding{Kind: Violation, Rule: "task", Job: j.Name, Task: id.String(), Found: "no task",
			Expected: "a task, since the job specifies " + output.Count(j.WantedTasks(), "replica")})
	}
}

// checkGlobal checks that a global job has a task on each node that may run it, and none elsewhere.
func (c *comparison) checkGlobal(j api.Job) {
	for _, n := range c.Nodes {
		id := api.TaskID{Job: j.Name, Index: api.NodeIndex(n.ID)}
		t, known := c.slots[slot{j.Name, incarnationOf(j), id.Index}]
		f := Finding{Kind: Violation, Rule: "task", Job: j.Name, Task: id.String()}
		may := n.Status == api.NodeReady && !n.Cordoned && slices.Contains(n.Drivers, j.Driver) &&
			j.Misfit(n.Traits()) == ""
		switch {
		case !known && may && !stopped(j):
			f.Found, f.Expected = "no task", "a task, since the node is eligible for the job"
			c.add(n.ID, f)
		case known && t.Desired != "stopped":
			c.checkTask(j, t)
		}
		if known && t.Node != "" && t.Node != n.ID {
			f.Found = "runs on " + c.name(t.Node)
			f.Expected = "to run only on its own node"
			c.add(n.ID, f)
		}
	}
}

// checkTask checks that a wanted task is complete, or runs as its job now specifies. A task on
// a node that does not report is not checked, since checkAnswer names the node.
func (c *comparison) checkTask(j api.Job, t api.Task) {
	f := Finding{Kind: NotServed, Rule: "served", Job: t.Job, Task: t.ID, Expected: t.Desired}
	if s := t.Serving; s != nil { // the instance of the previous attempt still runs, which is fine
		next := t
		t.State = api.Running
		t.Attempt = s.Attempt
		t.Node = s.Node
		t.TemplateHash = s.TemplateHash
		t.ContainerID = s.ContainerID
		if id, err := api.ParseTaskID(s.Attempt); err == nil {
			t.Epoch = id.Epoch
		}
		if next.State == api.Failed { // the update failed, and the old instance stays
			c.checkRunning(t)
			f.Found = withReason(string(next.State), next.Reason)
			c.add(next.Node, f)
			return
		}
	}
	switch {
	case t.State == api.Complete:
		return
	case t.Unknown != "" && t.Serving == nil && !c.hasNodeFinding(t.Node):
		f.Kind, f.Found = Silent, "unknown: "+t.Unknown
	case t.State == api.Running:
		c.checkRunning(t)
		if t.HealthReport != "" || t.Health == "unhealthy" {
			c.add(t.Node, Finding{Kind: Unhealthy, Rule: "health", Job: t.Job, Task: t.ID,
				Found: withReason(cmp.Or(t.Health, "not checked"), t.HealthReport), Expected: "healthy"})
		}
		if t.NotCopied != "" {
			c.add(t.Node, Finding{Kind: Uncopied, Rule: "copied", Job: t.Job, Task: t.ID, Found: t.NotCopied,
				Expected: fmt.Sprintf("copies: %d, updated every %s", j.Copies, j.CopyEvery)})
		}
		if t.TemplateHash != j.Template {
			c.add(t.Node, Finding{
				Kind: Unsettled, Rule: "template", Job: t.Job, Task: t.ID,
				Found:    "created from an outdated specification (" + t.TemplateHash + ")",
				Expected: "replacement by a task of version " + fmt.Sprint(j.Generation) + " (" + j.Template + ")",
			})
		}
		return
	case t.State == api.Pending && t.Reason == "":
		f.Kind = Violation
		f.Found = "pending without a reason"
		f.Expected = t.Desired + ", or a reason"
		f.MayLast = explainLimit
	default:
		f.Found = withReason(string(t.State), t.Reason)
	}
	c.add(t.Node, f)
}

// hasNodeFinding reports whether the node is not alive or is starting. Then it has a finding of its own, which stands for all its
// tasks.
func (c *comparison) hasNodeFinding(id api.NodeID) bool {
	return slices.ContainsFunc(c.Nodes, func(n api.Node) bool {
		return n.ID == id && (!IsAlive(n) || n.Status == api.NodeStarting && len(n.Unusable) == 0)
	})
}

// checkRunning checks that the node on which t is recorded as running has a running container of t, made from the recorded template.
func (c *comparison) checkRunning(t api.Task) {
	r := c.Reports[t.Node]
	if !r.Listed {
		return
	}
	f := Finding{Kind: Violation, Job: t.Job, Task: t.Attempt}
	for _, h := range r.Containers {
		if !belongs(h, t) {
			continue
		}
		if h.State != "running" {
			f.Rule = "engine"
			f.Found = "container " + h.ID + " is " + h.State
			f.Expected = "running"
			c.add(t.Node, f)
		}
		if h.Hash != t.TemplateHash {
			f.Rule = "template"
			f.Found = "container " + h.ID + " has specification " + h.Hash
			f.Expected = "specification " + t.TemplateHash + ", as recorded"
			c.add(t.Node, f)
		}
		return
	}
	f.Rule = "engine"
	f.Found = "recorded as running, but not found on its node"
	f.Expected = "a running container"
	c.add(t.Node, f)
}

// belongs reports whether h is the container of the task record t. The container may be of an earlier attempt, if the node kept it
// because nothing about it had to change.
func belongs(h api.Container, t api.Task) bool {
	live := t.State.Live() || t.State == api.Stopping
	kept := h.ID != "" && h.ID == t.ContainerID
	samePlace := slotOf(h) == slot{t.Job, t.Life, t.Index} && h.Node == t.Node
	return live && samePlace && (h.Epoch == t.Epoch || kept)
}

// stopTime returns how long the container h may take to stop. Its pre_stop hooks get the stop timeout too.
func (c *comparison) stopTime(h api.Container) time.Duration {
	if len(c.jobs[h.Job].PreStop) > 0 {
		return 2*time.Duration(h.StopTimeout) + stopMargin
	}
	return time.Duration(h.StopTimeout) + stopMargin
}

// checkContainer checks that a container that has not exited belongs to a wanted task. One that
// must stop may take its stop timeout.
func (c *comparison) checkContainer(node api.NodeID, h api.Container) {
	stop := c.stopTime(h)
	add := func(rule, found, expected string, mayLast time.Duration) {
		c.add(node, Finding{Kind: Violation, Rule: rule, Job: h.Job, Task: h.Attempt, Found: found,
			Expected: expected, Subject: h.ID, MayLast: mayLast})
	}
	j, here := c.jobs[h.Job]
	t, known := c.slots[slotOf(h)]
	switch {
	case h.Node != node:
		add("node", "container "+h.ID+" is labelled as belonging to "+c.name(h.Node), "only this node's containers", 0)
	case here && h.Life > incarnationOf(j):
		add("unwanted", "running, but belongs to a newer job of this name than the cluster state has", "no container", bootGrace+stop)
	case !here && !known:
		add("unwanted", "running, but its job does not exist", "no container", bootGrace+stop)
	case !here || h.Life < incarnationOf(j):
		add("unwanted", "running, but its job was removed", "no container", stop)
	case !c.wants(j, h.Index):
		add("unwanted", "running, but its job no longer needs it", "no container", stop)
	case !known:
		add("unwanted", "running, but not recorded in the cluster state", "a record", bootGrace)
	case h.Finishing && !h.Stopping: // the node keeps it beside its replacement on purpose
	default:
		c.checkInstances(node, h, j, t)
	}
}

// checkInstances checks that the container h is the only instance of the wanted task t. During an update the old instance may run
// until the new one has proven itself, unless the job stops the old one first.
func (c *comparison) checkInstances(node api.NodeID, h api.Container, j api.Job, t api.Task) {
	f := Finding{Kind: Violation, Rule: "copies", Job: h.Job, Task: h.Attempt, Subject: h.ID, MayLast: c.stopTime(h)}
	on := " on " + c.name(t.Node)
	switch {
	case belongs(h, t):
		if c.hasDuplicate(h) {
			f.Found = "duplicate container for the same attempt"
			f.Expected = "one container"
			f.MayLast = 0
			c.add(node, f)
		}
		return
	case t.State == api.Complete:
		f.Found, f.Expected = "running, but the task is complete", "no container"
	case h.Epoch > t.Epoch:
		f.Rule = "epoch"
		f.Found = "running"
		f.Expected = t.Attempt + " to be the latest attempt, as in the cluster state"
		f.MayLast = 0
	case t.State == api.Lost && t.Node == h.Node:
		return // the node has just come back
	case h.Epoch == t.Epoch && (t.Node == "" || t.Node == h.Node):
		f.Found, f.Expected = "running, but its attempt has finished ("+string(t.State)+")", "no container"
	case t.State == api.Running && t.Unproven && !j.StopFirst():
		return // it serves until the new instance has proven itself
	case t.State == api.Running && IsAlive(c.nodes[t.Node]):
		f.Found, f.Expected = "running alongside "+t.Attempt+on, "only "+t.Attempt
	case j.StopFirst() && t.State.Live():
		f.Found, f.Expected = "running while "+t.Attempt+on+" is "+string(t.State), "the old container to stop first"
	default:
		return // it serves until the next one runs
	}
	c.add(node, f)
}

// hasDuplicate reports whether the node of h has another container of the same attempt.
// Only the first of the two has a duplicate, so that there is one finding.
func (c *comparison) hasDuplicate(h api.Container) bool {
	for _, o := range c.Reports[h.Node].Containers {
		if o.Attempt == h.Attempt && o.Life == h.Life && h.ID < o.ID {
			return true
		}
	}
	return false
}
