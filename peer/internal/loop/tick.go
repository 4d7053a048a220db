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
	tickDelay      = 100 * time.Millisecond // from a change that gives this node nothing to do until the next tick
	tickDelayShare = 1000                   // that delay is at least this many times the last tick's duration
	tickPause      = 10 * time.Millisecond  // between two ticks, so that one sees many changes
	tickShare      = 10                     // the pause grows by this many times the tick's duration
	tickPauseMax   = 500 * time.Millisecond // but by no more than this
	tickPauseMin   = time.Millisecond       // is never skipped, so that the work of the last tick can begin
	tickCredit     = 40 * time.Millisecond  // of the pauses may be skipped after a quiet time: a new job needs several ticks
)

// runTicks ticks once a second, and soon after a change, until ctx ends.
func (l *Loop) runTicks(ctx context.Context) error {
	tick := timing.NewTicker(tickEvery)
	defer tick.Stop()

	var next time.Time // when the next tick may begin
	var took time.Duration
	var pauseEnds time.Time
	for l.awaitChange(ctx, tick.C(), max(tickDelay, tickDelayShare*took)) {
		// The pause comes before a tick and not after the last one, so that it wakes no idle agent.
		if !timing.Sleep(ctx, time.Until(pauseEnds)) {
			break
		}
		l.forgetChanges()

		began := time.Now()
		l.tick(ctx, began)
		l.ticks.Add(1)

		if earliest := began.Add(-tickCredit); next.Before(earliest) {
			next = earliest
		}
		took = time.Since(began)
		next = next.Add(took + tickPause + min(tickShare*took, tickPauseMax) + l.state.CrowdPause())
		pauseEnds = time.Now().Add(max(time.Until(next), tickPauseMin))
	}
	return nil
}

// await waits for the next tick of t. It returns false if ctx is done.
func await(ctx context.Context, t *timing.Ticker) bool {
	select {
	case <-ctx.Done():
	case <-t.C():
	}
	return ctx.Err() == nil
}

// awaitChange waits until the next tick is due, and returns false if ctx is done. A change that requires no action from this node makes
// the tick due only after delay.
func (l *Loop) awaitChange(ctx context.Context, tick <-chan time.Time, delay time.Duration) bool {
	var late <-chan time.Time
	for nudged := l.state.Nudged; ; {
		select {
		case <-nudged:
			nudged, late = nil, time.After(delay)
			continue
		case <-ctx.Done():
		case <-tick:
		case <-late:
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

// tick asks the core what to do, and begins that in other goroutines. It is one update of the core, except when the node is about
// to become ready: then the membership is stored on disk between two updates.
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
		storeErr := l.storeMembership(ctx) // the disk may be slow, and others need the core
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

// storeMembership makes the data directory belong to the cluster, if this node may join it.
func (l *Loop) storeMembership(ctx context.Context) error {
	if err := l.volumes.MayJoin(ctx); err != nil {
		return err
	}
	return l.state.StoreMembership()
}

// begin turns the actions that follow from w into functions that run beside the loop, and tells the core what they work on.
func (l *Loop) begin(c *core.Core, w *world.World, actions []action.Action) []func(context.Context) {
	var out []func(context.Context)
	for _, a := range actions {
		var f func(context.Context)
		switch a := a.(type) {
		case action.Auction:
			f = l.beginAuction(c, w, a)
		case action.Rewrite:
			f = l.beginRewrite(c, a)
		case action.Relist:
			state.Signal(l.relist)
		default:
			if flow := c.Flow(a); flow != nil {
				f = l.startFlow(flow)
			}
		}

		if f != nil {
			l.log.WithField("action", a.String()).Debug("begin")
			out = append(out, f)
		}
	}
	return out
}

// observe queues a function that tells the core something. The next tick calls the queued functions in order, with the core locked. If
// each task locked the core itself, the loop would have to wait while hundreds of them start at once.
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

// decide has the core decide one tick, and returns the work that follows from it.
func (l *Loop) decide(c *core.Core, now time.Time) (work []func(context.Context)) {
	l.state.Membership.RequireIsolation(c.Table.Isolated())
	if tags := c.Publisher.TagsToGossip(now); tags != nil {
		_ = l.state.Membership.SetTags(tags) // it logs a failure, and the old tags stay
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

	if f := l.beginSaveReplaced(c); f != nil {
		work = append(work, f)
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
