package balancer

import (
	"context"
	"io"
	"time"
)

// A dial is slow after twice the time of the last one to its task, within these bounds. So a task that is far away is not always slow.
const minSlowDial, maxSlowDial = 200 * time.Millisecond, 800 * time.Millisecond

// A Link is a new connection to a task. Its owner closes Conn, and ends Use.
type Link[T Candidate, C io.Closer] struct {
	Task T
	Conn C
	Use  *Use
}

// Dial connects to one task of a choice. It dials them in order: the next when a dial has failed, or beside one that is slow. The first
// connection wins. The others are closed unused, so only one task gets the client's bytes. Without a connection, Dial returns nil and the
// errors of the dials that it has begun.
//
// The function dial needs a timeout of its own. A dial that has lost goes on, since its end tells whether the task or its node is dead.
func Dial[T Candidate, C io.Closer](ctx context.Context, c Choice[T], dial func(context.Context, T) (C, error)) (*Link[T, C], []error) {
	dials, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	r := race[T, C]{dial: dial, outcomes: make(chan outcome[T, C]), over: make(chan struct{})}
	defer close(r.over)

	var errs []error
	for rest, running := c.options, 0; ; {
		var latest *Use
		var slow <-chan time.Time
		// The kernel accepts for a task that hangs, so that task would win against any slow one.
		if len(rest) > 0 && ctx.Err() == nil && (running == 0 || !c.hangs(rest[0])) {
			b := rest[0].task.backend()
			latest = b.Begin()
			b.beginDial()
			slow = time.After(min(max(2*b.snapshot().dialTime, minSlowDial), maxSlowDial))
			go r.run(dials, rest[0].task, latest)
			rest = rest[1:]
			running++
		}
		if running == 0 {
			return nil, errs
		}
		select {
		case <-slow:
			latest.Fail()
		case o := <-r.outcomes:
			if o.err == nil {
				return o.link, nil
			}
			errs = append(errs, o.err)
			running--
		}
	}
}

// A race is what the dials for one client share.
type race[T Candidate, C io.Closer] struct {
	dial     func(context.Context, T) (C, error)
	outcomes chan outcome[T, C]
	over     chan struct{} // closed when nobody reads outcomes any more
}

type outcome[T Candidate, C io.Closer] struct {
	link *Link[T, C]
	err  error
}

// run dials one task, and hands the outcome to Dial if that still waits.
func (r race[T, C]) run(ctx context.Context, task T, use *Use) {
	began := time.Now()
	conn, err := r.dial(ctx, task)
	task.backend().endDial(began, err)
	switch {
	case err == nil:
	case ctx.Err() == nil:
		use.Fail()
		use.End()
	default: // the client has left
		use.End()
	}
	select {
	case r.outcomes <- outcome[T, C]{&Link[T, C]{task, conn, use}, err}:
	case <-r.over:
		use.End()
		if err == nil {
			_ = conn.Close() // nothing was sent
		}
	}
}

func (b *Backend) beginDial() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dialing++
}

func (b *Backend) endDial(began time.Time, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dialing--
	if err == nil {
		b.dialTime = time.Since(began)
	}
}
