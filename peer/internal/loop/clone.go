package loop

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/internal/events"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// Timing of the looks for other agents with this node's key.
const (
	twinsEvery    = time.Second
	checkingEvery = 250 * time.Millisecond // while this agent stands back until it knows
	callWait      = 2 * time.Second        // for an answer at an address where the original may be
)

// watchTwins tells the core about other agents with this node's key, and carries out what it decides, until ctx ends.
func (p *Loop) watchTwins(ctx context.Context) error {
	_, noted := p.Config.Dir.CloneOf()
	for {
		if _, still := p.Config.Dir.CloneOf(); noted && !still { // a person has decided
			noted = false
			p.Lock()
			p.Core.Check(nil, time.Now())
			p.Unlock()
		}
		is, original, acted := p.judgeTwins(ctx)
		if is == members.Clone && !noted {
			noted = p.noteClone(original, acted)
		}
		p.stopCloned(ctx)
		wait := twinsEvery
		if is == members.Checking {
			wait = checkingEvery
		}
		if !pause(ctx, wait) {
			return nil
		}
	}
}

// judgeTwins looks for other agents once. It returns how this one stands then, and whether it has acted until now.
func (p *Loop) judgeTwins(ctx context.Context) (is members.Standing, original string, acted bool) {
	p.Lock()
	call := p.Core.ToCall()
	p.Unlock()
	if len(call) > 0 {
		calling, cancel := context.WithTimeout(ctx, callWait)
		if err := p.Membership.Join(calling, call); err != nil {
			p.Log.WithError(err).Debug("no agent answers where the original of this one could be")
		}
		cancel()
	}
	twins, clones := p.Membership.Twins(), p.Membership.Clones()
	p.Lock()
	defer p.Unlock()
	was, _ := p.Core.Standing()
	acted = p.Core.Ready() == nil
	p.Core.SetClones(clones)
	p.Core.JudgeTwins(twins, call, time.Now())
	is, original = p.Core.Standing()
	p.Membership.SetStanding(is)
	if is != was {
		p.Wake()
	}
	if is != was && is == members.Clone {
		why := p.Core.World(time.Now()).NotReady.String()
		p.Log.Error(why)
		p.EventLog.Add(time.Now(), events.Alarm{Kind: api.EventAlarmClone, Node: p.ID, Name: p.Config.Name, Since: time.Now(), What: why}.Event())
	}
	return is, original, acted
}

// noteClone stores that this agent is a clone, and reports whether that has worked. If it has acted, it starts again, which ends
// all that is under way.
func (p *Loop) noteClone(original string, acted bool) bool {
	if err := p.Config.Dir.SetCloneOf(original); err != nil {
		p.Log.WithError(err).Warn("after a restart this agent may not know that it is a clone")
		return false
	}
	if acted && p.Config.Restart != nil {
		p.Config.Restart()
	}
	return true
}

// stopCloned stops the containers that must not run on a clone. They stay, with their logs and volumes.
func (p *Loop) stopCloned(ctx context.Context) {
	p.Lock()
	all := p.Core.MustStop()
	p.Unlock()
	var stopping sync.WaitGroup
	for _, h := range slices.DeleteFunc(all, p.ofOriginal) {
		stopping.Go(func() {
			grace, log := time.Duration(h.Labels.StopTimeout), p.Log.WithField("task", h.Labels.Task().String())
			limited, cancel := context.WithTimeout(ctx, grace+state.EngineWait)
			defer cancel()
			if err := p.Drivers[h.Driver].Stop(limited, h.ID, grace); err != nil && !errors.Is(err, runtime.ErrNotFound) {
				log.WithError(err).Warn("a task cannot be stopped on this clone, trying again")
				return
			}
			log.Warn("stopped a task, since it may also run on the original of this machine")
			state.Poke(p.relist)
		})
	}
	stopping.Wait()
}

// ofOriginal reports whether a container was started from another data directory that this machine has. Then only the directory
// was copied, and the container is the original's own.
func (p *Loop) ofOriginal(h action.Container) bool {
	theirs, err := os.Stat(h.Labels.LockFile)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	own, err := os.Stat(p.Config.Dir.LockPath())
	return err == nil && !os.SameFile(own, theirs)
}
