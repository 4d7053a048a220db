package replicate

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
)

// awaitFirstReplica waits for a first copy if there is none, and then half as long again for the others.
func (l *volumeGroup) awaitFirstReplica(ctx context.Context, tell func(string)) {
	began, ticks := time.Now(), time.NewTicker(500*time.Millisecond)
	defer ticks.Stop()
	var late <-chan time.Time
	for l.sources == nil {
		var coming, near *remote
		for _, r := range l.remotes {
			if !r.isCaughtUp() {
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
		case <-l.caughtUp:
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

// inSync lists the nodes whose copies the sources of the load bring up to date.
func (l *volumeGroup) inSync() (out []*remote) {
	for _, r := range l.remotes {
		if r.isCaughtUp() && r.err == nil && r.sources == nil {
			out = append(out, r)
		}
	}
	return out
}

// update brings all copies up to date that are near.
func (l *volumeGroup) update(ctx context.Context, u Update) (at time.Time, pause time.Duration, err error) {
	at = l.nextSnapshotTime()
	if why := l.backoff.blocked(time.Now(), u.MaxPause); why != nil && !u.Last {
		return l.snapshotTime, 0, why
	}
	var watched watchers
	defer watched.close()
	if err = l.precopy(ctx, u.Last, &watched); err != nil {
		return l.snapshotTime, 0, err
	}
	if len(l.inSync()) == 0 {
		l.sources = nil
		return time.Time{}, 0, nil
	}
	if !l.dirty && !u.Last {
		l.commit(ctx, at, func(*remote) message { return message{} })
		return l.finishUpdate(at), 0, nil
	}
	found, at, pause, err := l.finalPass(ctx, u, watched)
	if l.backoff.record(time.Now(), u.MaxPause, err) {
		for _, r := range l.inSync() {
			r.err = err // its difference would grow with each try
		}
	}
	for i, steps := range found { // also after an error: the sources count on that
		for _, s := range steps {
			_ = l.send(i)(s)
		}
	}
	if err != nil {
		return l.snapshotTime, pause, err
	}
	fresh := slices.ContainsFunc(l.inSync(), func(r *remote) bool { return !r.hasNames })
	if l.commit(ctx, at, l.namesMessage()); fresh {
		releaseMemory(l.countNames())
	}
	return l.finishUpdate(at), pause, nil
}

// precopy does what can be done while programs write. It leaves in watched what knows of their changes since.
func (l *volumeGroup) precopy(ctx context.Context, last bool, watched *watchers) error {
	if last { // the last round does all, and nobody waits for less than the whole
		return l.mergeCaughtUp(ctx)
	}
	for range 2 { // what has flooded the watchers may be over
		watched.close()
		*watched = l.watch()
		if err := l.round(ctx); err != nil {
			return err
		}
		if err := l.mergeCaughtUp(ctx); err != nil || !l.dirty || watched.collect() {
			return err
		}
	}
	return nil
}

// round looks for changes while programs write, and sends them.
func (l *volumeGroup) round(ctx context.Context) error {
	for i, s := range l.sources {
		s.Thorough, s.Progress = true, func(dirsync.Round) error { return ctx.Err() }
		r, err := s.Round(false, l.send(i))
		l.dirty = l.dirty || !r.Unchanged // also after an error: a part may have been sent
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// send returns what sends steps of a volume to all nodes whose copies are up to date. It never fails.
func (l *volumeGroup) send(volume int) func(dirsync.Step) error {
	to := l.inSync()
	return func(s dirsync.Step) error {
		s = l.compressor.Compress(s)
		l.sent += int64(len(s.Data))
		for _, r := range to {
			if r.err == nil {
				r.err = r.client.Send(message{Volume: volume, Step: r.ids[volume].Step(s)})
			}
		}
		return nil
	}
}

// mergeCaughtUp has the sources of the load look after the nodes that have come near.
func (l *volumeGroup) mergeCaughtUp(ctx context.Context) error {
	for _, r := range l.remotes {
		if !r.isCaughtUp() || r.err != nil || r.sources == nil {
			continue
		}
		if r.err = r.round(); r.err != nil { // what has changed since it came near
			continue
		}
		if r.snapshotTime.After(l.latest) {
			l.latest = r.snapshotTime
		}
		if l.dirty = true; len(l.inSync()) == 0 {
			l.sources, r.sources, l.continuous = r.sources, nil, false
			continue
		}
		for i, s := range l.sources {
			r.err = errors.Join(r.err, s.Merge(r.sources[i], l.send(i), func(step dirsync.Step) error {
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

// commit tells all nodes that their copies are complete, and waits until they are. Names returns the rest of the message for a node,
// and is called for all at once.
func (l *volumeGroup) commit(ctx context.Context, at time.Time, names func(*remote) message) {
	l.recordInTimelines(at)
	var asking sync.WaitGroup
	for _, r := range l.inSync() {
		asking.Go(func() {
			m := names(r)
			if m.At = at.UnixNano(); r.err == nil {
				_, r.err = r.call(ctx, m)
			}
		})
	}
	asking.Wait()
}

// finishUpdate notes the moment that the copies show, if there is one that does.
func (l *volumeGroup) finishUpdate(at time.Time) time.Time {
	if len(l.inSync()) == 0 {
		return l.snapshotTime
	}
	l.snapshotTime, l.dirty = at, false
	return l.snapshotTime
}
