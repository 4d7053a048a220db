// Package enforcer puts the policy of package core/isolation into force on one node, and serves users' requests about it.
//
// Two mechanisms apply the policy, both on the client's node: the mesh for all that goes to a service, and the driver's packet filter for
// what containers send directly. An [Enforcer] keeps both up to date.
package enforcer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/isolation"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/network/mesh"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// NetworkWait is how long a start or a probe waits for the network of the tasks.
const NetworkWait = 30 * time.Second

// checkEvery is the pause between two probes of that network.
const checkEvery = 20 * time.Millisecond

// An Enforcer owns the policy that is in force on this node, and its copy on disk. It implements the methods of
// [api.Service] for isolation.
type Enforcer struct {
	state  *state.State
	log    logrus.FieldLogger
	mesh   *mesh.Mesh
	driver runtime.NetworkDriver // nil if no task of this node has a network of its own
	file   string                // where the policy is stored
	stale  chan struct{}         // has a value if containers, jobs or the gateway may have changed

	prediction  func() error // predictFilter, which it calls only once
	isPredicted atomic.Bool  // this node has isolated its new cluster, and has yet to confirm that it can filter

	mu      sync.Mutex // held during Enforce
	tracker *isolation.Tracker
	policy  isolation.Policy // the one that the mesh has
	applied bool             // the last filter that the driver has taken is isolated
	fault   error            // why the driver does not enforce the policy
}

// New returns the Enforcer of a node, and registers its RPC handler. It gives m the stored policy, so that an isolated node allows
// nothing more while it starts.
func New(s *state.State, m *mesh.Mesh) *Enforcer {
	e := &Enforcer{
		state: s, log: s.Log, mesh: m, driver: s.DriverWith[runtime.NetworkDriver](),
		file: s.Config.Dir.File(identity.Networks), stale: make(chan struct{}, 1),
	}

	e.prediction = sync.OnceValue(e.predictFilter)
	e.policy = e.loadPolicy()
	e.tracker = isolation.NewTracker(e.policy)
	m.SetPolicy(e.policy)
	if old := s.Config.Predecessor; old != nil {
		m.InheritDenials(old.Denials, old.DenialsSince)
	}

	rpc.Isolation.HandleStream(s.RPC, e.serveIsolation)
	return e
}

// Denials returns the tries of this node's tasks to reach jobs with which they share no network, and since when they are counted.
func (e *Enforcer) Denials() ([]api.Denial, time.Time) { return e.mesh.Denials() }

// canFilter returns why this node could not enforce networks, or nil. It waits a while for the network of the tasks.
func (e *Enforcer) canFilter(ctx context.Context) error {
	if e.driver == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, NetworkWait)
	defer cancel()
	for {
		err := e.driver.CanFilter()
		if err == nil {
			return e.checkAllFiltered()
		}
		if !errors.Is(err, runtime.ErrNetworkNotOpen) || !timing.Sleep(ctx, checkEvery) {
			return err
		}
	}
}

// checkAllFiltered returns an error that names the jobs with containers which the filter would not cover, or nil.
func (e *Enforcer) checkAllFiltered() error {
	jobs := e.UnfilteredJobs()
	if len(jobs) == 0 {
		return nil
	}
	return fmt.Errorf("some tasks run on Docker's default bridge, where they cannot be isolated; "+
		"let batch jobs finish, or replace the tasks with orch restart %s", strings.Join(jobs, " "))
}

// UnfilteredJobs returns the sorted names of the jobs with containers outside the network that the filter covers.
func (e *Enforcer) UnfilteredJobs() (jobs []string) {
	for _, container := range e.state.Listing().Containers {
		if container.OnDefaultBridge {
			jobs = append(jobs, container.Labels.Job)
		}
	}
	slices.Sort(jobs)
	return slices.Compact(jobs)
}

// Enforces reports whether isolation has taken effect on this node.
func (e *Enforcer) Enforces() bool {
	if e.driver == nil {
		return e.state.View().Index.Isolation.Isolated
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.applied
}

// Permits reports whether the mesh lets the containers of one job connect to another, once it has followed the table.
func (e *Enforcer) Permits(from, to string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	w, running, listed := e.runningContainers()
	policy := e.tracker.Update(w, running, listed)
	return policy.Permits(from, to)
}

// FilterFault returns why this node does not enforce the networks of its isolated cluster, or nil.
func (e *Enforcer) FilterFault() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if errors.Is(e.fault, runtime.ErrNetworkNotOpen) || e.isPredicted.Load() { // starts wait for both
		return nil
	}
	return e.fault
}

// TasksChanged has the mesh and the filter follow the list of containers and their jobs. It does not wait.
func (e *Enforcer) TasksChanged() { state.Signal(e.stale) }

// FollowTasks enforces and stores the policy after each change, until ctx ends. Containers are listed every few seconds, so it also
// restores rules that somebody has deleted.
func (e *Enforcer) FollowTasks(ctx context.Context) {
	stored := e.loadPolicy()
	for {
		select {
		case <-ctx.Done():
			return
		case <-e.stale:
		}
		policy, _ := e.Enforce(ctx) // FilterFault has the error
		stored = e.storePolicy(stored, policy)
	}
}

// Enforce brings the mesh and the driver's filter up to date. It returns the policy, and why no container may start.
func (e *Enforcer) Enforce(ctx context.Context) (isolation.Policy, error) {
	if e.driver == nil {
		return isolation.Policy{}, nil
	}

	e.mu.Lock()
	defer e.mu.Unlock()

	e.restoreSetting()
	w, running, listed := e.runningContainers()
	policy := e.tracker.Update(w, running, listed)
	if policy != e.policy {
		e.policy = policy
		e.mesh.SetPolicy(policy)
	}
	if !listed { // the rules of the last agent are better than those for no containers
		return policy, nil
	}

	err := e.driver.SetFilter(ctx, policy.Filter(running))
	e.mesh.SetTasks(meshTasks(w, running)) // only now, so that the first DNS query of a container waits until its port is open
	if errors.Is(err, runtime.ErrNetworkNotOpen) && e.PredictFilter() != nil {
		err = e.PredictFilter()
	}

	switch {
	case err == nil:
		e.applied = policy.Isolated
		e.fault = nil
	case policy.Isolated:
		isNew := e.fault == nil
		e.fault = fmt.Errorf("%s: %w", reason.FilterFault, err)
		if isNew && e.PredictFilter() != nil {
			// Until the next check of the driver, the node would win tasks that it cannot start.
			e.state.Update(func(c *core.Core) { c.Machine.SetDriverFault(e.driver.Name(), e.fault.Error()) })
			e.state.Wake()
		}
	default:
		e.fault = fmt.Errorf("cannot turn off network isolation: %w", err)
	}
	return policy, e.fault
}

// runningContainers returns a world, the containers in the network of the tasks, and whether containers have been listed yet.
func (e *Enforcer) runningContainers() (w *world.World, running []action.Container, listed bool) {
	e.state.Read(func(c *core.Core) {
		w = c.World(time.Now())
		listed = !c.Machine.Listing().At.IsZero()
		for _, container := range c.Machine.Listing().Containers {
			if container.State == runtime.Running && container.Address.IsValid() {
				running = append(running, container)
			}
		}
	})
	return w, running, listed
}

func meshTasks(w *world.World, running []action.Container) []mesh.Task {
	tasks := make([]mesh.Task, len(running))
	for i, h := range running {
		t := mesh.Task{ID: h.Labels.Task().String(), Job: h.Labels.Job, Address: h.Address, PID: h.PID}
		if j := w.Index.Job(t.Job); j != nil {
			t.Only = j.Replicas() == 1 && !j.Lifecycle().Global
			t.Project = j.Spec.Project()
			t.Networks = j.Spec.Networks()
		}
		tasks[i] = t
	}
	return tasks
}
