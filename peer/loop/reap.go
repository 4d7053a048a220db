package loop

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// reapEvery is the minimum interval between two searches for containers that dead nodes have left on this host.
const reapEvery = 10 * time.Second

// reapShare lengthens the pause after a search by this multiple of the search's duration. Searches are costly on a shared host, where
// each agent lists the tasks of all other agents.
const reapShare = 20

// watchLeftovers periodically stops the containers that dead nodes have left on a container engine shared with this node. The core decides
// which containers are leftovers. It runs until ctx is done.
func (l *Loop) watchLeftovers(ctx context.Context) error {
	var searchTime time.Duration
	for {
		// The jitter keeps the nodes on one host from all searching at the same time.
		jitter := rand.N(reapEvery)
		pause := reapEvery + jitter + reapShare*searchTime
		if !timing.Sleep(ctx, timing.OnGrid(pause)) {
			return nil
		}

		searchTime = l.reapLeftovers(ctx)
	}
}

// reapLeftovers stops the containers that dead nodes have left on this host. It returns the time spent listing containers.
func (l *Loop) reapLeftovers(ctx context.Context) time.Duration {
	anyLeftovers := l.state.Get(func(c *core.Core) bool { return c.AnyLeftovers(time.Now()) })
	if !anyLeftovers {
		return 0
	}

	var searchTime time.Duration
	for name, driver := range l.state.Drivers {
		reaper, ok := driver.(runtime.Reaper)
		if !ok {
			continue
		}

		containers, duration := l.listSiblings(ctx, name, reaper)
		searchTime += duration
		for _, container := range containers {
			l.stopIfLeftover(ctx, reaper, container)
		}
	}
	return searchTime
}

// listSiblings returns the containers of other nodes on this host, and how long the listing took. Errors are only logged.
func (l *Loop) listSiblings(ctx context.Context, driver string, reaper runtime.Reaper) ([]runtime.Container, time.Duration) {
	listCtx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()

	began := time.Now()
	containers, err := reaper.Siblings(listCtx)
	duration := time.Since(began)
	if err != nil && ctx.Err() == nil {
		l.log.WithError(err).WithField("driver", driver).Warn("failed to list the containers of other nodes on this host")
	}
	return containers, duration
}

// stopIfLeftover stops another node's container on this host, if that node is dead and the container is no longer needed.
func (l *Loop) stopIfLeftover(ctx context.Context, reaper runtime.Reaper, container runtime.Container) {
	why := l.state.Get(func(c *core.Core) *reason.Reason { return c.WhyLeftover(container, time.Now()) })
	if why == nil {
		return
	}

	// While the other node's lock file is held, its agent is still running.
	labels := container.Labels
	if !identity.LockFree(labels.LockFile) {
		return
	}

	log := l.log.WithField("task", labels.Task().String()).
		WithField("of", l.state.NameOf(labels.Node)).
		WithField("why", why.String())

	reapCtx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	if err := reaper.Reap(reapCtx, container); err != nil {
		log.WithError(err).Warn("failed to stop a container left by a dead node, trying again")
		return
	}
	log.Warn("stopped a container left by a dead node")
}

// stopOtherWriters makes sure that none of the nodes still runs a task that is about to start here with its data. Nodes that
// share an engine share its volumes, and a container outlives its agent, so the data would have two writers.
//
// The container of a dead agent is removed. If its agent is alive but unreachable, the start fails instead.
func (l *Loop) stopOtherWriters(ctx context.Context, driver runtime.Driver, task runtime.Labels, nodes []api.NodeID) error {
	reaper, ok := driver.(runtime.Reaper)
	if !ok || len(nodes) == 0 {
		return nil
	}

	containers, err := reaper.Siblings(ctx)
	if err != nil {
		return err
	}

	for _, container := range containers {
		if !isOtherInstance(container, task) || !slices.Contains(nodes, container.Labels.Node) {
			continue
		}

		other := container.Labels
		node := l.state.NameOf(other.Node)
		if !identity.LockFree(other.LockFile) {
			return fmt.Errorf("node %s shares this Docker engine, and is still running %s with the same data", node, other.Task())
		}
		if err := reaper.Reap(ctx, container); err != nil {
			return err
		}
		l.log.WithField("task", other.Task().String()).WithField("of", node).Warn("stopped a container left by a dead node")
	}
	return nil
}

// isOtherInstance reports whether the container is another agent's running instance of the task. A container with this agent's own
// lock file is from an earlier identity of this node, such as the original of a clone.
func isOtherInstance(container runtime.Container, task runtime.Labels) bool {
	other := container.Labels
	isSameSlot := other.Job == task.Job && other.Incarnation == task.Incarnation && other.Slot == task.Slot
	return isSameSlot && container.State == runtime.Running && other.LockFile != task.LockFile
}
