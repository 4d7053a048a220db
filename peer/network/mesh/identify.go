package mesh

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/taskname"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	identifyTimeout  = 4 * time.Second // how long a DNS query waits for its task to become known; less than clients wait
	identifyInterval = 20 * time.Millisecond
)

// Task is a task that runs in a container on this node, with what name resolution needs to know of it.
type Task struct {
	ID       string // the attempt, such as "shop-db.0@2"
	Job      string
	PID      int  // of the container's first process
	Only     bool // its job has one task: the names of the service lead to the task itself
	Project  string
	Networks []string   // full names, see api.Job.Networks
	Address  netip.Addr // in the network of the tasks
}

// tasks are those of this node that have an address, by address.
type tasks map[netip.Addr]Task

// SetTasks says which tasks have an address in the network of the tasks. The caller must not change
// their networks afterwards.
func (m *Mesh) SetTasks(list []Task) {
	known := make(tasks, len(list))
	for _, t := range list {
		known[t.Address] = t
	}
	m.tasks.Store(&known)
}

// has reports whether the attempt id is among the tasks.
func (ts tasks) has(id string) bool {
	for _, t := range ts {
		if t.ID == id {
			return true
		}
	}
	return false
}

// identify returns the task of a project that has sent a DNS query for name from an address. For a moment after
// its start a task is not known yet; if the answer depends on the task, identify waits. For a task that stays
// unknown, only Project is set.
func (m *Mesh) identify(ctx context.Context, project string, from netip.Addr, name string) Task {
	t, sure := m.taskAt(project, from, name)
	if sure {
		return t
	}
	ctx, end := m.queries.Begin(ctx, from.String())
	defer end()
	for until := time.Now().Add(identifyTimeout); !sure && time.Now().Before(until) && timing.Sleep(ctx, identifyInterval); {
		t, sure = m.taskAt(project, from, name)
	}
	return t
}

// awaitReplica delays a query for a name such as 0.tasks.db until the mesh can tell whether that is the sender's own name. A replica
// resolves its name as soon as it starts, which can be before the mesh knows its container or its service.
func (m *Mesh) awaitReplica(ctx context.Context, from netip.Addr, name string) {
	canTell := func() bool {
		t, known := m.liveTask(from)
		p := m.plan.Load()
		return known && (p.jobs.Get(t.Job) != nil || p.find(t, name) != nil)
	}
	number, _, _ := taskname.Cut(strings.ToLower(name))
	if number == "" || canTell() {
		return
	}

	ctx, end := m.strangers.Begin(ctx, from.String())
	defer end()
	for until := time.Now().Add(identifyTimeout); time.Now().Before(until) && timing.Sleep(ctx, identifyInterval); {
		if canTell() {
			return
		}
	}
}

// taskAt returns the task of a project at an address, as far as that is known now, and whether it is enough to
// answer a query for name.
func (m *Mesh) taskAt(project string, from netip.Addr, name string) (t Task, sure bool) {
	known := *m.tasks.Load()
	if t, is := known[from]; is && projectOf(t.Project) == project {
		return t, true
	}
	return Task{Project: project}, !m.plan.Load().dependsOnTask(project, name, m.cfg.Node, known)
}

// dependsOnTask reports whether the DNS answer for name may depend on which still unknown task of the project
// asks: the task may be on a network where a service has the name, or may be the service itself.
func (d directory) dependsOnTask(project, name string, node api.NodeID, known tasks) bool {
	name = strings.ToLower(name)
	for _, name := range []string{name, strings.TrimPrefix(name, "tasks.")} {
		if d.inProject(project, name) == nil && len(d.shared.Get(name)) > 0 {
			return true
		}
	}
	s := d.find(Task{Project: project}, name)
	return s != nil && slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Node == node && !known.has(t.Task) })
}
