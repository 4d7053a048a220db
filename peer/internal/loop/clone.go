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
	checkingEvery   = 250 * time.Millisecond // while this agent does not act, since it does not know yet whether it is the clone
	originalTimeout = 2 * time.Second        // for an answer at an address where the original may be
)

// watchTwins tells the core about other agents with this node's key, and does what it decides, until ctx ends.
func (l *Loop) watchTwins(ctx context.Context) error {
	_, marked := l.cfg.Dir.CloneOf()
	tick := timing.NewTicker(twinsEvery)
	defer tick.Stop()

	for {
		if _, markerExists := l.cfg.Dir.CloneOf(); marked && !markerExists { // an operator has deleted the clone marker
			marked = false
			l.state.Update(func(c *core.Core) { c.CloneCheck.Begin(nil, time.Now()) })
		}

		standing, original, acted := l.judgeTwins(ctx)
		if standing == members.Clone && !marked {
			marked = l.noteClone(original, acted)
		}
		l.stopCloned(ctx)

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

// judgeTwins checks once for other agents with this node's key. It returns the standing of this agent, the address of the original, and
// whether this agent was acting as the node before the check.
func (l *Loop) judgeTwins(ctx context.Context) (standing members.Standing, original string, acted bool) {
	membership := l.state.Membership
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
		acted = c.Phase.Ready() == nil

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
	return standing, original, acted
}

// noteClone marks the data directory as a clone, and reports whether it succeeded. An agent that was acting as the node restarts, to
// cancel all work in progress.
func (l *Loop) noteClone(original string, acted bool) bool {
	if err := l.cfg.Dir.SetCloneOf(original); err != nil {
		l.log.WithError(err).Warn("after a restart this agent may not know that it is a clone")
		return false
	}

	if acted && l.cfg.Restart != nil {
		l.cfg.Restart()
	}
	return true
}

// stopCloned stops the containers that must not run because this agent is a clone: their tasks may also run on the original. The
// containers are kept, with their logs and volumes.
func (l *Loop) stopCloned(ctx context.Context) {
	containers := state.Get(l.state, func(c *core.Core) []action.Container { return c.CloneCheck.MustStop() })

	var stopping sync.WaitGroup
	for _, h := range slices.DeleteFunc(containers, l.belongsToOriginal) {
		stopping.Go(func() {
			grace := time.Duration(h.Labels.StopTimeout)
			log := l.log.WithField("task", h.Labels.Task().String())
			stopCtx, cancel := context.WithTimeout(ctx, grace+state.EngineWait)
			defer cancel()

			if err := l.state.Drivers[h.Driver].Stop(stopCtx, h.ID, grace); err != nil && !errors.Is(err, runtime.ErrNotFound) {
				log.WithError(err).Warn("failed to stop a task on this clone, trying again")
				return
			}

			log.Warn("stopped a task on this clone because it may also be running on the original host")
			state.Signal(l.relist)
		})
	}
	stopping.Wait()
}

// belongsToOriginal reports whether a container was started by an agent with another data directory on this machine. Then only the
// directory was cloned, not the machine, and the container belongs to the original agent.
func (l *Loop) belongsToOriginal(h action.Container) bool {
	containerLock, err := os.Stat(h.Labels.LockFile)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist) // when in doubt, leave the container running
	}

	ownLock, err := os.Stat(l.cfg.Dir.LockPath())
	return err == nil && !os.SameFile(ownLock, containerLock)
}
