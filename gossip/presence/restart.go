package presence

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// An agent that has announced a restart leaves no connection whose pulse could be watched. The
// other nodes knock at its port instead: a refusal means that the machine and its tasks still run.

// maxRestartWatch limits the downtime that another node can announce.
const maxRestartWatch = 10 * time.Minute

// A restartWatch follows the machine of one restarting agent.
type restartWatch struct {
	stop        context.CancelFunc
	silentSince atomic.Pointer[time.Time] // nil while the machine answers
}

// WatchRestart watches the machine of a near member, whose given boot is about to exit. If the
// machine stops answering, [Membership.RouteTo] reports the member as silent until its next boot is
// alive or the downtime has passed. The member must still be connected. WatchRestart does not block.
func (m *Membership) WatchRestart(id, boot string, downtime time.Duration) {
	mem, _ := m.newestBoot(id)
	if conn, _ := m.near(mem); conn == nil {
		return
	}

	ctx, stop := context.WithTimeout(m.closeCtx, min(downtime, maxRestartWatch))
	watch := &restartWatch{stop: stop}
	if earlier, ok := m.restarts.Swap(id, watch); ok {
		earlier.(*restartWatch).stop()
	}

	// Gossip may not know the announcing boot yet, so neither boot counts as the next one.
	isBack := func() bool {
		newest, _ := m.newestBoot(id)
		return newest.Status == members.Alive && newest.Boot != boot && newest.Boot != mem.Boot
	}

	go func() {
		defer stop()
		for timing.Sleep(ctx, recheckEvery) && !isBack() {
			// A machine that answers again has rebooted, and runs no tasks until its agent is back.
			if watch.silentSince.Load() != nil || m.knock(ctx, mem, members.SilenceKnocks, knockEvery) {
				continue
			}
			watch.silentSince.Store(new(time.Now()))
			m.log.WithField("node", m.NameOf(id)).Info("the host of a restarting node is not responding")
			m.cfg.OnChange()
		}

		m.restarts.CompareAndDelete(id, watch)
		if watch.silentSince.Load() != nil {
			m.cfg.OnChange()
		}
	}()
}

// silentSince returns when the machine of a live or restarting member fell silent, or the zero time.
func (m *Membership) silentSince(id string) time.Time {
	if watch, ok := m.restarts.Load(id); ok {
		if since := watch.(*restartWatch).silentSince.Load(); since != nil {
			return *since
		}
	}
	return m.silences.Since(id)
}
