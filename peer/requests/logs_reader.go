package requests

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// A logCatalog knows the sources that one caller has asked for: the output of tasks, or the request logs of nodes.
type logCatalog interface {
	// list returns the sources that exist now, and whether there may be more later. If strict, it fails if something that the caller has
	// named does not exist. Otherwise it leaves that out, since it has been removed meanwhile.
	list(ctx context.Context, strict bool) (tasks []logTask, more bool, err error)
	// revision returns a string that changes whenever the result of list does.
	revision() string
	// read passes the lines of one source to each, and nil when its node has responded without a line.
	read(ctx context.Context, t logTask, o api.LogOptions, each func(*api.LogLine) error) error
	// follows reports whether the caller wants the successor of t, if t is gone before it is read.
	follows(t logTask) bool
	// newSince returns the time before which the lines of a source that appears later are old, or zero if none can be.
	newSince() time.Time
	// tooMany returns the fault for following n sources that do not end, which is more than maxSources.
	tooMany(n int) *api.Error
}

// logReader reads the logs that one caller asked for.
type logReader struct {
	catalog logCatalog
	node    string // the name of this node
	options api.LogOptions
	each    func(api.LogLine) error

	events     chan logEvent
	readers    sync.WaitGroup
	merge      logMerge
	queue      []*logSource              // the sources that wait for their turn
	width      int                       // how many sources are read at once
	busyFor    time.Duration             // how long other callers have held all streams of a node
	begun      map[string]*logSource     // by run
	latest     map[string]*logSource     // by log: the run that began last
	attempts   map[attemptKey]*logSource // by attempt: likewise
	isOverfull bool                      // the caller was told that it follows too many sources
	began      time.Time
	more       bool          // the named tasks may run again
	seen       string        // revision of the named tasks when they were last looked at
	skipped    int           // how often it has not changed since
	anyRead    bool          // a source could be read, so faults are sent between its lines
	mayFail    bool          // some fault is more than a note
	faults     []api.LogLine // not sent yet: if no source can be read, they are the error
}

// A logEvent is a line of a source, or its end. If it is neither, it says that the node of the source has responded.
type logEvent struct {
	source *logSource
	line   *api.LogLine
	end    bool
	err    error // of an end
}

func (ls *LogServer) newLogReader(catalog logCatalog, o api.LogOptions, each func(api.LogLine) error) *logReader {
	o.Project = ""                                       // the catalog has it
	if !o.Until.IsZero() && o.Until.Before(time.Now()) { // there is nothing to follow, and the deadline would cut the old lines short
		o.Follow = false
	}
	return &logReader{
		catalog: catalog, node: ls.state.Config.Name, options: o, each: each,
		events: make(chan logEvent), begun: map[string]*logSource{}, latest: map[string]*logSource{},
		attempts: map[attemptKey]*logSource{}, began: time.Now(), width: maxSources,
	}
}

// resolve is [logCatalog.list], and notes whether there may be more sources later.
func (r *logReader) resolve(ctx context.Context, strict bool) (tasks []logTask, err error) {
	tasks, r.more, err = r.catalog.list(ctx, strict)
	return tasks, err
}

// read finds the sources, and passes their lines to the caller.
func (r *logReader) read(ctx context.Context) error {
	r.seen = r.catalog.revision()
	tasks, err := r.resolve(ctx, true)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer r.readers.Wait()
	defer cancel()
	if o := r.options; o.Follow && !o.Until.IsZero() {
		inner, done := context.WithDeadline(ctx, o.Until.Add(untilGrace))
		defer done()
		if err := r.run(inner, tasks); ctx.Err() != nil || inner.Err() == nil {
			return err
		}
		return nil
	}
	return r.run(ctx, tasks)
}

// run passes lines to the caller until there are no more.
func (r *logReader) run(ctx context.Context, tasks []logTask) error {
	if err := r.begin(tasks); err != nil {
		return err
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	var again <-chan time.Time
	if r.options.Follow {
		tick := time.NewTicker(newRuns)
		defer tick.Stop()
		again = tick.C
	}
	for {
		if err := r.takePending(ctx); err != nil {
			return err
		}
		r.openQueued(ctx)
		first, wait := r.merge.next(time.Now())
		if first != nil {
			if err := r.show(first); err != nil {
				return err
			}
			continue
		}
		if len(r.merge.open) == 0 && (!r.more || !r.options.Follow) {
			return r.end()
		}
		timer.Stop()
		if wait > 0 {
			timer.Reset(wait)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case e := <-r.events:
			if err := r.take(ctx, e); err != nil {
				return err
			}
		case <-timer.C:
		case <-again:
			if err := r.startNew(ctx); err != nil {
				return err
			}
		}
	}
}

// takePending takes the events that came while the caller had a line.
func (r *logReader) takePending(ctx context.Context) error {
	for {
		select {
		case e := <-r.events:
			if err := r.take(ctx, e); err != nil {
				return err
			}
		default:
			return nil
		}
	}
}

// show passes the line of s to the caller, and lets s send its next line meanwhile.
func (r *logReader) show(s *logSource) error {
	line := s.line
	s.full = false
	r.merge.noteShown(s)
	if line.Fault == nil {
		s.last = line.Time
	}
	s.taken <- struct{}{}
	err := r.each(line)
	// Wait for the next line if the source has it already. Otherwise the wait began when this line
	// came, so that the waits for many silent sources run at the same time.
	if s.read.Load() > s.received || line.Partial {
		s.until = time.Now().Add(r.lag())
	}
	return err
}

// lag returns how long the lines of other sources wait for the next line of a source that has responded.
func (r *logReader) lag() time.Duration {
	if r.options.Follow {
		return followLag
	}
	return sourceWait
}

// take handles a line, a heartbeat or the end of one source.
func (r *logReader) take(ctx context.Context, e logEvent) error {
	s := e.source
	if !e.end {
		s.answered, s.until = true, time.Now().Add(r.lag())
		r.busyFor = 0
		if e.line != nil {
			s.line, s.full = *e.line, true
			s.received++
		}
		return r.reached()
	}
	r.merge.open = slices.DeleteFunc(r.merge.open, func(o *logSource) bool { return o == s })
	code := api.CodeOf(e.err)
	switch {
	case e.err == nil:
		r.busyFor = 0
		return r.reached()
	case code == api.TaskNotFound && s.task.spare:
		return nil
	case code == api.TaskNotFound && !s.answered && !s.task.hasEnded && r.catalog.follows(s.task):
		return r.startNext(ctx, s, rpc.AsError(e.err))
	case code == api.TooMany && !s.answered && !r.options.Follow && r.mayRetry():
		r.requeue(s)
		return nil
	case code == api.NodeUnreachable:
		s.away, e.err = true, unreachable()
	}
	if s.resumed && !s.answered {
		return nil // the caller heard of it when the node went away
	}
	return r.fault(s.task, rpc.AsError(e.err))
}
