package requests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A caller whose every stream is refused asks again after busyPause, for up to busyPatience.
const (
	busyPause    = 100 * time.Millisecond
	busyPatience = 5 * time.Second
)

// An attemptKey identifies an attempt even after its slot's record has ceased to name its container.
type attemptKey struct {
	id          api.TaskID
	incarnation int64
}

func (t logTask) attempt() attemptKey { return attemptKey{t.id, t.incarnation} }

// begin starts to read the runs that exist when the caller asks.
func (r *logReader) begin(tasks []logTask) error {
	var waiting, runs []logTask
	for _, t := range tasks {
		if t.run == "" {
			waiting = append(waiting, t)
		} else {
			runs = append(runs, t)
		}
	}

	// In this order, the lines are sorted by time unless more than maxSources runs overlap.
	slices.SortStableFunc(runs, func(a, b logTask) int { return a.started.Compare(b.started) })
	for _, t := range runs {
		o := r.options
		if t.tail != nil {
			o.Tail = *t.tail
		}
		if err := r.start(t, o); err != nil {
			return err
		}
	}
	if err := r.checkFollowable(); err != nil {
		return err
	}

	if len(waiting) == 0 || r.options.Follow && r.more {
		return nil
	}
	t := waiting[0]
	why := fmt.Sprintf("the task is %s", waiting[0].state)
	if more := len(waiting) - 1; more > 0 {
		why += fmt.Sprintf(", and %d more have not run yet", more)
	}
	r.anyRead = r.anyRead || len(tasks) > 1 || t.soon // then the caller is told so, and it is no error
	return r.fault(t, api.Errorf(api.TaskNotFound, "%s", why).WithHint("for details, run: orch explain %s", t.id))
}

// startNext reads the run that has followed that of s, whose container has gone since the caller asked. If there is none yet, and the
// caller does not wait for it, the cause is a fault.
func (r *logReader) startNext(ctx context.Context, s *logSource, cause *api.Error) error {
	tasks, err := r.resolve(ctx, false)
	if err != nil {
		return err
	}

	isCurrent := false
	for _, t := range tasks {
		if t.slot() == s.task.slot() && t.run != "" && r.begun[t.run] == nil {
			return r.start(t, r.options)
		}
		isCurrent = isCurrent || t.run == s.task.run
	}
	if isCurrent && !r.options.Follow {
		return r.fault(s.task, cause)
	}
	return r.reached()
}

// startNew starts to read the runs that have begun since the last call, from their first line. It
// also continues the runs whose nodes are back. A run whose log has lines of an earlier one waits until
// those are read.
func (r *logReader) startNew(ctx context.Context) error {
	now := r.catalog.revision()
	r.skipped++
	if now == r.seen && r.skipped < newRunsMost {
		return nil // a thousand readers should not take the node's lock for nothing
	}
	r.seen, r.skipped = now, 0
	tasks, err := r.resolve(ctx, false)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		old := r.begun[t.run]
		if old != nil { // a rollback gives a container that still runs a new attempt
			r.attempts[t.attempt()] = old
		}
		unread := old == nil || old.away && t.alive
		if t.run == "" || !unread {
			continue
		}

		before := r.sourceBefore(t)
		if old == nil && (slices.Contains(r.merge.open, before) || slices.Contains(r.queue, before)) {
			r.seen = "" // look again soon
			continue
		}
		if err := r.start(t, r.optionsAfter(before, t)); err != nil {
			return err
		}
	}
	return r.checkFollowable()
}

// checkFollowable tells the caller once if it follows so many sources without an end that some never get their turn.
func (r *logReader) checkFollowable() error {
	endless := 0
	for _, s := range slices.Concat(r.merge.open, r.queue) {
		if !s.task.hasEnded {
			endless++
		}
	}
	if !r.options.Follow || endless <= maxSources || r.isOverfull {
		return nil
	}

	r.isOverfull = true
	r.anyRead = true
	return r.fault(logTask{name: r.node}, r.catalog.tooMany(endless))
}

// sourceBefore returns the source that has last read the log of t, or nil.
func (r *logReader) sourceBefore(t logTask) *logSource {
	if s := cmp.Or(r.begun[t.run], r.latest[t.log]); s != nil {
		return s
	}

	// While the next attempt starts, the last one is known only by its epoch.
	if s := r.attempts[t.attempt()]; s != nil && t.id.Job != "" && (t.log == "" || s.task.log == "") {
		return s
	}
	return nil
}

// optionsAfter returns the options for reading those lines of t that the source before, which may be nil, has neither read nor skipped.
func (r *logReader) optionsAfter(before *logSource, t logTask) api.LogOptions {
	o := r.laterOptions()
	var since time.Time
	switch {
	case before == nil:
	case !before.last.IsZero():
		since = before.last.Add(1)
	case before.answered && t.started.After(before.task.started) && before.task.log != "": // the container has restarted
		since = t.started.Add(-startNoted)
	case r.options.Tail == 0:
		since = r.began
	}

	if since.After(o.Since) {
		o.Since = since
	}
	return o
}

// laterOptions returns the options for a source that appears while the caller follows.
func (r *logReader) laterOptions() api.LogOptions {
	o := r.options
	o.Tail = -1
	wantsAll := r.options.Tail < 0
	if since := r.catalog.newSince(); !wantsAll && since.After(o.Since) {
		o.Since = since
	}
	return o
}

// start queues one run for reading. If its node is dead, it says so at once.
func (r *logReader) start(t logTask, o api.LogOptions) error {
	s := &logSource{task: t, options: o, taken: make(chan struct{}, 1)}
	if old := r.sourceBefore(t); old != nil {
		s.resumed, s.last = r.begun[t.run] != nil, old.last
	}
	r.begun[t.run] = s
	r.attempts[t.attempt()] = s
	if t.log != "" {
		r.latest[t.log] = s
	}
	if !t.alive {
		s.away = true
		return r.fault(t, cmp.Or(t.whyAbsent, unreachable()))
	}

	if len(r.queue) >= maxSources {
		s.earliest = t.started.Add(-startNoted)
	}
	r.queue = append(r.queue, s)
	return nil
}

// openQueued begins to read the sources whose turn has come.
func (r *logReader) openQueued(ctx context.Context) {
	for len(r.queue) > 0 && len(r.merge.open) < r.width {
		r.open(ctx, r.queue[0])
		r.queue[0] = nil
		r.queue = r.queue[1:]
	}
}

// mayRetry reports whether a source that a busy node has refused can expect to get a stream later.
func (r *logReader) mayRetry() bool { return len(r.merge.open) > 0 || r.busyFor < busyPatience }

// requeue lets a refused source wait for its turn again. Fewer sources are read at once from now on, since other callers need streams too.
func (r *logReader) requeue(s *logSource) {
	r.width = max(len(r.merge.open), 1)
	if len(r.merge.open) == 0 {
		r.busyFor += busyPause
	}

	at, _ := slices.BinarySearchFunc(r.queue, s, func(a, b *logSource) int { return a.task.started.Compare(b.task.started) })
	r.queue = slices.Insert(r.queue, at, s)
}

// open begins to read one source.
func (r *logReader) open(ctx context.Context, s *logSource) {
	var pause time.Duration
	if r.busyFor > 0 && r.busyFor < busyPatience {
		pause = busyPause
	}

	s.until = time.Now().Add(pause + firstWait)
	if r.options.Follow {
		s.until = time.Now().Add(sourceWait)
	}

	r.merge.open = append(r.merge.open, s)
	r.readers.Go(func() {
		if pause > 0 && !timing.Sleep(ctx, pause) {
			return // the caller is gone
		}

		err := r.catalog.read(ctx, s.task, s.options, func(l *api.LogLine) error {
			if l != nil && s.read.Add(1) > 1 {
				if err := s.awaitTaken(ctx); err != nil {
					return err
				}
			}
			return r.send(ctx, logEvent{source: s, line: l})
		})
		if s.read.Load() > 0 && s.awaitTaken(ctx) != nil {
			return // the caller is gone
		}
		_ = r.send(ctx, logEvent{source: s, end: true, err: err}) // if it fails, the caller is gone
	})
}

// awaitTaken waits until the reader has taken the last line.
func (s *logSource) awaitTaken(ctx context.Context) error {
	select {
	case <-s.taken:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *logReader) send(ctx context.Context, e logEvent) error {
	select {
	case r.events <- e:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
