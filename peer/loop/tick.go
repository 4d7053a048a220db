package loop

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/state"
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

// runTicks calls tick until ctx is done. Two waits precede each tick.
//
// The first wait is for a reason to tick: the one-second ticker, or a change. A change that needs no action from this node ends the wait
// only after nudgeDelay. The second wait, until pauseEnds, is a rate limit that applies whatever the reason.
func (l *Loop) runTicks(ctx context.Context) error {
	ticker := timing.NewTicker(tickEvery)
	defer ticker.Stop()

	var pacer tickPacer
	for l.awaitChange(ctx, ticker.C(), pacer.nudgeDelay()) {
		// Pause before a tick rather than after it, so that an idle agent is not woken just to finish a pause.
		if !timing.Sleep(ctx, time.Until(pacer.pauseEnds)) {
			break
		}
		l.forgetChanges()

		began := time.Now()
		l.tick(ctx, began)
		l.ticks.Add(1)
		// CrowdPause lengthens the pause while tasks are waiting to start, so that ticks do not take CPU time from them.
		pacer.scheduleNext(began, time.Since(began), l.state.CrowdPause())
	}
	return nil
}

// tickPacer limits the rate of ticks. Its zero value allows the first tick immediately.
type tickPacer struct {
	lastDuration time.Duration // how long the last tick took
	next         time.Time     // when the rate limit allows the next tick; in the past after idling
	pauseEnds    time.Time     // like next, but at least tickPauseMin after the last tick
}

// nudgeDelay returns how long to delay the tick after a change that needs no action from this node.
func (p *tickPacer) nudgeDelay() time.Duration { return max(tickDelay, tickDelayShare*p.lastDuration) }

// scheduleNext sets the pause after a tick. The pause grows with the tick's duration.
func (p *tickPacer) scheduleNext(began time.Time, duration, extraPause time.Duration) {
	p.lastDuration = duration

	// A schedule that has fallen behind while idling allows a burst of ticks. Limit that backlog to tickCredit.
	earliest := began.Add(-tickCredit)
	if p.next.Before(earliest) {
		p.next = earliest
	}

	loadPause := min(tickShare*duration, tickPauseMax)
	p.next = p.next.Add(duration + tickPause + loadPause + extraPause)

	remaining := max(time.Until(p.next), tickPauseMin)
	p.pauseEnds = time.Now().Add(remaining)
}

// await waits for the ticker to fire. It returns false if ctx is done.
func await(ctx context.Context, t *timing.Ticker) bool {
	select {
	case <-ctx.Done():
	case <-t.C():
	}
	return ctx.Err() == nil
}

// awaitChange blocks until the ticker fires, the loop is woken, or the delay after a nudge has passed. A nudge signals a
// change that needs no action from this node. It returns false if ctx is done.
func (l *Loop) awaitChange(ctx context.Context, tick <-chan time.Time, nudgeDelay time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-tick:
	case <-l.state.Woken:
	case <-l.state.Nudged:
		// Keep waiting for up to nudgeDelay. Further nudges do not extend the delay.
		select {
		case <-ctx.Done():
		case <-tick:
		case <-l.state.Woken:
		case <-time.After(nudgeDelay):
		}
	}
	return ctx.Err() == nil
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

// tick runs one pass of the loop: it asks the core for actions, and starts each in its own goroutine.
func (l *Loop) tick(ctx context.Context, now time.Time) {
	var work []func(context.Context)
	var becomesReady bool
	l.update(func(c *core.Core) {
		l.runObserved()
		becomesReady = c.BeforeTick(now)
		if !becomesReady {
			work = l.decide(c, now)
		}
	})

	// Becoming ready writes to the disk, which may be slow, so it happens outside the core's lock.
	if becomesReady {
		work = l.becomeReadyAndDecide(ctx)
	}

	for _, run := range work {
		l.ops.Go(func() {
			run(ctx)
			l.state.Wake()
		})
	}
}

// becomeReadyAndDecide stores the cluster membership on disk and reports the result to the core. It then runs a tick of the
// core, and returns the work to run in the background.
func (l *Loop) becomeReadyAndDecide(ctx context.Context) []func(context.Context) {
	storeErr := l.storeMembership(ctx)
	if storeErr == nil {
		l.BeforeReady(ctx)
	}

	var work []func(context.Context)
	l.update(func(c *core.Core) {
		now := time.Now()
		c.BecomeReady(now, storeErr)
		work = l.decide(c, now)
	})
	return work
}

// storeMembership records in the data directory that this node is a member of the cluster. It fails if the node may not join yet.
func (l *Loop) storeMembership(ctx context.Context) error {
	if err := l.volumes.MayJoin(ctx); err != nil {
		return err
	}
	return l.state.StoreMembership()
}

// beginActions registers the actions of one tick with the core as in progress, and returns the functions that carry them out.
// The core must be locked. The caller runs the functions in the background after releasing the lock.
func (l *Loop) beginActions(c *core.Core, w *world.World, actions []action.Action) []func(context.Context) {
	var work []func(context.Context)
	for _, act := range actions {
		run := l.beginAction(c, w, act)
		if run == nil {
			continue
		}

		l.log.WithField("action", act.String()).Debug("begin")
		work = append(work, run)
	}
	return work
}

// beginAction starts one action, and returns the function that completes it, or nil if there is nothing to run.
func (l *Loop) beginAction(c *core.Core, w *world.World, act action.Action) func(context.Context) {
	switch act := act.(type) {
	case action.Auction:
		return l.beginAuction(c, w, act)
	case action.Rewrite:
		return l.beginRewrite(c, act)
	case action.Relist:
		state.Signal(l.relist)
		return nil
	}

	flow := c.Flow(act)
	if flow == nil {
		return nil
	}
	return l.startFlow(flow)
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
func (l *Loop) decide(c *core.Core, now time.Time) []func(context.Context) {
	l.updateGossip(c, now)

	var work []func(context.Context)
	w, actions := c.Tick(now)
	if w != nil { // nil until the node is ready
		l.state.KeepViewCurrent(c, now)
		l.state.AddTickEvents(c, w, l.network)

		newWork := l.beginActions(c, w, actions)
		work = append(l.queued, newWork...)
		l.queued = nil
	}
	if c.Departure.ReadyToDepart() {
		state.Signal(l.Left)
	}

	if saveHistory := l.beginSaveHistories(c); saveHistory != nil {
		work = append(work, saveHistory)
	}
	return work
}

// updateGossip passes the cluster's isolation setting and this node's tags to the membership protocol.
func (l *Loop) updateGossip(c *core.Core, now time.Time) {
	if tags := c.Publisher.TagsToGossip(now); tags != nil {
		_ = l.state.Membership.SetTags(tags) // on failure, SetTags logs the error and keeps the old tags
	}
}

// update is like [state.State.Update], but first tells the core which disks are unmounted, since the core does no I/O. Use it for ticks,
// awards and every step of a flow, because these decisions depend on the mounts.
func (l *Loop) update(f func(*core.Core)) {
	unmounted := l.volumes.Unmounted()
	nested := l.volumes.MountsBelow(unmounted)
	l.state.Update(func(c *core.Core) {
		c.Mounts.SetUnmounted(unmounted)
		c.Mounts.SetNested(nested)
		f(c)
	})
}
