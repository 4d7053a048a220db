package requests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/network"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// Timing and limits of logs.
const (
	sourceWait   = rpc.Timeout            // how long a line waits for lines of other sources
	followLag    = 250 * time.Millisecond // the same while following, once a source has answered
	newRuns      = 500 * time.Millisecond // how often to check for new attempts
	newRunsMost  = 10                     // checks without a change before it looks anyway
	startNoted   = 500 * time.Millisecond // a program can write lines so long before an engine notes its start
	untilGrace   = 500 * time.Millisecond // for lines written just before following ends
	maxSources   = 256                    // read at once
	maxLogFaults = 8                      // named in one error
)

// A logCatalog knows the sources that one caller has asked for: the output of tasks, or the request logs of nodes.
type logCatalog interface {
	// list returns the sources that exist now, and whether there may be more later. If strict, it fails if something that the caller has
	// named does not exist. Otherwise it leaves that out, since it has been removed meanwhile.
	list(strict bool) (tasks []logTask, more bool, err error)
	// revision returns a string that changes whenever the result of list does.
	revision() string
	// read passes the lines of one source to each, and nil when its node has responded without a line.
	read(ctx context.Context, t logTask, o api.LogOptions, each func(*api.LogLine) error) error
	// follows reports whether the caller wants the successor of t, if t is gone before it is read.
	follows(t logTask) bool
	// newSince returns the time before which the lines of a source that appears later are old, or zero if none can be.
	newSince() time.Time
	// tooMany returns the fault for n sources, which is more than maxSources.
	tooMany(n int) *api.Error
}

// logReader reads the logs that one caller asked for.
type logReader struct {
	catalog logCatalog
	node    string // the name of this node
	options api.LogOptions
	each    func(api.LogLine) error

	events   chan logEvent
	readers  sync.WaitGroup
	merge    logMerge
	begun    map[string]*logSource     // by run
	latest   map[string]*logSource     // by log: the run that began last
	attempts map[attemptKey]*logSource // by attempt: likewise
	began    time.Time
	more     bool          // the named tasks may run again
	seen     string        // revision of the named tasks when they were last looked at
	skipped  int           // how often it has not changed since
	anyRead  bool          // a source could be read, so faults are sent between its lines
	faults   []api.LogLine // not sent yet: if no source can be read, they are the error
}

// An attemptKey identifies an attempt even after its slot's record has ceased to name its container.
type attemptKey struct {
	id          api.TaskID
	incarnation int64
}

func (t logTask) attempt() attemptKey { return attemptKey{t.id, t.incarnation} }

// A logEvent is a line of a source, or its end. If it is neither, it says that the node of the source has responded.
type logEvent struct {
	source *logSource
	line   *api.LogLine
	end    bool
	err    error // of an end
}

// A LogServer serves the logs of tasks and of requests at domains. It merges those of all nodes for a user, and reads this node's for
// the others.
type LogServer struct {
	state   *state.State
	network *network.Network // has the request log
}

// NewLogServer returns the LogServer of a node, and registers its RPC handlers.
func NewLogServer(s *state.State, n *network.Network) *LogServer {
	ls := &LogServer{state: s, network: n}
	rpc.Logs.HandleStream(s.RPC, ls.serveLogs)
	rpc.GrepLogs.HandleStream(s.RPC, ls.serveLogs)
	rpc.RequestLog.HandleStream(s.RPC, ls.serveRequestLog)
	return ls
}

// Logs streams what tasks wrote, see api.Service.
func (ls *LogServer) Logs(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) error {
	ids, err := parseLogNames(names)
	if err != nil {
		return err
	}
	return ls.newLogReader(&taskLogs{server: ls, project: o.Project, names: ids, options: o}, o, each).read(ctx)
}

func (ls *LogServer) newLogReader(catalog logCatalog, o api.LogOptions, each func(api.LogLine) error) *logReader {
	o.Project = ""                                       // the catalog has it
	if !o.Until.IsZero() && o.Until.Before(time.Now()) { // there is nothing to follow, and the deadline would cut the old lines short
		o.Follow = false
	}
	return &logReader{
		catalog: catalog, node: ls.state.Config.Name, options: o, each: each,
		events: make(chan logEvent), begun: map[string]*logSource{}, latest: map[string]*logSource{},
		attempts: map[attemptKey]*logSource{}, began: time.Now(),
	}
}

// parseLogNames parses the names of jobs and tasks. A job gets the index -1.
func parseLogNames(names []string) (ids []api.TaskID, _ error) {
	for _, name := range names {
		id, err := api.ParseTaskID(name)
		if api.ValidJobName(name) {
			id, err = api.TaskID{Job: name, Index: -1}, nil
		}
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// resolve is [logCatalog.list], and notes whether there may be more sources later.
func (r *logReader) resolve(strict bool) (tasks []logTask, err error) {
	tasks, r.more, err = r.catalog.list(strict)
	return tasks, err
}

// read finds the sources, and passes their lines to the caller.
func (r *logReader) read(ctx context.Context) error {
	r.seen = r.catalog.revision()
	tasks, err := r.resolve(true)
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
	if err := r.begin(ctx, tasks); err != nil {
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
	if line.Fault == nil {
		s.last = line.Time
	}
	s.taken <- struct{}{}
	err := r.each(line)
	// Wait for the next line if the source has it already. Otherwise the wait began when this line
	// came, so that the waits for many silent sources run at the same time.
	if s.read.Load() > s.received {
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
		return r.reached()
	case code == api.TaskNotFound && s.task.spare:
		return nil
	case code == api.TaskNotFound && !s.answered && r.catalog.follows(s.task):
		return r.startNext(ctx, s)
	case code == api.NodeUnreachable:
		s.away, e.err = true, unreachable()
	}
	if s.resumed && !s.answered {
		return nil // the caller heard of it when the node went away
	}
	return r.fault(s.task, rpc.AsError(e.err))
}

// startNext reads the run that has followed that of s, whose container has gone since the caller asked. If there
// is none yet, there is nothing to read.
func (r *logReader) startNext(ctx context.Context, s *logSource) error {
	tasks, err := r.resolve(false)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if t.id.Slot() == s.task.id.Slot() && t.run != "" && r.begun[t.run] == nil {
			return r.start(ctx, t, r.options)
		}
	}
	return r.reached()
}

// begin starts to read the runs that exist when the caller asks.
func (r *logReader) begin(ctx context.Context, tasks []logTask) error {
	var waiting []logTask
	for _, t := range tasks {
		if t.run == "" {
			waiting = append(waiting, t)
		} else if len(r.begun) < maxSources {
			if err := r.start(ctx, t, r.options); err != nil {
				return err
			}
		}
	}
	if n := len(tasks) - len(waiting); n > maxSources {
		r.anyRead = true
		if err := r.fault(logTask{id: tasks[0].id, name: r.node}, r.catalog.tooMany(n)); err != nil {
			return err
		}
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
	tasks, err := r.resolve(false)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		old := r.begun[t.run]
		if old != nil { // a rollback gives a container that still runs a new attempt
			r.attempts[t.attempt()] = old
		}
		unread := old == nil || old.away && t.alive
		if t.run == "" || len(r.merge.open) >= maxSources || !unread {
			continue
		}

		before := r.sourceBefore(t)
		if old == nil && slices.Contains(r.merge.open, before) {
			r.seen = "" // look again soon
			continue
		}
		if err := r.start(ctx, t, r.optionsAfter(before, t)); err != nil {
			return err
		}
	}
	return nil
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

// start starts to read one run. If its node is dead, it says so at once.
func (r *logReader) start(ctx context.Context, t logTask, o api.LogOptions) error {
	s := &logSource{task: t, taken: make(chan struct{}, 1), until: time.Now().Add(sourceWait)}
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
		if t.spare {
			return nil
		}
		return r.fault(t, unreachable())
	}
	r.merge.open = append(r.merge.open, s)
	r.readers.Go(func() {
		err := r.catalog.read(ctx, t, o, func(l *api.LogLine) error {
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
	return nil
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
