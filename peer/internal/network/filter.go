package network

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/network/mesh"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Two parts enforce the networks of jobs, both on the client's node: the mesh for all that goes to a service, and the driver's filter for
// what containers send directly. This file keeps both up to date.

// filter is what a node has last enforced.
type filter struct {
	driver runtime.NetworkDriver // nil if no task of this node has a network of its own
	stale  chan struct{}         // has a value if containers, jobs or the gateway may have changed

	mu      sync.Mutex // held during enforce
	policy  mesh.Policy
	applied bool  // the last filter that the driver has taken is isolated
	fault   error // why the driver does not enforce the policy
}

// Denials returns the tries of this node's tasks to reach jobs with which they share no network, and since when they are counted.
func (n *Network) Denials() ([]api.Denial, time.Time) { return n.mesh.Denials() }

// CanFilter returns why this node could not enforce networks, or nil. It waits a while for the network of the tasks.
func (n *Network) CanFilter(ctx context.Context) error {
	if n.filter.driver == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, networkWait)
	defer cancel()
	for {
		err := n.filter.driver.CanFilter()
		if err == nil {
			return n.checkAllFiltered()
		}
		if !errors.Is(err, runtime.ErrNetworkNotOpen) || !timing.Sleep(ctx, checkEvery) {
			return err
		}
	}
}

// checkAllFiltered returns an error that names the jobs with containers which the filter would not cover, or nil.
func (n *Network) checkAllFiltered() error {
	jobs := n.unfilteredJobs()
	if len(jobs) == 0 {
		return nil
	}
	return fmt.Errorf("some tasks run on Docker's default bridge, where they cannot be isolated. "+
		"Let batch jobs finish, or replace the tasks with orch restart %s", strings.Join(jobs, " "))
}

// unfilteredJobs returns the sorted names of the jobs with containers outside the network that the filter covers.
func (n *Network) unfilteredJobs() (jobs []string) {
	for _, h := range n.state.Listing().Containers {
		if h.OnDefaultBridge {
			jobs = append(jobs, h.Labels.Job)
		}
	}
	slices.Sort(jobs)
	return slices.Compact(jobs)
}

// Enforces reports whether isolation has taken effect on this node.
func (n *Network) Enforces() bool {
	if n.filter.driver == nil {
		return n.state.View().Index.Isolation.Isolated
	}
	n.filter.mu.Lock()
	defer n.filter.mu.Unlock()
	return n.filter.applied
}

// Permits reports whether the mesh lets the containers of one job connect to another, once it has followed the table.
func (n *Network) Permits(from, to string) bool {
	n.filter.mu.Lock()
	defer n.filter.mu.Unlock()
	w, running, listed := n.runningContainers()
	policy := nextPolicy(n.filter.policy, w, running, listed)
	return policy.Permits(from, to)
}

// FilterFault returns why this node does not enforce the networks of its isolated cluster, or nil.
func (n *Network) FilterFault() error {
	n.filter.mu.Lock()
	defer n.filter.mu.Unlock()
	if errors.Is(n.filter.fault, runtime.ErrNetworkNotOpen) { // starts wait for it
		return nil
	}
	return n.filter.fault
}

// TasksChanged has the mesh and the filter follow the list of containers and their jobs. It does not wait.
func (n *Network) TasksChanged() { state.Signal(n.filter.stale) }

// openGateway is mesh.Config.OpenGateway.
func (n *Network) openGateway(ctx context.Context) (runtime.Gateway, error) {
	defer n.TasksChanged()
	return n.filter.driver.OpenNetwork(ctx)
}

// followTasks enforces and stores the policy after each change, until ctx ends. Containers are listed every few seconds, so it also
// restores rules that somebody has deleted.
func (n *Network) followTasks(ctx context.Context) {
	stored := n.loadPolicy()
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.filter.stale:
		}
		policy, _ := n.enforce(ctx) // FilterFault has the error
		stored = n.storePolicy(stored, policy)
	}
}

// enforce brings the mesh and the driver's filter up to date. It returns the policy, and why no container may start.
func (n *Network) enforce(ctx context.Context) (mesh.Policy, error) {
	f := &n.filter
	if f.driver == nil {
		return mesh.Policy{}, nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	w, running, listed := n.runningContainers()
	policy := nextPolicy(f.policy, w, running, listed)
	if !reflect.DeepEqual(policy, f.policy) {
		f.policy = policy
		n.mesh.SetPolicy(policy)
	}
	if !listed { // the rules of the last agent are better than those for no containers
		return policy, nil
	}
	err := f.driver.SetFilter(ctx, filterFor(policy, running))
	n.mesh.SetTasks(meshTasks(w, running)) // only now, so that the first DNS query of a container waits until its port is open
	switch {
	case err == nil:
		f.applied = policy.Isolated
		f.fault = nil
	case policy.Isolated:
		f.fault = fmt.Errorf("%s: %w", reason.FilterFault, err)
	default:
		f.fault = fmt.Errorf("networks cannot be opened: %w", err)
	}
	return policy, f.fault
}

// runningContainers returns a world, the containers in the network of the tasks, and whether containers have been listed yet.
func (n *Network) runningContainers() (w *world.World, running []action.Container, listed bool) {
	n.state.Read(func(c *core.Core) {
		w = c.World(time.Now())
		listed = !c.Machine.Listing().At.IsZero()
		for _, h := range c.Machine.Listing().Containers {
			if h.State == runtime.Running && h.Address.IsValid() {
				running = append(running, h)
			}
		}
	})
	return w, running, listed
}

// nextPolicy returns the policy of w. A job that w lacks keeps its networks of the last policy while it may have containers here.
func nextPolicy(last mesh.Policy, w *world.World, running []action.Container, listed bool) mesh.Policy {
	next := mesh.Policy{Isolated: w.Index.Isolation.Isolated, Jobs: w.Index.Attachments()}
	if last.Isolated && w.NotReady != nil { // the node may have lost its table
		next.Isolated = true
	}
	runs := map[string]bool{}
	for _, h := range running {
		runs[h.Labels.Job] = true
	}
	for job, attachment := range last.Jobs {
		if _, exists := next.Jobs[job]; !exists && (runs[job] || !listed) {
			next.Jobs[job] = attachment
		}
	}
	return next
}

func filterFor(p mesh.Policy, running []action.Container) runtime.Filter {
	if !p.Isolated {
		return runtime.Filter{}
	}
	f := runtime.Filter{Isolated: true}
	for _, attachment := range p.Jobs {
		f.HasInternal = f.HasInternal || attachment.Internal
	}
	for _, h := range running {
		f.Members = append(f.Members, runtime.FilterMember{Container: h.Container, Attachment: p.Jobs[h.Labels.Job]})
	}
	return f
}

func meshTasks(w *world.World, running []action.Container) []mesh.Task {
	tasks := make([]mesh.Task, len(running))
	for i, h := range running {
		t := mesh.Task{ID: h.Labels.Task().String(), Job: h.Labels.Job, Address: h.Address, PID: h.PID}
		if j := w.Index.Jobs[t.Job]; j != nil {
			t.Only = j.Spec.Replicas == 1 && !j.Lifecycle().Global
			t.Project = j.Spec.Project()
			t.Networks = j.Spec.Networks()
		}
		tasks[i] = t
	}
	return tasks
}
