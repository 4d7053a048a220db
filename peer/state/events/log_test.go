package events_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/state/events"
)

// fill adds count events of a job, one second apart.
func fill(l *events.Log, count int, job string) {
	for i := range count {
		l.Add(time.Now(), api.Event{
			Type: api.EventTaskRunning, Job: job, Task: job + ".0", Epoch: 2, Node: "12D3KooWAAAAaaaa0001", NodeName: "n1",
			Time: dawn.Add(time.Duration(i) * time.Second),
		})
	}
}

// read returns the ids of the events that f selects. For a reset or a mark, the type comes first.
func read(t *testing.T, l *events.Log, f api.EventFilter) []string {
	t.Helper()
	got := []string{}
	err := l.Follow(t.Context(), f, func(e api.Event) error {
		if e.Type == api.EventReset || e.Type == api.EventMark {
			e.ID = string(e.Type) + " " + e.ID
		}
		got = append(got, e.ID)
		return nil
	})
	testkit.Must(t, err)
	return got
}

func TestEventLogReads(t *testing.T) {
	l := events.NewLog("boot", time.Now(), nil)
	fill(l, 2, "web")
	fill(l, 2, "api")
	for _, c := range []struct {
		name   string
		filter api.EventFilter
		want   string
	}{
		{"all", api.EventFilter{}, "boot.1 boot.2 boot.3 boot.4"},
		{"after an event", api.EventFilter{After: "boot.2"}, "boot.3 boot.4"},
		{"after the last event", api.EventFilter{After: "boot.4"}, ""},
		{"after an event that has not happened yet", api.EventFilter{After: "boot.9"}, "reset boot.0 boot.1 boot.2 boot.3 boot.4"},
		{"after an event of another node", api.EventFilter{After: "other.2"}, "reset boot.0 boot.1 boot.2 boot.3 boot.4"},
		{"after something that is no event", api.EventFilter{After: "boot.x"}, "reset boot.0 boot.1 boot.2 boot.3 boot.4"},
		// events that came later are included, even if they happened earlier
		{"since", api.EventFilter{Since: dawn.Add(time.Second)}, "boot.2 boot.3 boot.4"},
		{"since later", api.EventFilter{Since: dawn.Add(time.Hour)}, ""},
		{"job", api.EventFilter{Job: "api"}, "boot.3 boot.4"},
		{"task", api.EventFilter{Task: "web.0"}, "boot.1 boot.2"},
		{"attempt", api.EventFilter{Task: "web.0@2"}, "boot.1 boot.2"},
		{"another attempt", api.EventFilter{Task: "web.0@1"}, ""},
		{"families of types", api.EventFilter{Types: []api.EventType{"node", "task"}, Job: "web"}, "boot.1 boot.2"},
		{"type", api.EventFilter{Types: []api.EventType{api.EventTaskFailed}}, ""},
		{"node by name", api.EventFilter{Node: "n1", Job: "web"}, "boot.1 boot.2"},
		{"node by short id", api.EventFilter{Node: "AAAAaaaa", Job: "web"}, "boot.1 boot.2"},
		{"another node", api.EventFilter{Node: "n2"}, ""},
	} {
		if got := strings.Join(read(t, l, c.filter), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestEventLogIsBounded(t *testing.T) {
	l := events.NewLog("boot", time.Now(), nil)
	fill(l, events.MaxEvents+5, "web")
	if n, _ := l.Size(); n != events.MaxEvents {
		t.Errorf("%d events are kept, want %d", n, events.MaxEvents)
	}
	if got := read(t, l, api.EventFilter{After: "boot.5"}); len(got) != events.MaxEvents || got[0] != "boot.6" {
		t.Errorf("after the newest event that is gone: got %d events from %s, want %d from boot.6", len(got), got[0], events.MaxEvents)
	}
	if got := read(t, l, api.EventFilter{After: "boot.4"}); len(got) != events.MaxEvents+1 || got[0] != "reset boot.5" {
		t.Errorf("after an older event that is gone: got %d events from %s, want a reset first", len(got), got[0])
	}
	for range 100 {
		l.Add(time.Now(), api.Event{Type: api.EventTaskFailed, Message: strings.Repeat("x", 1<<20)})
	}
	if n, bytes := l.Size(); bytes > events.MaxBytes || n < 1 {
		t.Errorf("%d events with %d bytes are kept, want at most %d bytes", n, bytes, events.MaxBytes)
	}
}

// A reader that follows the log gets events as they happen, and marks while there are none.
func TestFollowing(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		l := events.NewLog("boot", time.Now(), nil)
		fill(l, 3, "web")
		ctx, cancel := context.WithCancel(t.Context())
		var got []string
		done := make(chan error)
		begun := time.Now()
		go func() {
			done <- l.Follow(ctx, api.EventFilter{Follow: true, Job: "web"}, func(e api.Event) error {
				got = append(got, fmt.Sprintf("%s %s +%v", e.Type, e.ID, time.Since(begun)))
				return nil
			})
		}()
		time.Sleep(events.MarkEvery / 2)
		fill(l, 1, "web")
		synctest.Wait()
		fill(l, 1, "api") // the reader does not want it, but the next mark has its id
		time.Sleep(3 * events.MarkEvery / 2)
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("Follow returned %v, want %v", err, context.Canceled)
		}
		want := "[mark boot.3 +0s task.running boot.4 +7.5s mark boot.5 +22.5s]"
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	})
}

// If a reader is so slow that events are dropped before it gets them, its stream ends with a reset.
func TestSlowReaderIsCut(t *testing.T) {
	l := events.NewLog("boot", time.Now(), nil)
	fill(l, 1, "web")
	var got []string
	err := l.Follow(t.Context(), api.EventFilter{Follow: true, After: "boot.0"}, func(e api.Event) error {
		got = append(got, string(e.Type)+" "+e.ID)
		if e.ID == "boot.1" {
			fill(l, events.MaxEvents+10, "web")
		}
		return nil
	})
	want := fmt.Sprintf("[mark boot.0 task.running boot.1 reset boot.%d]", events.MaxEvents+11)
	if fmt.Sprint(got) != want || err != nil {
		t.Errorf("got %v and the error %v, want %s", got, err, want)
	}
}

// A waker wakes its waiters at most twenty times a second while there are always changes, but often at first and
// always after the last change.
func TestPulse(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		var p events.Pulse
		begun, beats, last := time.Now(), 0, time.Duration(0)
		stop := make(chan struct{})
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for {
				select {
				case <-stop:
					return
				case <-p.Wait():
					beats, last = beats+1, time.Since(begun)
				}
			}
		}()
		synctest.Wait()
		for range 10_000 {
			p.Beat()
			time.Sleep(100 * time.Microsecond)
		}
		synctest.Wait()
		if beats < 24 || beats > 26 {
			t.Errorf("got %d beats in a second, want 25: 1 at once, 6 within 63 ms, and one every 50 ms after that", beats)
		}
		changed := time.Since(begun)
		p.Beat()
		time.Sleep(time.Second)
		if last < changed {
			t.Errorf("no beat followed the last change, at %v: the last beat was at %v", changed, last)
		}
		before := beats
		p.Beat()
		synctest.Wait()
		if beats != before+1 {
			t.Error("the first change after a pause did not cause a beat at once")
		}
		close(stop)
		<-ended
	})
}
