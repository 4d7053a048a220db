package events

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// Limits of what is kept of events.
const (
	MaxEvents = 10_000
	MaxBytes  = 8 << 20
)

const (
	eventBatch = 128              // events that a reader takes at a time
	markEvery  = 15 * time.Second // a reader that gets no event for so long gets a mark
	eventHead  = 256              // about how many bytes an event takes beside its texts

	// An event that the journal has leaves memory at the age of releaseAfter, unless it is among the newest.
	releaseAfter = 5 * time.Minute
	newestKept   = 200
)

// A Log keeps the latest events of one run of a node in memory, and finds earlier ones in a journal. A
// reader is only a position in the log. Nothing waits for slow readers: the events that they want next
// may be gone. All methods may be called at any time.
type Log struct {
	boot    string
	started time.Time
	journal *Journal // nil if there is none
	news    waker
	behind  atomic.Int32 // readers that are not waiting for news

	mu    sync.Mutex  // guards the fields below
	kept  []api.Event // oldest first
	last  uint64      // number of the newest; numbers begin at 1
	bytes int

	coverage     coverage
	droppedUntil time.Time // the latest time at which an event was seen that has left memory
}

// NewLog makes the log of one run of a node, which began at started. The journal may be nil.
func NewLog(boot string, started time.Time, j *Journal) *Log {
	return &Log{boot: boot, started: started, journal: j}
}

// Add numbers events and keeps them. If there are too many, it drops the oldest.
func (l *Log) Add(now time.Time, events ...api.Event) {
	if len(events) == 0 {
		return
	}
	l.mu.Lock()
	for _, e := range events {
		l.last++
		e.ID = l.timedID(l.last, now)
		e.Seen = now.UTC()
		e.MonoNS = now.Sub(l.started).Nanoseconds()
		e.Time = e.Time.UTC()
		if e.Time.IsZero() || e.Time.UnixMilli() == 0 {
			e.Time = e.Seen
		}
		l.kept = append(l.kept, e)
		l.bytes += eventSize(e)
	}
	over := 0
	for len(l.kept)-over > MaxEvents || l.bytes > MaxBytes {
		l.noteDropped(l.kept[over])
		over++
	}
	l.kept = l.kept[over:] // readers may still look at the rest of the array
	l.mu.Unlock()
	l.news.notify()
}

// release frees old events, given that the journal has all after number from, up to number to. It does nothing while a reader is behind,
// since that reader would miss events.
func (l *Log) release(from, to uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	oldest := l.last - uint64(len(l.kept))
	if oldest < from || l.behind.Load() > 0 {
		return
	}

	over := 0
	for len(l.kept)-over > newestKept && oldest+uint64(over) < to && time.Since(l.kept[over].Seen) >= releaseAfter {
		l.noteDropped(l.kept[over])
		over++
	}
	if over > 0 {
		l.kept = slices.Clone(l.kept[over:])
	}
}

// noteDropped accounts for an event that leaves memory. The caller holds mu.
func (l *Log) noteDropped(e api.Event) {
	l.bytes -= eventSize(e)
	if e.Seen.After(l.droppedUntil) {
		l.droppedUntil = e.Seen
	}
}

func eventSize(e api.Event) int {
	return eventHead + len(e.Message) + len(e.Job) + len(e.Task) + len(e.Node) + len(e.NodeName) + len(e.ID) + len(e.UID)
}

// id returns the ID of event number n without a time, which only this node can resume from.
func (l *Log) id(n uint64) string { return position{boot: l.boot, number: n}.String() }

// timedID returns the ID for a reader that has all events up to now, of which n is the last. The caller holds mu.
func (l *Log) timedID(n uint64, now time.Time) string {
	p := position{boot: l.boot, number: n}
	if l.coverage.lastsUntil(now) {
		p.millis = now.Add(-l.coverage.last.clockOffset).UnixMilli() // this node's clock may be ahead
	}
	return p.String()
}

// idAt returns the ID for a reader that has read up to event number at.
func (l *Log) idAt(at uint64, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()

	oldest := l.last - uint64(len(l.kept))
	switch {
	case at == l.last:
		return l.timedID(at, now)
	case at > oldest && at < l.last:
		return l.kept[at-oldest-1].ID
	}
	return l.id(at)
}

// oldest returns the number of the event before the first one in memory.
func (l *Log) oldest() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last - uint64(len(l.kept))
}

// knewBefore reports whether the oldest event in memory was seen before at. Then the events that are only on disk are older than at too.
func (l *Log) knewBefore(at time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.kept) > 0 && l.kept[0].Seen.Before(at)
}

// begin returns the number of the event after which a reader of the events in memory begins, and whether it
// has missed some. f.Since only selects among the events that are still kept.
func (l *Log) begin(f api.EventFilter) (at uint64, missed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	oldest := l.last - uint64(len(l.kept))
	if f.After != "" {
		if n, own := l.number(f.After); own && n >= oldest && n <= l.last {
			return n, false
		}
		missed = true
	}
	if f.Since.IsZero() && f.Follow {
		return l.last, missed
	}
	for at = oldest; at < l.last && l.kept[at-oldest].Time.Before(f.Since); at++ {
	}
	return at, missed
}

// read returns the next few selected events after a number, and the number up to which it has
// looked. Ok is false if some of the events after that number are gone.
func (l *Log) read(at uint64, selects func(*api.Event) bool) (some []api.Event, upto uint64, ok bool) {
	l.mu.Lock()
	kept, last := l.kept, l.last // kept events do not change
	l.mu.Unlock()
	oldest := last - uint64(len(kept))
	if at < oldest {
		return nil, last, false
	}
	for ; at < last && len(some) < eventBatch; at++ {
		if e := &kept[at-oldest]; selects(e) {
			some = append(some, *e)
		}
	}
	return some, at, true
}

// selector returns a function that reports whether f selects an event. It is quick to say no, since
// there may be a thousand readers, and most want few events.
func selector(f api.EventFilter) func(*api.Event) bool {
	types := map[api.EventType]bool{}
	for _, t := range api.EventTypes() {
		types[t] = f.HasType(t)
	}
	return func(e *api.Event) bool {
		switch {
		case !types[e.Type], f.Job != "" && f.Job != e.Job:
			return false
		case f.Task != "" && f.Task != e.Task && f.Task != e.Attempt():
			return false
		case !f.Until.IsZero() && (e.Time.Before(f.Since) || e.Time.After(f.Until)):
			return false
		}
		return f.Node == "" || status.MatchesNode(f.Node, e.Node, e.NodeName)
	}
}

// errEnough ends a page of events.
var errEnough = errors.New("the page is full")

// Follow calls each with the events that f selects, until there are no more or, if f.Follow is set,
// until ctx ends. See api.Service.
func (l *Log) Follow(ctx context.Context, f api.EventFilter, each func(api.Event) error) error {
	if f.Follow && !f.Until.IsZero() {
		until, cancel := context.WithDeadline(ctx, f.Until)
		defer cancel()
		if err := l.follow(until, f, each); ctx.Err() != nil || until.Err() == nil {
			return err
		}
		return nil
	}
	if f.Limit <= 0 {
		return l.follow(ctx, f, each)
	}
	left := f.Limit
	err := l.follow(ctx, f, func(e api.Event) error {
		if err := each(e); err != nil {
			return err
		}
		if e.Type != api.EventReset && e.Type != api.EventMark {
			left--
		}
		if left == 0 {
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

func (l *Log) follow(ctx context.Context, f api.EventFilter, each func(api.Event) error) error {
	l.behind.Add(1)
	defer l.behind.Add(-1)

	after, others := l.resume(f, time.Now())
	f.After = after
	each = withPositions(others, each)

	selects := selector(f)
	at, begun, err := l.readJournal(f, selects, each)
	if err != nil {
		return err
	}
	if !begun {
		var missed bool
		at, missed = l.begin(f)
		if missed {
			err = each(l.streamEvent(api.EventReset, at, "events were missed: reload the current state"))
		} else if f.Follow {
			err = each(l.streamEvent(api.EventMark, at, ""))
		}
		if err != nil {
			return err
		}
	}
	quiet := time.NewTimer(markEvery)
	defer quiet.Stop()
	for {
		news := l.news.wait()
		some, upto, ok := l.read(at, selects)
		if !ok {
			return each(l.streamEvent(api.EventReset, upto, "the client was too slow, and events were missed: reload the current state"))
		}
		for _, e := range some {
			if err := each(e); err != nil {
				return err
			}
			quiet.Reset(markEvery)
		}
		at = upto
		if len(some) == eventBatch {
			continue
		}
		if !f.Follow {
			return nil
		}

		isQuiet := false
		l.behind.Add(-1)
		select {
		case <-ctx.Done():
		case <-news:
		case <-quiet.C:
			isQuiet = true
		}
		l.behind.Add(1)

		if ctx.Err() != nil {
			return ctx.Err()
		}
		if isQuiet {
			if err := each(l.streamEvent(api.EventMark, at, "")); err != nil {
				return err
			}
			quiet.Reset(markEvery)
		}
	}
}

// streamEvent returns an event about the stream itself, for a reader that has read up to event number at.
func (l *Log) streamEvent(t api.EventType, at uint64, message string) api.Event {
	now := time.Now()
	return api.Event{
		ID: l.idAt(at, now), Type: t, Time: now.UTC(), Seen: now.UTC(), MonoNS: now.Sub(l.started).Nanoseconds(), Message: message,
	}
}
