package results

import (
	"cmp"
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

	placedAs map[attempt]int  // the version of the job when the attempt was placed
	exited   map[attempt]bool // attempts that have completed or failed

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

	Unnoticed bool // it is down, and no other node has reported that yet
}

// Up reports whether the node decides about tasks.
func (n *Node) Up() bool { return !n.Down && !n.Frozen && !n.Paused }

type job struct {
	wanted  int
	version int // rises with each update

	kind     api.JobType  // "" is a service
	complete map[int]bool // the indexes of the tasks of a batch job that have succeeded
}

// A slot is a task that a job wants.
type slot struct {
	job   string
	index int
	node  string // in place of index, for a global job
}

func (s slot) String() string { return s.job + "." + cmp.Or(s.node, api.IndexName(s.index)) }

// An attempt identifies an instance. The sides of a cut can choose the same epoch.
type attempt struct {
	task, node string
	epoch      uint64
}

func attemptOf(e Event) attempt {
	a := attempt{task: e.Task, epoch: e.Epoch}
	if len(e.Nodes) > 0 {
		a.node = e.Nodes[0]
	}
	return a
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
	return &Cluster{jobs: map[string]*job{}, tasks: map[string]map[int][]instance{}, placedAs: map[attempt]int{}, exited: map[attempt]bool{}}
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
			delete(c.tasks, e.Job) // those of a removed job with the same name
		}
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
			n.Unnoticed = true
		})
		c.dropOn(e.Nodes)
	case LabFreeze:
		c.each(e.Nodes, func(n *Node) { n.Frozen = true })
	case LabThaw:
		c.each(e.Nodes, func(n *Node) { n.Frozen = false })
	case LabRestart, LabBoot:
		c.each(e.Nodes, func(n *Node) { n.Down, n.Paused = false, true })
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
	a := attemptOf(e)
	isThis := func(o instance) bool { return o.epoch == a.epoch && o.node == a.node }

	switch e.What {
	case "task.placed":
		c.placedAs[a] = c.version(job)
		delete(c.exited, a) // a new job of the same name counts its epochs from 1 again
	case "task.running":
		if n := c.Node(a.node); n == nil || n.Down || c.exited[a] { // a short task can exit before its node sees it run
			return
		}
		version, placed := c.placedAs[a]
		if !placed {
			version = c.version(job)
		}
		others := slices.DeleteFunc(instances[index], isThis)
		instances[index] = append(others, instance{node: a.node, epoch: a.epoch, version: version})
	case "task.superseded":
		for i, o := range instances[index] {
			instances[index][i].superseded = o.superseded || isThis(o)
		}
	case "task.exited", "task.stopped":
		instances[index] = slices.DeleteFunc(instances[index], isThis)
	case "task.failed", "task.complete":
		instances[index] = slices.DeleteFunc(instances[index], isThis)
		c.exited[a] = true
		if j := c.jobs[job]; j != nil && j.kind == api.BatchJob && e.What == "task.complete" {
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
			hasWon := newer.epoch > o.epoch || newer.epoch == o.epoch && !newer.superseded
			return hasWon && c.reaches(o.node, newer.node)
		})
	}
	if slices.ContainsFunc(instances, ended) {
		c.tasks[job][index] = slices.DeleteFunc(slices.Clone(instances), ended)
	}
}

// dropOn forgets all instances on the nodes.
func (c *Cluster) dropOn(nodes []string) {
	for _, tasks := range c.tasks {
		for i := range tasks {
			tasks[i] = slices.DeleteFunc(tasks[i], func(o instance) bool { return slices.Contains(nodes, o.node) })
		}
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
func (c *Cluster) Wanted(name string) int { return len(c.slots(name)) }

// slots returns the tasks that a job should have.
func (c *Cluster) slots(name string) (all []slot) {
	j := c.jobs[name]
	switch {
	case j == nil:
	case j.kind == api.GlobalJob:
		for _, n := range c.Nodes {
			if !n.Down && !n.Frozen && !n.Draining {
				all = append(all, slot{job: name, node: n.Name})
			}
		}
	default:
		all = make([]slot, max(j.wanted, 0))
		for i := range all {
			all[i] = slot{job: name, index: i}
		}
	}
	return all
}

// version returns how often a job has been updated.
func (c *Cluster) version(name string) int {
	if j := c.jobs[name]; j != nil {
		return j.version
	}
	return 0
}

// Missing is how many tasks of a job do not run where the nodes can reach them. If the network is cut, it is
// the number for the node that misses most.
func (c *Cluster) Missing(name string) int { return c.missing(c.slots(name), anyInstance) }

// Settled reports whether all tasks of a job run in its latest version, and none on a node that drains.
func (c *Cluster) Settled(name string) bool {
	j := c.jobs[name]
	return j != nil && c.missing(c.slots(name), func(o instance) bool { return o.version == j.version && !c.Node(o.node).Draining }) == 0
}

// Complete reports whether a job is a batch job whose tasks have all succeeded.
func (c *Cluster) Complete(name string) bool {
	j := c.jobs[name]
	return j != nil && j.kind == api.BatchJob && !slices.ContainsFunc(c.slots(name), func(s slot) bool { return !c.isComplete(s) })
}

func (c *Cluster) isComplete(s slot) bool { return c.jobs[s.job].complete[s.index] }

// anywhere stands for a node that no cut affects.
const anywhere = ""

func anyInstance(instance) bool { return true }

// observers returns the nodes from which tasks should be reachable. Without cuts, all nodes reach the same tasks.
func (c *Cluster) observers() (names []string) {
	for _, n := range c.Nodes {
		if c.Cut() && !n.Down && !n.Frozen {
			names = append(names, n.Name)
		}
	}
	if len(names) == 0 {
		return []string{anywhere}
	}
	return names
}

// serves reports whether a task is complete, or has an instance that counts and that the observer reaches. A task of a global job
// serves only its own node, so cuts do not matter to it.
func (c *Cluster) serves(s slot, observer string, counts func(instance) bool) bool {
	if s.node == "" {
		reached := func(o instance) bool { return counts(o) && c.reaches(observer, o.node) }
		return c.isComplete(s) || slices.ContainsFunc(c.tasks[s.job][s.index], reached)
	}

	for _, instances := range c.tasks[s.job] {
		if slices.ContainsFunc(instances, func(o instance) bool { return o.node == s.node && counts(o) }) {
			return true
		}
	}
	return false
}

// lacking returns the observers that a task does not serve.
func (c *Cluster) lacking(s slot) []string {
	return slices.DeleteFunc(c.observers(), func(observer string) bool { return c.serves(s, observer, anyInstance) })
}

// missing returns how many of the tasks are missing for the observer that misses most.
func (c *Cluster) missing(slots []slot, counts func(instance) bool) (most int) {
	for _, observer := range c.observers() {
		count := 0
		for _, s := range slots {
			if !c.serves(s, observer, counts) {
				count++
			}
		}
		most = max(most, count)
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
