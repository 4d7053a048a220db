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
	twinsEvery    = time.Second
	checkingEvery = 250 * time.Millisecond // while this agent does not act, since it does not know yet whether it is the clone
	callWait      = 2 * time.Second        // for an answer at an address where the original may be
)

// watchTwins tells the core about other agents with this node's key, and does what it decides, until ctx ends.
func (l *Loop) watchTwins(ctx context.Context) error {
	_, noted := l.cfg.Dir.CloneOf()
	tick := timing.NewTicker(twinsEvery)
	defer tick.Stop()
	for {
		if _, still := l.cfg.Dir.CloneOf(); noted && !still { // a person has decided
			noted = false
			l.state.Update(func(c *core.Core) { c.CloneCheck.Begin(nil, time.Now()) })
		}
		is, original, acted := l.judgeTwins(ctx)
		if is == members.Clone && !noted {
			noted = l.noteClone(original, acted)
		}
		l.stopCloned(ctx)
		if is == members.Checking && !timing.Sleep(ctx, checkingEvery) || is != members.Checking && !await(ctx, tick) {
			return nil
		}
	}
}

// judgeTwins looks once for other agents with this node's key. It returns whether this agent then counts as the node or as a clone, the
// address of the original, and whether this agent has acted as the node until now.
func (l *Loop) judgeTwins(ctx context.Context) (is members.Standing, original string, acted bool) {
	membership := l.state.Membership
	var call []string
	l.state.Update(func(c *core.Core) { call = c.CloneCheck.OriginalAddresses() })
	if len(call) > 0 {
		calling, cancel := context.WithTimeout(ctx, callWait)
		if err := membership.Join(calling, call); err != nil {
			l.log.WithError(err).Debug("clone check: no agent responded at the possible addresses of the original")
		}
		cancel()
	}
	twins, clones := membership.Twins(), membership.Clones()
	l.state.Update(func(c *core.Core) {
		was, _ := c.CloneCheck.Standing()
		acted = c.Phase.Ready() == nil
		c.CloneCheck.SetClones(clones)
		c.CloneCheck.JudgeTwins(twins, call, time.Now())
		is, original = c.CloneCheck.Standing()
		membership.SetStanding(is)
		if is != was {
			l.state.Wake()
		}
		if is != was && is == members.Clone {
			why := c.World(time.Now()).NotReady.String()
			l.log.Error(why)
			l.state.AddCloneAlarm(why)
		}
	})
	return is, original, acted
}

// noteClone stores on disk that this agent is a clone, and reports whether that has worked. If the agent has acted as the node, it
// starts again, which ends all that is under way.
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
	all := state.Get(l.state, func(c *core.Core) []action.Container { return c.CloneCheck.MustStop() })
	var stopping sync.WaitGroup
	for _, h := range slices.DeleteFunc(all, l.ofOriginal) {
		stopping.Go(func() {
			grace := time.Duration(h.Labels.StopTimeout)
			log := l.log.WithField("task", h.Labels.Task().String())
			limited, cancel := context.WithTimeout(ctx, grace+state.EngineWait)
			defer cancel()
			if err := l.state.Drivers[h.Driver].Stop(limited, h.ID, grace); err != nil && !errors.Is(err, runtime.ErrNotFound) {
				log.WithError(err).Warn("failed to stop a task on this clone, trying again")
				return
			}
			log.Warn("stopped a task on this clone because it may also be running on the original host")
			state.Signal(l.relist)
		})
	}
	stopping.Wait()
}

// ofOriginal reports whether a container was started by an agent with another data directory on this machine. Then only the directory
// was cloned, not the machine, and the container belongs to the original agent.
func (l *Loop) ofOriginal(h action.Container) bool {
	theirs, err := os.Stat(h.Labels.LockFile)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	own, err := os.Stat(l.cfg.Dir.LockPath())
	return err == nil && !os.SameFile(own, theirs)
}
