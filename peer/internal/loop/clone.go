package loop

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Timing of the checks for twins: other agents with this node's key, as after a machine or its data directory was cloned.
const (
	twinsEvery      = time.Second
	checkingEvery   = 250 * time.Millisecond // while this agent is inactive because it may be the clone
	originalTimeout = 2 * time.Second        // for a response from an address where the original agent may be
)

// watchTwins periodically checks for twins, which are other agents that use this node's key. If the core decides that this agent is the
// clone, watchTwins marks the data directory and stops the cloned containers. It runs until ctx is done.
func (l *Loop) watchTwins(ctx context.Context) error {
	_, marked := l.cfg.Dir.CloneOf()
	tick := timing.NewTicker(twinsEvery)
	defer tick.Stop()

	for {
		// If an operator has deleted the clone marker, start the check over.
		if _, markerExists := l.cfg.Dir.CloneOf(); marked && !markerExists {
			marked = false
			l.state.Update(func(c *core.Core) { c.CloneCheck.Begin(nil, time.Now()) })
		}

		standing, original, wasActive := l.judgeTwins(ctx)
		if standing == members.Clone && !marked {
			marked = l.noteClone(original, wasActive)
		}
		l.stopCloned(ctx)

		// Poll faster while the result is open, because the agent is inactive until then.
		var running bool
		if standing == members.Checking {
			running = timing.Sleep(ctx, checkingEvery)
		} else {
			running = await(ctx, tick)
		}
		if !running {
			return nil
		}
	}
}

// judgeTwins checks once for other agents that use this node's key, and lets the core decide whether this agent is a clone. It returns that
// decision, the address of the original agent, and whether this agent was acting as the node before the check.
func (l *Loop) judgeTwins(ctx context.Context) (standing members.Standing, original string, wasActive bool) {
	membership := l.state.Membership

	// Contact the addresses where the original may be running, so that gossip can discover it.
	var addresses []string
	l.state.Update(func(c *core.Core) { addresses = c.CloneCheck.OriginalAddresses() })
	if len(addresses) > 0 {
		joinCtx, cancel := context.WithTimeout(ctx, originalTimeout)
		if err := membership.Join(joinCtx, addresses); err != nil {
			l.log.WithError(err).Debug("clone check: no agent responded at the possible addresses of the original")
		}
		cancel()
	}

	twins, clones := membership.Twins(), membership.Clones()
	l.state.Update(func(c *core.Core) {
		previous, _ := c.CloneCheck.Standing()
		wasActive = c.Phase.Ready() == nil

		c.CloneCheck.SetClones(clones)
		c.CloneCheck.JudgeTwins(twins, addresses, time.Now())
		standing, original = c.CloneCheck.Standing()
		membership.SetStanding(standing)

		if standing != previous {
			l.state.Wake()
		}
		if standing != previous && standing == members.Clone {
			why := c.World(time.Now()).NotReady.String()
			l.log.Error(why)
			l.state.AddCloneAlarm(why)
		}
	})
	return standing, original, wasActive
}

// noteClone marks the data directory as a clone of the original agent, and reports whether the marker was written. If this agent was
// already acting as the node, it is restarted to cancel all work in progress.
func (l *Loop) noteClone(original string, wasActive bool) bool {
	if err := l.cfg.Dir.SetCloneOf(original); err != nil {
		l.log.WithError(err).Warn("after a restart this agent may not know that it is a clone")
		return false
	}

	if wasActive && l.cfg.Restart != nil {
		l.cfg.Restart()
	}
	return true
}

// stopCloned stops the containers that must not run because this agent is a clone. The same tasks may also be running on the original host.
// The stopped containers are kept, with their logs and volumes.
func (l *Loop) stopCloned(ctx context.Context) {
	containers := state.Get(l.state, func(c *core.Core) []action.Container { return c.CloneCheck.MustStop() })

	var stopping sync.WaitGroup
	for _, container := range slices.DeleteFunc(containers, l.belongsToOriginal) {
		stopping.Go(func() {
			grace := time.Duration(container.Labels.StopTimeout)
			log := l.log.WithField("task", container.Labels.Task().String())
			stopCtx, cancel := context.WithTimeout(ctx, grace+state.EngineWait)
			defer cancel()

			if err := l.state.Drivers[container.Driver].Stop(stopCtx, container.ID, grace); err != nil && !errors.Is(err, runtime.ErrNotFound) {
				log.WithError(err).Warn("failed to stop a task on this clone, trying again")
				return
			}

			log.Warn("stopped a task on this clone because it may also be running on the original host")
			state.Signal(l.relist)
		})
	}
	stopping.Wait()
}

// belongsToOriginal reports whether a container was started by an agent with a different data directory on this host. In that case only the
// directory was cloned, not the host, and the container belongs to the original agent. The directories are told apart by their lock files.
func (l *Loop) belongsToOriginal(container action.Container) bool {
	containerLock, err := os.Stat(container.Labels.LockFile)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist) // when in doubt, leave the container running
	}

	ownLock, err := os.Stat(l.cfg.Dir.LockPath())
	return err == nil && !os.SameFile(ownLock, containerLock)
}
