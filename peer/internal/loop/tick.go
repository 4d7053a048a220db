package loop

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Timing of the ticks.
const (
	tickEvery      = time.Second            // the loop ticks at least this often
	tickDelay      = 100 * time.Millisecond // delay of the tick after a change that needs no action from this node
	tickDelayShare = 1000                   // that delay is at least this many times the last tick's duration
	tickPause      = 10 * time.Millisecond  // pause between ticks, so that one tick handles many changes
	tickShare      = 10                     // the pause grows by this many times the tick's duration
	tickPauseMax   = 500 * time.Millisecond // upper limit of that growth
	tickPauseMin   = time.Millisecond       // minimum pause, which lets the work of the last tick start
	tickCredit     = 40 * time.Millisecond  // pause time that may be skipped after idling, since a new job needs several ticks
)

// runTicks calls tick once a second, and soon after each change, until ctx is done. It limits the rate with a pause between ticks, which
// grows with the duration of the last tick.
func (l *Loop) runTicks(ctx context.Context) error {
	ticker := timing.NewTicker(tickEvery)
	defer ticker.Stop()

	var next time.Time // when the next tick may begin
	var tickDuration time.Duration
	var pauseEnds time.Time
	for l.awaitChange(ctx, ticker.C(), max(tickDelay, tickDelayShare*tickDuration)) {
		// Pause before a tick rather than after it, so that an idle agent is not woken just to finish a pause.
		if !timing.Sleep(ctx, time.Until(pauseEnds)) {
			break
		}
		l.forgetChanges()

		began := time.Now()
		l.tick(ctx, began)
		l.ticks.Add(1)

		// Schedule the next tick. Idle time, up to tickCredit, is deducted from the pauses, which allows a short burst of ticks.
		if earliest := began.Add(-tickCredit); next.Before(earliest) {
			next = earliest
		}
		tickDuration = time.Since(began)
		next = next.Add(tickDuration + tickPause + min(tickShare*tickDuration, tickPauseMax) + l.state.CrowdPause())
		pauseEnds = time.Now().Add(max(time.Until(next), tickPauseMin))
	}
	return nil
}

// await waits for the ticker to fire. It returns false if ctx is done.
func await(ctx context.Context, t *timing.Ticker) bool {
	select {
	case <-ctx.Done():
	case <-t.C():
	}
	return ctx.Err() == nil
}

// awaitChange blocks until the next tick is due, and returns false if ctx is done. A tick is due when the ticker fires or the loop is
// woken. A nudge, which signals a change that needs no action from this node, makes a tick due only after the delay.
func (l *Loop) awaitChange(ctx context.Context, tick <-chan time.Time, delay time.Duration) bool {
	var delayElapsed <-chan time.Time
	for nudged := l.state.Nudged; ; {
		select {
		case <-nudged:
			// Start the delay, and ignore further nudges so that they cannot extend it.
			nudged, delayElapsed = nil, time.After(delay)
			continue
		case <-ctx.Done():
		case <-tick:
		case <-delayElapsed:
		case <-l.state.Woken:
		}
		return ctx.Err() == nil
	}
}

// forgetChanges drops the pending signals of changes, which the next tick sees anyway.
func (l *Loop) forgetChanges() {
	for _, signal := range []<-chan struct{}{l.state.Nudged, l.state.Woken} {
		select {
		case <-signal:
		default:
		}
	}
}

// tick runs one pass of the loop: it asks the core for actions, and starts each in its own goroutine. It normally locks the core once. When
// the node is about to become ready, tick releases the lock midway to store the cluster membership on disk.
func (l *Loop) tick(ctx context.Context, now time.Time) {
	var work []func(context.Context)
	var becomesReady bool
	l.update(func(c *core.Core) {
		l.runObserved()
		becomesReady = c.Wake(now)
		if !becomesReady {
			work = l.decide(c, now)
		}
	})

	if becomesReady {
		// The disk may be slow, so write without holding the core's lock.
		storeErr := l.storeMembership(ctx)
		if storeErr == nil {
			l.BeforeReady(ctx)
		}

		l.update(func(c *core.Core) {
			now = time.Now()
			c.Begin(now, storeErr)
			work = l.decide(c, now)
		})
	}

	for _, f := range work {
		l.ops.Go(func() {
			f(ctx)
			l.state.Wake()
		})
	}
}

// storeMembership records in the data directory that this node is a member of the cluster. It fails if the node may not join yet.
func (l *Loop) storeMembership(ctx context.Context) error {
	if err := l.volumes.MayJoin(ctx); err != nil {
		return err
	}
	return l.state.StoreMembership()
}

// begin registers the actions of one tick with the core as in progress, and returns the functions that carry them out. The core must be
// locked. The caller runs the functions in the background after releasing the lock.
func (l *Loop) begin(c *core.Core, w *world.World, actions []action.Action) []func(context.Context) {
	var work []func(context.Context)
	for _, a := range actions {
		var run func(context.Context)
		switch a := a.(type) {
		case action.Auction:
			run = l.beginAuction(c, w, a)
		case action.Rewrite:
			run = l.beginRewrite(c, a)
		case action.Relist:
			state.Signal(l.relist)
		default:
			if flow := c.Flow(a); flow != nil {
				run = l.startFlow(flow)
			}
		}

		if run != nil {
			l.log.WithField("action", a.String()).Debug("begin")
			work = append(work, run)
		}
	}
	return work
}

// observe queues a callback that reports something to the core. The next tick runs the queued callbacks in order, with the core locked. If
// each task locked the core itself, hundreds of tasks starting at once would block the loop.
func (l *Loop) observe(callback func()) {
	l.observedMu.Lock()
	l.observed = append(l.observed, callback)
	l.observedMu.Unlock()
	l.state.Wake()
}

// runObserved calls the functions that observe has queued. It has to be called inside [Loop.update].
func (l *Loop) runObserved() {
	l.observedMu.Lock()
	callbacks := l.observed
	l.observed = nil
	l.observedMu.Unlock()

	for _, callback := range callbacks {
		callback()
	}
}

// decide runs one tick of the core, which must be locked. It returns the work to run in the background: the flows queued since the last
// tick, the new actions, and any pending write of the job history.
func (l *Loop) decide(c *core.Core, now time.Time) (work []func(context.Context)) {
	l.state.Membership.RequireIsolation(c.Table.Isolated())
	if tags := c.Publisher.TagsToGossip(now); tags != nil {
		_ = l.state.Membership.SetTags(tags) // on failure, SetTags logs the error and keeps the old tags
	}

	if w, actions := c.Tick(now); w != nil {
		l.state.KeepViewCurrent(c, now)
		l.state.AddTickEvents(c, w, l.network)
		work = append(l.queued, l.begin(c, w, actions)...)
		l.queued = nil
		if c.Departure.HasLeft() {
			state.Signal(l.Left)
		}
	}

	if saveHistory := l.beginSaveHistories(c); saveHistory != nil {
		work = append(work, saveHistory)
	}
	return work
}

// update is like [state.State.Update], but first tells the core which disks are unmounted, since the core does no I/O. Use it for ticks,
// awards and every step of a flow, because these decisions depend on the mounts.
func (l *Loop) update(f func(*core.Core)) {
	unmounted := l.volumes.Unmounted()
	l.state.Update(func(c *core.Core) {
		c.Mounts.SetUnmounted(unmounted)
		f(c)
	})
}
