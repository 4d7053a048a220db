package loop

import (
	"context"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// Timing of the loop.
const (
	lookEvery     = time.Second            // the loop looks at least this often
	lookLate      = 100 * time.Millisecond // after a change that gives this node nothing to do
	lookPause     = 10 * time.Millisecond  // between two looks, so that one sees many changes
	lookShare     = 10                     // the pause grows by this many times the look's duration
	lookPauseMax  = 200 * time.Millisecond // but by no more than this
	lookPauseMin  = time.Millisecond       // it never skips this much, so that the work of the last look can begin
	lookCredit    = 40 * time.Millisecond  // after a quiet time, the loop may skip this much of its pauses: a new job needs several looks
	pausePerStart = 4 * time.Millisecond   // for each task that waits to start, see crowdPause
	crowdPauseMax = 400 * time.Millisecond // for all of them together
	figuresEvery  = 10 * time.Second       // for gossip about small changes of free resources
)

// loop looks once a second, and soon after a change, until ctx ends.
func (p *Loop) loop(ctx context.Context) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	var next time.Time // when the next look may begin
	for p.awaitChange(ctx, tick.C) {
		began := time.Now()
		p.turn(ctx, began)
		p.turns.Add(1)
		if earliest := began.Add(-lookCredit); next.Before(earliest) {
			next = earliest
		}
		took := time.Since(began)
		next = next.Add(took + lookPause + min(lookShare*took, lookPauseMax) + p.crowdPause())
		pause(ctx, max(time.Until(next), lookPauseMin))
	}
	return nil
}

// crowdPause returns how much longer the node pauses between two looks, and between two lists of containers or services. It grows
// with the tasks that wait to start. Each start causes a look and both lists, which would take processor time from the next starts.
func (p *Loop) crowdPause() time.Duration {
	return min(time.Duration(p.waiting.Load())*pausePerStart, crowdPauseMax)
}

// awaitChange waits until the next look is due, and reports whether ctx goes on.
func (p *Loop) awaitChange(ctx context.Context, tick <-chan time.Time) bool {
	var late <-chan time.Time
	for nudged := p.Nudged; ; {
		select {
		case <-nudged:
			nudged, late = nil, time.After(lookLate)
			continue
		case <-ctx.Done():
		case <-tick:
		case <-late:
		case <-p.Woken:
		}
		select {
		case <-p.Nudged: // this look sees that change too
		default:
		}
		return ctx.Err() == nil
	}
}

// turn is one look: it asks the core what to do, and begins that.
func (p *Loop) turn(ctx context.Context, now time.Time) {
	unmounted := p.unmounted()
	p.Lock()
	p.Core.SetUnmounted(unmounted)
	p.runObserved()
	if p.Core.Wake(now) {
		p.Unlock()
		stored := p.StoreMembership() // the disk may be slow, and others need the lock
		p.Lock()
		now = time.Now()
		p.Core.Begin(now, stored)
	}
	p.publish(now)
	var begin []func(context.Context)
	if w, actions := p.Core.Tick(now); w != nil {
		p.See(w, p.serviceAlarms(now))
		begin = append(p.queued, p.begin(w, actions)...)
		p.queued = nil
		if p.Core.HasLeft() {
			state.Poke(p.Left)
		}
	}
	if f := p.beginSaveReplaced(); f != nil {
		begin = append(begin, f)
	}
	p.UnlockAndPut()
	for _, f := range begin {
		p.ops.Add(1)
		go func() {
			defer p.ops.Done()
			f(ctx)
			p.Wake()
		}()
	}
}

// begin turns actions into functions that run beside the loop, and notes what they work on. They follow from w.
// Lock held.
func (p *Loop) begin(w *world.World, actions []action.Action) []func(context.Context) {
	var out []func(context.Context)
	for _, a := range actions {
		var f func(context.Context)
		switch a := a.(type) {
		case action.Auction:
			f = p.beginAuction(w, a)
		case action.Rewrite:
			f = p.beginRewrite(a)
		case action.Relist:
			state.Poke(p.relist)
		default:
			if flow := p.Core.Flow(a); flow != nil {
				f = p.carryOut(flow)
			}
		}
		if f != nil {
			p.Log.WithField("action", a.String()).Debug("begin")
			out = append(out, f)
		}
	}
	return out
}

// publish gossips changed tags. Small changes of the free resources wait, so that a busy node does
// not gossip without end. Lock held.
func (p *Loop) publish(now time.Time) {
	tags := p.Core.Tags()
	if !p.Core.TagsAreUrgent(p.published, tags) && (now.Before(p.publishAt) || maps.Equal(p.published, tags)) {
		return
	}
	p.published, p.publishAt = tags, now.Add(figuresEvery)
	_ = p.Membership.SetTags(tags) // it logs a failure, and the old tags stay
}

// observe queues a function for the next look. The loop calls the queued functions in order, with
// the lock held. If each task took the lock itself, the loop would have to wait while hundreds of
// them start at once.
func (p *Loop) observe(take func()) {
	p.observing.Lock()
	p.observed = append(p.observed, take)
	p.observing.Unlock()
	p.Wake()
}

// runObserved calls the functions that observe has queued. Lock held; the caller calls
// UnlockAndPut.
func (p *Loop) runObserved() {
	p.observing.Lock()
	all := p.observed
	p.observed = nil
	p.observing.Unlock()
	for _, take := range all {
		take()
	}
}
