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
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Timing of the checks for other agents with this node's key, as after a machine or its data directory was cloned.
const (
	cloneCheckEvery = time.Second
	checkingEvery   = 250 * time.Millisecond // while this agent is inactive because it may be the clone
	originalTimeout = 2 * time.Second        // for a response from an address where the original agent may be
)

// watchForClones periodically checks for other agents that use this node's key. If the core decides that this agent is the
// clone, watchForClones marks the data directory and stops the cloned containers. It runs until ctx is done.
func (l *Loop) watchForClones(ctx context.Context) error {
	_, marked := l.cfg.Dir.CloneOf()
	tick := timing.NewTicker(cloneCheckEvery)
	defer tick.Stop()

	for {
		// If an operator has deleted the clone marker, start the check over.
		_, markerExists := l.cfg.Dir.CloneOf()
		if marked && !markerExists {
			marked = false
			l.state.Update(func(c *core.Core) { c.CloneCheck.Begin(nil, time.Now()) })
		}

		verdict := l.judgeOtherBoots(ctx)
		if verdict.cloneStatus == members.Clone && !marked {
			marked = l.markAsClone(verdict)
		}
		l.stopCloned(ctx)

		if !awaitCloneCheck(ctx, tick, verdict.cloneStatus) {
			return nil
		}
	}
}

// awaitCloneCheck waits until the next check for clones is due. It returns false if ctx is done.
func awaitCloneCheck(ctx context.Context, tick *timing.Ticker, status members.CloneStatus) bool {
	// Poll faster while the result is open, because the agent is inactive until then.
	if status == members.Checking {
		return timing.Sleep(ctx, checkingEvery)
	}
	return await(ctx, tick)
}

// cloneVerdict is the result of one check for clones.
type cloneVerdict struct {
	cloneStatus members.CloneStatus
	original    string // the address of the original agent
	wasActive   bool   // this agent was acting as the node before the check
}

// judgeOtherBoots checks once for other agents that use this node's key, and lets the core decide whether this agent is a clone.
func (l *Loop) judgeOtherBoots(ctx context.Context) cloneVerdict {
	addresses := l.contactOriginal(ctx)
	others := l.state.Membership.OtherBoots()
	clones := l.state.Membership.Clones()

	var verdict cloneVerdict
	l.state.Update(func(c *core.Core) {
		previous, _ := c.CloneCheck.Status()
		verdict.wasActive = c.Phase.CheckReady() == nil

		c.CloneCheck.SetClones(clones)
		c.CloneCheck.JudgeOtherBoots(others, addresses, time.Now())
		verdict.cloneStatus, verdict.original = c.CloneCheck.Status()

		l.state.Membership.SetCloneStatus(verdict.cloneStatus)
		if verdict.cloneStatus != previous {
			l.reportCloneStatus(c, verdict.cloneStatus)
		}
	})
	return verdict
}

// contactOriginal contacts the addresses where the original agent may be running, so that gossip can discover it.
// It returns the addresses that it tried.
func (l *Loop) contactOriginal(ctx context.Context) []string {
	var addresses []string
	l.state.Update(func(c *core.Core) { addresses = c.CloneCheck.OriginalAddresses() })
	if len(addresses) == 0 {
		return addresses
	}

	ctx, cancel := context.WithTimeout(ctx, originalTimeout)
	defer cancel()
	if err := l.state.Membership.Join(ctx, addresses); err != nil {
		l.log.WithError(err).Debug("clone check: no response from any address where the original node may be")
	}
	return addresses
}

// reportCloneStatus wakes the loop, and raises an alarm if this agent has turned out to be a clone. The core must be locked.
func (l *Loop) reportCloneStatus(c *core.Core, status members.CloneStatus) {
	l.state.Wake()
	if status == members.Clone {
		why := c.World(time.Now()).NotReady.String()
		l.log.Error(why)
		l.state.AddCloneAlarm(why)
	}
}

// markAsClone records in the data directory that it was cloned from another node, and reports whether that succeeded.
func (l *Loop) markAsClone(verdict cloneVerdict) bool {
	if err := l.cfg.Dir.SetCloneOf(verdict.original); err != nil {
		l.log.WithError(err).Warn("failed to mark the data directory as a clone; the clone may go undetected after a restart")
		return false
	}

	// If this agent was already acting as the node, restart it to cancel all work in progress.
	if verdict.wasActive && l.cfg.Restart != nil {
		l.cfg.Restart()
	}
	return true
}

// stopCloned stops the containers that must not run because this agent is a clone, or its node is banned. The same tasks may also be
// running on another host. The stopped containers are kept, with their logs and volumes.
func (l *Loop) stopCloned(ctx context.Context) {
	containers := l.state.Get(func(c *core.Core) []action.Container { return c.CloneCheck.ContainersToStop() })
	containers = slices.DeleteFunc(containers, l.belongsToOriginal)

	var stopping sync.WaitGroup
	for _, container := range containers {
		stopping.Go(func() { l.stopClonedContainer(ctx, container) })
	}
	stopping.Wait()
}

// stopClonedContainer stops one container of a clone or a banned node. A failure is only logged, because the next check tries again.
func (l *Loop) stopClonedContainer(ctx context.Context, container action.Container) {
	log := l.log.WithField("task", container.Labels.Task().String())
	grace := time.Duration(container.Labels.StopTimeout)
	ctx, cancel := context.WithTimeout(ctx, grace+state.EngineWait)
	defer cancel()

	err := l.state.Drivers[container.Driver].Stop(ctx, container.ID, grace)
	if err != nil && !errors.Is(err, runtime.ErrNotFound) {
		log.WithError(err).Warn("failed to stop a task that may also be running on another host, trying again")
		return
	}

	log.Warn("stopped a task because it may also be running on another host; its data is kept")
	state.Signal(l.relist)
}

// belongsToOriginal reports whether a container was started by an agent with a different data directory on this host. In that case only the
// directory was cloned, not the host, and the container belongs to the original agent. The directories are told apart by their lock files.
func (l *Loop) belongsToOriginal(container action.Container) bool {
	containerLock, err := os.Stat(container.Labels.LockFile)
	if errors.Is(err, fs.ErrNotExist) {
		return false
	}
	if err != nil {
		return true // when in doubt, leave the container running
	}

	ownLock, err := os.Stat(l.cfg.Dir.LockPath())
	if err != nil {
		return false
	}
	return !os.SameFile(ownLock, containerLock)
}
