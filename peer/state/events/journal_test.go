package events_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/state/events"
)

// run makes the log of one run of a node whose journal is in dir, and calls do while the journal is written.
func run(t *testing.T, dir, boot string, do func(*events.Log)) {
	t.Helper()
	j := events.NewJournal(dir, logrus.New())
	l := events.NewLog(boot, time.Now(), j)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- j.Run(ctx, l) }()
	do(l)
	cancel()
	if err := <-done; err != nil {
		t.Errorf("the journal ended with %v", err)
	}
}

func TestEventsOfEarlierRuns(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "events")
	run(t, dir, "one", func(l *events.Log) { fill(l, 3, "web") })
	run(t, dir, "two", func(l *events.Log) { fill(l, 2, "api") })
	run(t, dir, "six", func(l *events.Log) {
		fill(l, 2, "web")
		for _, c := range []struct {
			name   string
			filter api.EventFilter
			want   string
		}{
			{"all", api.EventFilter{}, "one.1 one.2 one.3 two.1 two.2 six.1 six.2"},
			{"of a job", api.EventFilter{Job: "web"}, "one.1 one.2 one.3 six.1 six.2"},
			{"since", api.EventFilter{Since: dawn.Add(2 * time.Second)}, "one.3 two.1 two.2 six.1 six.2"},
			{"since and until", api.EventFilter{Since: dawn.Add(time.Second), Until: dawn.Add(time.Second)}, "one.2 two.2 six.2"},
			{"since later", api.EventFilter{Since: dawn.Add(time.Hour)}, ""},
			{"first page", api.EventFilter{Limit: 2}, "one.1 one.2"},
			{"next page", api.EventFilter{Limit: 2, After: "one.2"}, "one.3 two.1"},
			{"last page", api.EventFilter{Limit: 9, After: "two.1"}, "two.2 six.1 six.2"},
			{"after the last event on disk", api.EventFilter{Limit: 9, After: "two.2"}, "six.1 six.2"},
			{"after the last event", api.EventFilter{Limit: 9, After: "six.2"}, ""},
			{"after an event that is gone", api.EventFilter{Limit: 9, After: "old.1"}, "reset six.0 six.1 six.2"},
			{"after an event of another run, but no page", api.EventFilter{After: "two.1"}, "reset six.0 six.1 six.2"},
		} {
			if got := strings.Join(read(t, l, c.filter), " "); got != c.want {
				t.Errorf("%s: got %q, want %q", c.name, got, c.want)
			}
		}
	})
}

// Old events leave memory only if no reader loses them by that.
func TestOldEventsLeaveMemory(t *testing.T) {
	const count = 1000
	for name, tt := range map[string]struct {
		brokenDisk, stalledReader bool
		wantKept                  int
	}{
		"on disk":          {wantKept: 200},
		"a broken disk":    {brokenDisk: true, wantKept: count},
		"a stalled reader": {stalledReader: true, wantKept: count},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "events")
			if tt.brokenDisk {
				testkit.Must(t, os.WriteFile(dir, nil, 0o600))
			}

			run(t, dir, "one", func(l *events.Log) {
				go func() {
					_ = l.Follow(t.Context(), api.EventFilter{Follow: true}, func(api.Event) error {
						if tt.stalledReader {
							<-t.Context().Done()
						}
						return nil
					})
				}()
				time.Sleep(time.Second)
				fill(l, count, "web")
				time.Sleep(10 * time.Minute)

				if got, _ := l.Size(); got != tt.wantKept {
					t.Errorf("%s: got %d events in memory, want %d", name, got, tt.wantKept)
				}
				if got := len(read(t, l, api.EventFilter{After: "one.1"})); got != count-1 {
					t.Errorf("%s: got %d events after the first, want %d", name, got, count-1)
				}
				if got := len(read(t, l, api.EventFilter{After: "one.0"})); got != count {
					t.Errorf("%s: got %d events after the first mark, want %d", name, got, count)
				}
			})
		})
	}
}

// Who follows since some time gets the events on disk, then those in memory, and then new ones.
func TestFollowingFromTheDisk(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		dir := t.TempDir()
		run(t, dir, "one", func(l *events.Log) { fill(l, 3, "web") })
		run(t, dir, "two", func(l *events.Log) {
			fill(l, 1, "web")
			ctx, cancel := context.WithCancel(t.Context())
			var got []string
			done := make(chan error)
			go func() {
				done <- l.Follow(ctx, api.EventFilter{Follow: true, Since: time.Now().Add(-time.Hour)}, func(e api.Event) error {
					got = append(got, string(e.Type)[:4]+" "+e.ID)
					return nil
				})
			}()
			time.Sleep(time.Second)
			fill(l, 1, "web")
			time.Sleep(time.Second)
			cancel()
			<-done
			if want := "mark one.0,task one.1,task one.2,task one.3,task two.1,task two.2"; strings.Join(got, ",") != want {
				t.Errorf("got %q, want %s", got, want)
			}
		})
	})
}

// A reader gets events that have left the memory from the disk.
func TestEventsThatLeftTheMemory(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		run(t, t.TempDir(), "boot", func(l *events.Log) {
			const all = events.MaxEvents + 5000
			for range all / 1000 {
				fill(l, 1000, "web")
				time.Sleep(3 * time.Second) // so that they are written
			}
			if got := read(t, l, api.EventFilter{}); len(got) != all || got[0] != "boot.1" || got[all-1] != "boot.15000" {
				t.Errorf("got %d events, want %d", len(got), all)
			}
			if got := read(t, l, api.EventFilter{After: "boot.10"}); len(got) != all-10 || got[0] != "boot.11" {
				t.Errorf("after an early event: got %d events from %s, want %d", len(got), got[0], all-10)
			}
		})
	})
}

// Each damaged line costs its own event only. After a write that a crash has cut, others go on in a new line.
func TestADamagedJournal(t *testing.T) {
	dir := t.TempDir()
	run(t, dir, "one", func(l *events.Log) { fill(l, 4, "web") })
	path := filepath.Join(dir, "00000001.events")
	text := strings.Replace(testkit.Read(t, path), `"id":"one.2"`, `"id":"one.7"`, 1)
	testkit.Write(t, path, text[:len(text)-20])
	run(t, dir, "two", func(l *events.Log) { fill(l, 1, "web") })
	run(t, dir, "six", func(l *events.Log) {
		if got, want := strings.Join(read(t, l, api.EventFilter{}), " "), "one.1 one.3 two.1"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestJournalIsBounded(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		dir := t.TempDir()
		run(t, dir, "boot", func(l *events.Log) {
			for range 50 {
				for range 100 {
					l.Add(time.Now(), api.Event{Type: api.EventTaskFailed, Message: strings.Repeat("x", 5000)})
				}
				time.Sleep(3 * time.Second)
			}
		})
		entries, err := os.ReadDir(dir)
		testkit.Must(t, err)
		size := int64(0)
		for _, e := range entries {
			info, err := e.Info()
			testkit.Must(t, err)
			size += info.Size()
		}
		if size > events.MaxDisk || size < events.MaxDisk*9/10 {
			t.Errorf("%d files have %d bytes, want at most %d, and little less", len(entries), size, events.MaxDisk)
		}
		run(t, dir, "next", func(l *events.Log) {
			got := read(t, l, api.EventFilter{})
			if last := got[len(got)-1]; last != "boot.5000" {
				t.Errorf("the last event is %s, want boot.5000", last)
			}
		})
	})
}
