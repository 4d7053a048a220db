package balancer

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// A task is its own connection.
type task struct {
	Backend
	takes         time.Duration // to dial
	dials, closes atomic.Int32
}

func (t *task) Close() error {
	t.closes.Add(1)
	return nil
}

// serve has n clients ask t and leave, with an answer or without.
func (t *task) serve(n int, answers bool) {
	for range n {
		u := t.Begin()
		u.Ask()
		if answers {
			u.Answer()
		}
		u.End()
		time.Sleep(time.Millisecond)
	}
}

func dial(ctx context.Context, tasks ...*task) (*Link[*task, *task], []error) {
	return Dial(ctx, Choose(tasks, LocalFirst), func(ctx context.Context, t *task) (*task, error) {
		t.dials.Add(1)
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(t.takes):
			return t, nil
		}
	})
}

func TestDialThatLosesIsClosed(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		first, second := &task{Local: true, takes: 300 * time.Millisecond}, &task{takes: time.Second}
		for range 2 { // the second time, the first task is known to take that long
			ctx, cancel := context.WithCancel(t.Context())
			dial(ctx, first, second)
			cancel()
			time.Sleep(time.Minute)
		}
		got := []int{first.Open(), int(first.closes.Load()), second.Open(), int(second.closes.Load())}
		if want := []int{2, 0, 0, 1}; !slices.Equal(got, want) {
			t.Errorf("got %v open and closed connections of each, want %v", got, want)
		}
	})
}

func TestSlowDialBeatsATaskThatHangs(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		hangs, slow := &task{}, &task{takes: time.Second}
		hangs.serve(quietAfter, false)
		slow.serve(1, true)
		for range 2 { // the second time, it has just failed
			dial(t.Context(), hangs, slow)
		}
		if got := hangs.dials.Load(); got != 0 {
			t.Errorf("got %d dials of the task that hangs, want none", got)
		}
	})
}

func TestClientThatLeavesBlamesNoTask(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		only := &task{takes: time.Second}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		link, errs := dial(ctx, only)
		if h := only.snapshot(); link != nil || !errors.Is(errors.Join(errs...), context.Canceled) || h.open != 0 || !h.failedAt.IsZero() {
			t.Errorf("got %v, %v and %+v, want a canceled dial that leaves no trace", link, errs, h)
		}
	})
}

func TestPausesGrow(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		hangs, busy := &task{}, &task{}
		busy.Begin()
		var got []int
		for second := range 420 {
			next := time.After(time.Second)
			chosen := Choose([]*task{hangs, busy}, FewestOpen).First()
			chosen.serve(1, chosen == busy)
			if chosen == hangs {
				got = append(got, second)
			}
			<-next
		}
		if want := []int{0, 1, 2, 12, 22, 42, 82, 162, 282, 402}; !slices.Equal(got, want) {
			t.Errorf("got clients in the seconds %v, want %v", got, want)
		}
	})
}

func TestEndsOfStreams(t *testing.T) {
	reset := syscall.ECONNRESET
	for name, tt := range map[string]struct {
		client []error
		after  time.Duration
		task   error
		want   rank
	}{
		"a late answer":                   {[]error{nil}, time.Second, nil, working},
		"a log sink":                      {[]error{nil, io.EOF}, 0, io.EOF, working},
		"an idle connection is closed":    {nil, time.Second, io.EOF, working},
		"a health check resets":           {[]error{reset}, 0, reset, working},
		"both end when the client leaves": {[]error{nil, io.EOF}, time.Second, io.EOF, quiet},
		"the task resets":                 {[]error{nil}, 0, reset, failed},
		"the task closes at once":         {nil, 0, io.EOF, failed},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			var b Backend
			for range quietAfter {
				s := b.Begin().Stream()
				for _, err := range tt.client {
					s.FromClient(err)
				}
				time.Sleep(tt.after)
				s.FromTask(tt.task)
			}
			if got := b.rank(time.Time{}, time.Now()); got != tt.want {
				t.Errorf("%s: got rank %d, want %d", name, got, tt.want)
			}
		})
	}
}

// Clients that were waiting before the service gained a task are not in the backlog, so their end must not change it.
func TestBacklogAcrossGenerations(t *testing.T) {
	for name, finish := range map[string]func(*Use){"answered": (*Use).Answer, "ended": (*Use).End} {
		old := &task{}
		Choose([]*task{old}, FewestWaiting)
		earlier := old.Begin()
		earlier.Ask()
		Choose([]*task{old, {}}, FewestWaiting)
		later := old.Begin()
		later.Ask()

		got := []int{old.backlog()}
		for _, u := range []*Use{earlier, later} {
			finish(u)
			got = append(got, old.backlog())
		}
		if want := []int{1, 1, 0}; !slices.Equal(got, want) {
			t.Errorf("%s: got the backlogs %v, want %v", name, got, want)
		}
	}
}

func TestStreamEndsOnce(t *testing.T) {
	var b Backend
	b.Begin().Answer()
	stream := b.Begin()
	stream.MarkStream()

	got := []int{b.load(FewestWaiting).open}
	for range 2 {
		stream.End()
		got = append(got, b.load(FewestWaiting).open)
	}
	if want := []int{1, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v open requests before and after each End, want %v", got, want)
	}
}
