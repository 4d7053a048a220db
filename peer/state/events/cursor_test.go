package events_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/state/events"
)

// tickFor lets time pass in which the nodes of the logs are in sync.
func tickFor(seconds int, logs ...*events.Log) {
	for range seconds {
		time.Sleep(time.Second)
		for _, l := range logs {
			l.NoteTick(true, 0)
		}
	}
}

// observe adds one event to each of the logs.
func observe(uid string, logs ...*events.Log) {
	for _, l := range logs {
		l.Add(time.Now(), api.Event{Type: api.EventJobCreated, UID: uid})
	}
}

// page returns the UIDs of the events that f selects, with "reset" for a reset, and the ID to continue from.
func page(t *testing.T, l *events.Log, f api.EventFilter) (uids []string, lastID string) {
	t.Helper()
	lastID = f.After
	testkit.Must(t, l.Follow(t.Context(), f, func(e api.Event) error {
		lastID = e.ID
		if e.Type == api.EventReset {
			uids = append(uids, "reset")
		} else if e.Type != api.EventMark {
			uids = append(uids, e.UID)
		}
		return nil
	}))
	return uids, lastID
}

// A reader gets the event "last" from the node a, and resumes at the node b.
func TestResumingAtAnotherNode(t *testing.T) {
	type (
		logFault func(*events.Log)
		edit     func(*api.EventFilter)
	)
	const complete, reset = "overtaken last new", "reset"
	stall := func(*events.Log) { time.Sleep(6 * time.Second) }
	cutOff := func(l *events.Log) { l.NoteTick(false, 0) }
	offBy := func(d time.Duration) logFault { return func(l *events.Log) { l.NoteTick(true, d) } }
	recovered := func(fault logFault) logFault { return func(l *events.Log) { fault(l); tickFor(30, l) } }
	id := func(id string) edit { return func(f *api.EventFilter) { f.After = id } }
	suffix := func(text string) edit { return func(f *api.EventFilter) { f.After += text } }

	for name, tt := range map[string]struct {
		a, b logFault // before and after the last event
		edit edit
		want string
	}{
		"no fault":               {want: complete},
		"an hour later":          {b: func(l *events.Log) { tickFor(3600, l) }, want: complete},
		"small clock offsets":    {a: offBy(time.Second), b: offBy(time.Second), want: complete},
		"with since":             {edit: func(f *api.EventFilter) { f.Since = time.Now() }, want: complete},
		"a is cut off":           {a: cutOff, want: reset},
		"a has a wrong clock":    {a: offBy(3 * time.Second), want: reset},
		"a has just stalled":     {a: stall, want: reset},
		"b is cut off":           {b: cutOff, want: reset},
		"b was cut off":          {b: recovered(cutOff), want: reset},
		"b has just stalled":     {b: stall, want: reset},
		"b stalled earlier":      {b: recovered(stall), want: reset},
		"b has a wrong clock":    {b: offBy(3 * time.Second), want: reset},
		"b dropped an old event": {b: func(l *events.Log) { fill(l, events.MaxEvents-3, "web") }, want: complete},
		"b dropped a recent one": {b: func(l *events.Log) { fill(l, events.MaxEvents-2, "web") }, want: reset},
		"an ID of 0.8.0":         {edit: id("a.2"), want: reset},
		"an own ID of 0.8.0":     {edit: id("b.3"), want: "new"},
		"an ID from the future":  {edit: id("a.2.zzzzzzzz"), want: reset},
		"a line break in the ID": {edit: suffix("._c\nd.1"), want: reset},
		"too many nodes":         {edit: suffix(strings.Repeat("._c.1", 63)), want: reset},
		"until hides the replay": {
			edit: func(f *api.EventFilter) { f.Follow, f.Since, f.Until = true, time.Now(), time.Now().Add(time.Second) },
			want: reset,
		},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				a, b := events.NewLog("a", time.Now(), nil), events.NewLog("b", time.Now(), nil)
				observe("old", a, b)
				tickFor(60, a, b)
				observe("overtaken", b)
				tickFor(10, a, b)
				if tt.a != nil {
					tt.a(a)
					b.NoteTick(true, 0)
				}
				observe("last", a, b)
				_, lastID := page(t, a, api.EventFilter{})

				if tt.b != nil {
					tt.b(b)
				}
				observe("new", b)
				f := api.EventFilter{After: lastID, Types: []api.EventType{"job"}}
				if tt.edit != nil {
					tt.edit(&f)
				}

				uids, _ := page(t, b, f)
				if slices.Index(uids, reset) == 0 {
					uids = uids[:1]
				}
				if got := strings.Join(uids, " "); got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			})
		})
	}
}

// Behind a load balancer, each page comes from another node, and is much shorter than a replay.
func TestPagesFromAlternatingNodes(t *testing.T) {
	const nodes, count, limit = 5, 100, 3
	testkit.InVirtualTime(t, func(t *testing.T) {
		var logs []*events.Log
		for i := range nodes {
			logs = append(logs, events.NewLog(fmt.Sprint("n", i), time.Now(), nil))
		}

		// Each node sees the events of five seconds in its own order.
		for i := range count {
			tickFor(1, logs...)
			for n, l := range logs {
				observe(fmt.Sprint(i-i%nodes+(i+n)%nodes), l)
			}
		}

		got, after := map[string]int{}, ""
		for i := 0; ; i++ {
			uids, lastID := page(t, logs[i%nodes], api.EventFilter{After: after, Limit: limit})
			after = lastID
			for _, uid := range uids {
				got[uid]++
				if uid == "reset" || got[uid] > nodes {
					t.Fatalf("got %s %d times, want no reset, and each event at most once from each node", uid, got[uid])
				}
			}
			if len(uids) < limit {
				break
			}
		}
		if len(got) != count {
			t.Errorf("got %d different events, want %d", len(got), count)
		}

		tickFor(20, logs...)
		observe("later", logs...)
		if _, id := page(t, logs[0], api.EventFilter{After: after}); strings.Count(id, ".") != 2 {
			t.Errorf("got the ID %s, want one without the positions at other nodes", id)
		}
	})
}

// A reader whose filter selects nothing has only the ID of a mark.
func TestResumingAfterAMark(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		a, b := events.NewLog("a", time.Now(), nil), events.NewLog("b", time.Now(), nil)
		observe("old", a, b)
		tickFor(60, a, b)
		_, mark := page(t, a, api.EventFilter{Follow: true, Until: time.Now().Add(time.Second)})
		observe("new", b)

		if got, _ := page(t, b, api.EventFilter{After: mark}); !slices.Equal(got, []string{"new"}) {
			t.Errorf("got %q, want only the new event", got)
		}
	})
}

func TestJournalAcceptsBothFormsOfIDs(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		dir, timedID := t.TempDir(), ""
		run(t, dir, "one", func(l *events.Log) {
			tickFor(1, l)
			observe("first", l)
			_, timedID = page(t, l, api.EventFilter{})
			observe("second", l)
		})

		run(t, dir, "two", func(l *events.Log) {
			tickFor(1, l)
			observe("third", l)
			for _, id := range []string{timedID, "one.1"} {
				for limit, want := range map[int]string{9: "second third", 0: "reset third"} {
					if got, _ := page(t, l, api.EventFilter{After: id, Limit: limit}); strings.Join(got, " ") != want {
						t.Errorf("after %s with the limit %d: got %q, want %s", id, limit, got, want)
					}
				}
			}
		})
	})
}
