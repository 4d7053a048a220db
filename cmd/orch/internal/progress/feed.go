package progress

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	idlePause = time.Second // the longest pause between two polls, since not every change has an event
	maxPolls  = 8           // how many jobs are polled at a time; the client keeps that many connections
)

// FeedTypes lists the families of events that a [Feed] asks for.
var FeedTypes = []api.EventType{"job", "task"}

// A Feed tells the waits of a command when their jobs change, from one stream of the cluster's events. The zero value is ready to use.
type Feed struct {
	job string // the only job of interest, or ""

	mu          sync.Mutex
	waits       map[chan struct{}]string // the signal of each wait, with the name of its job
	polls       chan struct{}            // has an element for each poll in progress
	stop        context.CancelFunc       // closes the stream
	isLive      bool                     // the stream delivers events
	lastSuccess time.Time                // when a wait last ended without an error
}

// subscribe returns a channel that receives a signal after each event of the job. The stream is open while there are subscribers.
func (f *Feed) subscribe(ctx context.Context, c api.Service, job string) chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()

	if len(f.waits) == 0 {
		f.waits = map[chan struct{}]string{}
		f.polls = make(chan struct{}, maxPolls)
		ctx, f.stop = context.WithCancel(context.WithoutCancel(ctx))
		go f.read(ctx, c)
	}

	signal := make(chan struct{}, 1)
	f.waits[signal] = job
	return signal
}

// unsubscribe ends a wait, whose result is err.
func (f *Feed) unsubscribe(signal chan struct{}, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if err == nil {
		f.lastSuccess = time.Now()
	}
	delete(f.waits, signal)
	if len(f.waits) == 0 {
		f.stop()
		f.isLive = false
	}
}

// read passes on the events until the stream ends.
func (f *Feed) read(ctx context.Context, c api.Service) {
	filter := api.EventFilter{Job: f.job, Types: FeedTypes, Follow: true}
	_ = c.Events(ctx, filter, func(e api.Event) error { // without events, the waits poll more often
		f.signal(ctx, e.Job)
		return nil
	})

	f.mu.Lock()
	defer f.mu.Unlock()
	if ctx.Err() == nil {
		f.isLive = false
	}
}

// signal wakes the waits for a job, or all of them if job is "". It does nothing for a stream that was closed.
func (f *Feed) signal(stream context.Context, job string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if stream.Err() != nil {
		return
	}

	f.isLive = true
	for signal, name := range f.waits {
		if job != "" && job != name {
			continue
		}
		select {
		case signal <- struct{}{}:
		default:
		}
	}
}

// longestPause returns how long a wait may rely on events.
func (f *Feed) longestPause() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isLive {
		return idlePause
	}
	return pollEvery
}

// hasSuccessSince reports whether a wait has succeeded after the given time.
func (f *Feed) hasSuccessSince(t time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lastSuccess.After(t)
}

// watch is like [Waiter.Poll], but polls after each event of the job, and otherwise after the pause that pollWithin has set.
func (j *Job) watch(ctx context.Context, once func(context.Context) (bool, error)) (err error) {
	feed := j.Feed
	if feed == nil {
		feed = &Feed{job: j.Name}
	}
	signal := feed.subscribe(ctx, j.Service, j.Name)
	defer func() { feed.unsubscribe(signal, err) }()

	p := &eventPacer{job: j, feed: feed, signal: signal}
	for {
		began := time.Now()
		err = j.poll(ctx, once, p)

		// The nodes work through the jobs of a command, so one job may be late only because the others came first.
		isQueued := errors.Is(err, ErrTimeout) && j.RenewsTimeout && feed.hasSuccessSince(began)
		if !isQueued {
			return err
		}
	}
}

// pollWithin makes the next poll come after at most d, even without an event.
func (j *Job) pollWithin(d time.Duration) { j.pause = min(j.pause, d) }

// An eventPacer is the [pacer] of [Job.watch].
type eventPacer struct {
	job    *Job
	feed   *Feed
	signal <-chan struct{}
	began  time.Time // when the last poll began
}

func (p *eventPacer) begin() {
	p.feed.polls <- struct{}{} // each poll has a timeout, and ends at once if its wait is over
	p.began = time.Now()
	p.job.pause = idlePause
	p.job.isSettling = false
}

func (p *eventPacer) end() { <-p.feed.polls }

func (p *eventPacer) pause(ctx context.Context) {
	if p.job.isSettling {
		timing.Sleep(ctx, pollEvery)
		return
	}

	// A large job has events all the time, and its polls take long, so the node gets as much time between them.
	due := time.After(min(p.job.pause, p.feed.longestPause()))
	timing.Sleep(ctx, min(time.Since(p.began), pollEvery))

	select {
	case <-ctx.Done():
	case <-p.signal:
	case <-due:
	}
}
