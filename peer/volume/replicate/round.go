package replicate

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
)

// await waits for a first copy if there is none, and then half as long again for the others.
func (l *load) await(ctx context.Context, tell func(string)) {
	began, ticks := time.Now(), time.NewTicker(500*time.Millisecond)
	defer ticks.Stop()
	var late <-chan time.Time
	for l.sources == nil {
		var coming, near *remote
		for _, r := range l.to {
			if !r.isNear() {
				coming = r
			} else if r.err == nil {
				near = r
			}
		}
		if coming == nil {
			return
		}
		if near != nil && late == nil {
			late = time.After(time.Since(began)/2 + time.Second)
		}
		select {
		case <-l.arrived:
		case <-late:
			return
		case <-ctx.Done():
			return
		case <-ticks.C:
			if tell != nil {
				tell(*coming.detail.Load())
			}
		}
	}
}

// joined lists the nodes whose copies the sources of the load bring up to date.
func (l *load) joined() (out []*remote) {
	for _, r := range l.to {
		if r.isNear() && r.err == nil && r.sources == nil {
			out = append(out, r)
		}
	}
	return out
}

// update brings all copies up to date that are near.
func (l *load) update(ctx context.Context, u Update) (at time.Time, pause time.Duration, err error) {
	at = l.moment()
	if why := l.late.why(time.Now(), u.MaxPause); why != nil && !u.Last {
		return l.at, 0, why
	}
	var watched watchers
	defer watched.close()
	if err = l.approach(ctx, u.Last, &watched); err != nil {
		return l.at, 0, err
	}
	if len(l.joined()) == 0 {
		l.sources = nil
		return time.Time{}, 0, nil
	}
	if !l.dirty && !u.Last {
		l.show(ctx, at, func(*remote) message { return message{} })
		return l.done(at), 0, nil
	}
	found, at, pause, err := l.hold(ctx, u, watched)
	if l.late.note(time.Now(), u.MaxPause, err) {
		for _, r := range l.joined() {
			r.err = err // its difference would grow with each try
		}
	}
	for i, steps := range found { // also after an error: the sources count on that
		for _, s := range steps {
			_ = l.send(i)(s)
		}
	}
	if err != nil {
		return l.at, pause, err
	}
	fresh := slices.ContainsFunc(l.joined(), func(r *remote) bool { return !r.named })
	if l.show(ctx, at, l.namer()); fresh {
		releaseMemory(l.count())
	}
	return l.done(at), pause, nil
}

// approach does what can be done while programs write. It leaves in watched what knows of their changes since.
func (l *load) approach(ctx context.Context, last bool, watched *watchers) error {
	if last { // the last round does all, and nobody waits for less than the whole
		return l.join(ctx)
	}
	for range 2 { // what has flooded the watchers may be over
		watched.close()
		*watched = l.watch()
		if err := l.round(ctx); err != nil {
			return err
		}
		if err := l.join(ctx); err != nil || !l.dirty || watched.collect() {
			return err
		}
	}
	return nil
}

// round looks for changes while programs write, and sends them.
func (l *load) round(ctx context.Context) error {
	for i, s := range l.sources {
		s.Thorough, s.Progress = true, func(dirsync.Round) error { return ctx.Err() }
		r, err := s.Round(false, l.send(i))
		l.dirty = l.dirty || !r.Same // also after an error: a part may have been sent
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// send returns what sends steps of a volume to all nodes whose copies are up to date. It never fails.
func (l *load) send(volume int) func(dirsync.Step) error {
	to := l.joined()
	return func(s dirsync.Step) error {
		s = l.packer.Pack(s)
		l.sent += int64(len(s.Data))
		for _, r := range to {
			if r.err == nil {
				r.err = r.line.Send(message{Volume: volume, Step: r.ids[volume].Step(s)})
			}
		}
		return nil
	}
}

// join has the sources of the load look after the nodes that have come near.
func (l *load) join(ctx context.Context) error {
	for _, r := range l.to {
		if !r.isNear() || r.err != nil || r.sources == nil {
			continue
		}
		if r.err = r.round(); r.err != nil { // what has changed since it came near
			continue
		}
		if r.shows.After(l.last) {
			l.last = r.shows
		}
		if l.dirty = true; len(l.joined()) == 0 {
			l.sources, r.sources, l.unbroken = r.sources, nil, false
			continue
		}
		for i, s := range l.sources {
			r.err = errors.Join(r.err, s.Join(r.sources[i], l.send(i), func(step dirsync.Step) error {
				if r.err == nil {
					r.err = r.send(i)(step)
				}
				return nil // the others have joined all the same
			}))
		}
		r.sources = nil
	}
	return ctx.Err()
}

// show tells all nodes that their copies are complete, and waits until they are. Names returns the rest of the message for a node,
// and is called for all at once.
func (l *load) show(ctx context.Context, at time.Time, names func(*remote) message) {
	l.note(at)
	var asking sync.WaitGroup
	for _, r := range l.joined() {
		asking.Go(func() {
			m := names(r)
			if m.At = at.UnixNano(); r.err == nil {
				_, r.err = r.ask(ctx, m)
			}
		})
	}
	asking.Wait()
}

// done notes the moment that the copies show, if there is one that does.
func (l *load) done(at time.Time) time.Time {
	if len(l.joined()) == 0 {
		return l.at
	}
	l.at, l.dirty = at, false
	return l.at
}
