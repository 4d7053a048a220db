package results

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A Cluster is the state of an experiment's cluster at one moment: what runs where, as far as the events tell.
type Cluster struct {
	Nodes []*Node // in the order in which they were added
	jobs  map[string]*job
	tasks map[string]map[int][]instance // by job and index
	cuts  []Event

	Second  int  // how many instances run beside another one of the same task
	Counted bool // whether Second has been counted in this run
}

// A Node is a node of a [Cluster].
type Node struct {
	Name     string
	Down     bool // it was killed or unplugged, with its tasks
	Frozen   bool // it is suspended, with its tasks
	Paused   bool // its agent restarts, and its tasks go on
	Draining bool

	Unnoticed bool // it is unplugged, and no other node has reported that yet
}

// Up reports whether the node decides about tasks.
func (n *Node) Up() bool { return !n.Down && !n.Frozen && !n.Paused }

type job struct {
	wanted  int
	whole   bool // all tasks have run since the job was started or scaled
	version int  // rises with each update

	kind     api.JobType  // "" is a service
	complete map[int]bool // the indexes of the tasks of a batch job that have succeeded
}

// An instance is one attempt at a task. It runs, unless its node is down.
type instance struct {
	node       string
	epoch      uint64
	version    int
	superseded bool // a newer instance has taken its slot
}

// NewCluster is a cluster before the first event.
func NewCluster() *Cluster {
	return &Cluster{jobs: map[string]*job{}, tasks: map[string]map[int][]instance{}}
}

// Replay returns the cluster after all events, which are sorted.
func Replay(events []Event) *Cluster {
	c := NewCluster()
	for _, e := range events {
		c.Apply(e)
	}
	return c
}

// Apply changes the cluster as an event says.
func (c *Cluster) Apply(e Event) {
	c.note(e)
	if e.reportsFault() || e.What == LabStarted {
		c.each(e.Nodes, func(n *Node) { n.Unnoticed = false })
	}
	if e.What == LabMend || e.What == LabThaw {
		for job, tasks := range c.tasks {
			for i := range tasks {
				c.prune(job, i)
			}
		}
	}
	for name, j := range c.jobs {
		if !j.whole && (e.Job == "" || e.Job == name) {
			j.whole = c.Missing(name) == 0
		}
	}
}

// note applies an event to the nodes, job or task that it names.
func (c *Cluster) note(e Event) {
	switch e.What {
	case LabReady, LabJoined:
		for _, name := range e.Nodes {
			c.Nodes = append(c.Nodes, &Node{Name: name})
		}
	case LabAsked:
		j := c.jobs[e.Job]
		if j == nil {
			j = &job{kind: e.JobType, complete: map[int]bool{}}
			c.jobs[e.Job] = j
		}
		j.whole = j.whole && e.Tasks <= j.wanted
		j.wanted = e.Tasks
	case LabUpdated:
		if j := c.jobs[e.Job]; j != nil {
			j.version++
			clear(j.complete)
		}
	case LabRemoved:
		delete(c.jobs, e.Job)
	case LabKill, LabUnplug:
		c.each(e.Nodes, func(n *Node) {
			n.Down, n.Frozen = true, false
			n.Unnoticed = e.What == LabUnplug
		})
		for job := range c.tasks {
			c.drop(job, func(_ int, o instance) bool { return slices.Contains(e.Nodes, o.node) })
		}
	case LabFreeze:
		c.each(e.Nodes, func(n *Node) { n.Frozen = true })
	case LabThaw:
		c.each(e.Nodes, func(n *Node) { n.Frozen = false })
	case LabRestart:
		c.each(e.Nodes, func(n *Node) { n.Paused = true })
	case LabStarted:
		c.each(e.Nodes, func(n *Node) { n.Down, n.Paused = false, false })
	case LabDrain:
		c.each(e.Nodes, func(n *Node) { n.Draining = true })
	case LabSecond:
		c.Second, c.Counted = e.Tasks, true
	case LabCut:
		c.cuts = append(c.cuts, e)
	case LabMend:
		c.cuts = nil
	default:
		if id, err := api.ParseTaskID(e.Task); err == nil {
			c.report(e, id.Job, id.Index)
			c.prune(id.Job, id.Index)
		}
	}
}

// report applies an event that a node has reported about a task.
func (c *Cluster) report(e Event, job string, index int) {
	instances := c.tasks[job]
	if instances == nil {
		instances = map[int][]instance{}
		c.tasks[job] = instances
	}
	this := func(i int, o instance) bool { return i == index && o.epoch == e.Epoch }
	switch e.What {
	case "task.running":
		if n := c.Node(e.Nodes[0]); n == nil || n.Down {
			return
		}
		c.drop(job, this)
		version := 0
		if j := c.jobs[job]; j != nil {
			version = j.version
		}
		instances[index] = append(instances[index], instance{node: e.Nodes[0], epoch: e.Epoch, version: version})
	case "task.superseded":
		for i, o := range instances[index] {
			instances[index][i].superseded = o.superseded || o.epoch == e.Epoch
		}
	case "task.exited", "task.failed", "task.stopped":
		c.drop(job, this)
	case "task.complete":
		c.drop(job, this)
		if j := c.jobs[job]; j != nil && j.kind == api.BatchJob {
			j.complete[index] = true
		}
	}
}

// prune forgets superseded instances of a task that have ended. A node ends one when it hears that a newer one runs, and it hears
// nothing while it is cut off.
func (c *Cluster) prune(job string, index int) {
	instances := c.tasks[job][index]
	ended := func(o instance) bool {
		return o.superseded && slices.ContainsFunc(instances, func(newer instance) bool {
			return newer.epoch > o.epoch && c.reaches(o.node, newer.node)
		})
	}
	if slices.ContainsFunc(instances, ended) {
		c.tasks[job][index] = slices.DeleteFunc(slices.Clone(instances), ended)
	}
}

// drop forgets those instances of a job for which gone returns true.
func (c *Cluster) drop(job string, gone func(index int, o instance) bool) {
	for i, instances := range c.tasks[job] {
		c.tasks[job][i] = slices.DeleteFunc(instances, func(o instance) bool { return gone(i, o) })
	}
}

func (c *Cluster) each(names []string, do func(*Node)) {
	for _, name := range names {
		if n := c.Node(name); n != nil {
			do(n)
		}
	}
}

// Node returns a node, or nil if there is none of that name.
func (c *Cluster) Node(name string) *Node {
	for _, n := range c.Nodes {
		if n.Name == name {
			return n
		}
	}
	return nil
}

// Cut reports whether the network is cut.
func (c *Cluster) Cut() bool { return len(c.cuts) > 0 }

// Jobs returns the names of the jobs, sorted.
func (c *Cluster) Jobs() []string { return slices.Sorted(maps.Keys(c.jobs)) }

// Wanted is how many tasks a job should have.
func (c *Cluster) Wanted(name string) int {
	j := c.jobs[name]
	switch {
	case j == nil:
		return 0
	case j.kind == api.GlobalJob:
		return len(c.schedulable())
	}
	return j.wanted
}

// schedulable returns the names of the nodes that should have a task of a global job.
func (c *Cluster) schedulable() map[string]bool {
	names := map[string]bool{}
	for _, n := range c.Nodes {
		if !n.Down && !n.Frozen && !n.Draining {
			names[n.Name] = true
		}
	}
	return names
}

// missingGlobal returns how many nodes lack their task of a global job.
func (c *Cluster) missingGlobal(name string, counts func(instance) bool) int {
	lacking := c.schedulable()
	for _, instances := range c.tasks[name] {
		for _, o := range instances {
			if counts(o) {
				delete(lacking, o.node)
			}
		}
	}
	return len(lacking)
}

// Missing is how many tasks of a job do not run where the nodes can reach them. If the network is cut, it is
// the number for the node that misses most.
func (c *Cluster) Missing(name string) int {
	return c.missing(name, func(instance) bool { return true })
}

// Settled reports whether all tasks of a job run in its latest version, and none on a node that drains.
func (c *Cluster) Settled(name string) bool {
	j := c.jobs[name]
	return j != nil && c.missing(name, func(o instance) bool { return o.version == j.version && !c.Node(o.node).Draining }) == 0
}

func (c *Cluster) missing(name string, counts func(instance) bool) int {
	j := c.jobs[name]
	if j == nil {
		return 0
	}
	if j.kind == api.GlobalJob {
		return c.missingGlobal(name, counts)
	}

	most, seen := 0, false
	for _, n := range c.Nodes {
		if !n.Up() || seen && len(c.cuts) == 0 { // without cuts all of them see the same
			continue
		}
		seen = true
		running := 0
		for i := range c.Wanted(name) {
			if j.complete[i] || slices.ContainsFunc(c.tasks[name][i], func(o instance) bool { return counts(o) && c.reaches(n.Name, o.node) }) {
				running++
			}
		}
		most = max(most, c.Wanted(name)-running)
	}
	if !seen {
		return c.Wanted(name)
	}
	return most
}

// reaches reports whether two nodes reach each other, and the second one has tasks that run.
func (c *Cluster) reaches(a, b string) bool {
	if n := c.Node(b); n == nil || n.Down || n.Frozen {
		return false
	}
	return !slices.ContainsFunc(c.cuts, func(e Event) bool {
		return slices.Contains(e.Nodes, a) && slices.Contains(e.To, b) || slices.Contains(e.Nodes, b) && slices.Contains(e.To, a)
	})
}

// On returns how many tasks of a job are on a node.
func (c *Cluster) On(job, node string) int {
	n := 0
	for _, instances := range c.tasks[job] {
		if slices.ContainsFunc(instances, func(o instance) bool { return o.node == node }) {
			n++
		}
	}
	return n
}
