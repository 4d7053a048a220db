package rest_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// numbered returns the n-th event that a node has reported since it started.
func numbered(boot string, n int) api.Event {
	e := oneEvent()
	e.ID, e.UID = fmt.Sprintf("%s.%d", boot, n), fmt.Sprint(n)
	return e
}

// stream opens a stream, and returns a reader for its lines.
func stream(t *testing.T, url string, headers ...string) (*http.Response, *bufio.Reader) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	res := open(t, request(t, "GET", url, "", headers...).WithContext(ctx))
	return res, bufio.NewReader(res.Body)
}

// frame returns the lines up to the next empty one.
func frame(t *testing.T, r *bufio.Reader) []string {
	t.Helper()
	var lines []string
	for {
		line, err := r.ReadString('\n')
		if err != nil {
			t.Fatalf("after %q: %v", lines, err)
		}
		line = strings.TrimSuffix(line, "\n")
		if line == "" {
			return lines
		}
		lines = append(lines, line)
	}
}

func TestEventsAsSSE(t *testing.T) {
	f := newFake()
	f.happens = make(chan api.Event)
	f.events = []api.Event{{ID: "boot.6", Type: api.EventMark}}
	srv := serve(t, f, nil)
	res, lines := stream(t, srv.URL+"/v1/events?type=task,node.failed,alarm.*&job=web&task=web.0@2&node=n1&after=boot.5",
		"Last-Event-ID", "boot.6")
	equal(t, "status", res.StatusCode, 200)
	equal(t, "type", res.Header.Get("Content-Type"), "text/event-stream")
	equal(t, "how soon to be back", frame(t, lines), []string{"retry: 2000"})
	equal(t, "a mark is no event", frame(t, lines), []string{"id: boot.6", ": ping"})
	e := oneEvent()
	e.Message = "line\nbreak <b>\u2028"
	f.happens <- e
	got := frame(t, lines)
	equal(t, "lines of an event", len(got), 3)
	equal(t, "its id and type", got[:2], []string{"id: boot.7", "event: task.running"})
	data, ok := strings.CutPrefix(got[2], "data: ")
	var read api.Event
	equal(t, "its data", ok, true)
	equal(t, "error", json.Unmarshal([]byte(data), &read), nil)
	equal(t, "the event", read, e)
	f.happens <- api.Event{ID: "boot.9", Type: api.EventReset}
	equal(t, "a reset", frame(t, lines)[:2], []string{"id: boot.9", "event: reset"})
	equal(t, "filter", f.wanted[0], api.EventFilter{After: "boot.6", Job: "web", Task: "web.0@2", Node: "n1", Follow: true,
		Types: []api.EventType{"task", api.EventNodeFailed, "alarm"}})
}

func TestEventsAsLines(t *testing.T) {
	f := newFake()
	f.events = []api.Event{oneEvent()}
	srv := serve(t, f, nil)
	res, body := ask(t,
		request(t, "GET", srv.URL+"/v1/events?follow=false&since=2026-01-02T12:00:00Z", "", "Accept", "text/html, application/x-ndjson"))
	equal(t, "type", res.Header.Get("Content-Type"), "application/x-ndjson")
	equal(t, "body", body,
		`{"id":"boot.7","type":"task.running","time":"2026-01-02T12:00:00.123456789Z","seen":"2026-01-02T12:00:00.124456789Z",`+
			`"mono_ns":12,"uid":"9f3ac1d2","message":"web.0@2 on n1  after 3s","job":"web","life":1,"task":"web.0","epoch":2,"node":"12D3KooWAAAAaaaa0001","node_name":"n1"}`+"\n")
	equal(t, "filter", f.wanted[0], api.EventFilter{Since: noon.Truncate(time.Minute)})
	_, _ = ask(t, request(t, "GET", srv.URL+"/v1/events?limit=9&after=a.1&until=2026-01-02T12:00:00Z", ""))
	equal(t, "filter of a page", f.wanted[1], api.EventFilter{After: "a.1", Limit: 9, Until: noon.Truncate(time.Minute)})
}

func TestEventsRefused(t *testing.T) {
	f := newFake()
	srv := serve(t, f, nil)
	for query, want := range map[string]string{
		"type=task.runing": "type=task.runing is not a type of event; did you mean task.running?",
		"type=reset":       "type=reset is not a type of event",
		"since=yesterday":  "since=yesterday is not a time",
		"follow=maybe":     "follow=maybe is neither true nor false",
		"task=web":         "task=web is not a valid task ID",
		"job=a&job=b":      "the parameter job is given 2 times",
		"upto=1h":          `unknown parameter "upto"`,
		"until=tomorrow":   "until=tomorrow is not a time",
		"limit=0":          "limit=0 must be a positive integer",
	} {
		res, body := ask(t, request(t, "GET", srv.URL+"/v1/events?"+query, ""))
		var p rest.Problem
		equal(t, "error", json.Unmarshal([]byte(body), &p), nil)
		equal(t, query, []any{res.StatusCode, p.Code, strings.ReplaceAll(p.Detail, `"`, "")},
			[]any{400, api.BadQuery, strings.ReplaceAll(want, `"`, "")})
	}
	for accept, want := range map[string]int{
		"text/html": 406, "application/json": 406, "text/event-stream;q=0": 406,
		"text/*": 200, "*/*": 200, "application/json, */*;q=0.1": 200,
	} {
		res, _ := ask(t, request(t, "GET", srv.URL+"/v1/events?follow=false", "", "Accept", accept))
		equal(t, "status for "+accept, res.StatusCode, want)
	}
	f.err = api.Errorf(api.NotReady, "stopping")
	res, _ := ask(t, request(t, "GET", srv.URL+"/v1/events", ""))
	equal(t, "an error before anything", res.StatusCode, 503)
}

// TestShutdownEndsEventStreams checks that a server ends streams of events when it shuts down.
func TestShutdownEndsEventStreams(t *testing.T) {
	f := newFake()
	f.happens = make(chan api.Event)
	l := testkit.Listen(t)
	srv := newServer(f).HTTP()
	go func() { _ = srv.Serve(l) }()
	f.events = []api.Event{oneEvent()}
	_, lines := stream(t, "http://"+l.Addr().String()+"/v1/events", "Accept", "application/x-ndjson")
	_, err := lines.ReadString('\n')
	testkit.Must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	equal(t, "shutdown", srv.Shutdown(ctx), nil) // it fails if the stream outlasts ctx
	if line, err := lines.ReadString('\n'); err == nil {
		t.Errorf("after the shutdown the stream goes on with %q", line)
	}
}

// followBeyond follows events up to b.41, and stops the node a after the event last. It returns the
// ids of all events.
func followBeyond(t *testing.T, c *rest.Client, a *httptest.Server, f api.EventFilter, last string) (got []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	enough := errors.New("enough")
	err := c.Events(ctx, f, func(e api.Event) error {
		got = append(got, e.ID)
		switch e.ID {
		case last:
			a.CloseClientConnections()
			a.Listener.Close()
		case "b.41":
			return enough
		}
		return nil
	})
	equal(t, "the reader's own error", err, enough)
	return got
}

// TestClientGoesOnAtTheNextNode stops the node that a client follows. The client must go on at the
// next node, and pass on the reset from there.
func TestClientGoesOnAtTheNextNode(t *testing.T) {
	first, second := newFake(), newFake()
	first.events, first.happens = []api.Event{numbered("a", 1), numbered("a", 2)}, make(chan api.Event)
	second.events, second.happens = []api.Event{{ID: "b.40", Type: api.EventReset},
		numbered("b", 2), numbered("b", 41)}, make(chan api.Event)
	a, b := serve(t, first, nil), serve(t, second, nil)
	c := dial(t, "", a.URL, b.URL)
	got := followBeyond(t, c, a, api.EventFilter{Follow: true, Since: noon, Job: "web"}, "a.2")
	equal(t, "events", got, []string{"a.1", "a.2", "b.40", "b.41"})
	equal(t, "asked the first", first.wanted[0], api.EventFilter{Follow: true, Since: noon, Job: "web"})
	equal(t, "asked the second", second.wanted[0], api.EventFilter{Follow: true, After: "a.2", Since: noon.Add(-time.Second), Job: "web"})

	ctx := t.Context()
	equal(t, "not followed", dial(t, "", b.URL).Events(ctx, api.EventFilter{}, func(api.Event) error { return nil }), nil)
	second.err = api.Errorf(api.Unauthorized, "no")
	err := c.Events(ctx, api.EventFilter{Follow: true}, func(api.Event) error { return nil })
	equal(t, "a refusal is not tried again", api.CodeOf(err), api.Unauthorized)
}

func TestReplayAtTheNextNodeRespectsSince(t *testing.T) {
	first, second := newFake(), newFake()
	first.events, first.happens = []api.Event{numbered("a", 1)}, make(chan api.Event)
	tooOld := numbered("b", 7)
	tooOld.Time = noon.Add(-time.Second)
	second.events, second.happens = []api.Event{tooOld, numbered("b", 1), numbered("b", 41)}, make(chan api.Event)

	a, b := serve(t, first, nil), serve(t, second, nil)
	got := followBeyond(t, dial(t, "", a.URL, b.URL), a, api.EventFilter{Follow: true, Since: noon}, "a.1")
	equal(t, "events", got, []string{"a.1", "b.41"})
}

// TestTheLatestEventComesLast has a client go on at a node that has learnt of events in another
// order. It tells of a new event before one that the client has passed on already. The client must
// repeat the known event, since the reader would otherwise take the other one for the latest.
func TestTheLatestEventComesLast(t *testing.T) {
	first, second := newFake(), newFake()
	first.events, first.happens = []api.Event{numbered("a", 1)}, make(chan api.Event)
	pending, other := numbered("b", 7), numbered("b", 1)
	pending.Type, other.ID, other.Task = api.EventTaskPending, "b.other", "web.5"
	second.events, second.happens = []api.Event{{ID: "b.40", Type: api.EventReset},
		other, pending, numbered("b", 1), numbered("b", 41)}, make(chan api.Event)
	a, b := serve(t, first, nil), serve(t, second, nil)
	got := followBeyond(t, dial(t, "", a.URL, b.URL), a, api.EventFilter{Follow: true}, "a.1")
	equal(t, "events", got, []string{"a.1", "b.40", "b.7", "b.1", "b.41"})
}

func TestContractEvents(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		e := oneEvent()
		code := 3
		e.ExitCode, e.Generation = &code, 4
		f.events = []api.Event{e, numbered("boot", 8)}
		var got []api.Event
		want := api.EventFilter{Since: noon, After: "x.1",
			Types: []api.EventType{"task", api.EventNodeLeft}, Job: "web", Task: "web.0", Node: "n 1"}
		equal(t, "error", svc.Events(t.Context(), want, func(e api.Event) error {
			got = append(got, e)
			return nil
		}), nil)
		equal(t, "events", got, f.events)
		equal(t, "filter", f.wanted[0], want)
	})
}

func TestContractWait(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		f.put(webJob())
		f.inVain.Store(true)
		waitFor := func(d time.Duration) (api.Job, bool, error) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			return svc.WaitJob(ctx, "web", api.GoalComplete)
		}
		job, reached, err := waitFor(300 * time.Millisecond)
		if job.Generation == 0 && err == nil { // on a busy machine, no answer has come by then
			job, reached, err = waitFor(patience)
		}
		equal(t, "in vain", []any{job.Name, job.Generation, reached, err}, []any{"web", uint64(1), false, nil})
		f.inVain.Store(false)
		job, reached, err = svc.WaitJob(t.Context(), "web", api.GoalRunning)
		equal(t, "reached", []any{job.Generation, reached, err}, []any{uint64(1), true, nil})
		_, _, err = svc.WaitJob(t.Context(), "none", api.GoalRunning)
		equal(t, "no job", api.CodeOf(err), api.JobNotFound)
	})
}

// TestWaitSurvivesARestart waits at a node that is first stopping, then gone, and then back.
func TestWaitSurvivesARestart(t *testing.T) {
	f := newFake()
	f.put(webJob())
	node := serve(t, f, nil).Config.Handler
	var asked atomic.Int32 // atomic, since requests on different connections are not ordered
	srv := startServer(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch asked.Add(1) {
		case 1:
			rest.NewFront(silent()).ServeHTTP(w, r) // not ready
		case 2:
			panic(http.ErrAbortHandler) // the connection breaks
		default:
			node.ServeHTTP(w, r)
		}
	})})
	job, reached, err := dial(t, "", srv.URL).WaitJob(t.Context(), "web", api.GoalRunning)
	equal(t, "after a restart", []any{job.Name, reached, err, asked.Load()}, []any{"web", true, nil, int32(3)})

	begun := time.Now()
	_, _, err = dial(t, "", testkit.Nobody(t)).WaitJob(t.Context(), "web", api.GoalRunning)
	if !errors.Is(err, rest.ErrUnreachable) || time.Since(begun) > patience {
		t.Errorf("where nobody was to begin with: got %v after %s, want %v at once", err, time.Since(begun), rest.ErrUnreachable)
	}
}

func TestWaitAsAsked(t *testing.T) {
	f := newFake()
	f.inVain.Store(true)
	f.put(webJob())
	srv := serve(t, f, nil)
	res, body := ask(t, request(t, "GET", srv.URL+"/v1/jobs/web/wait?for=complete&timeout=50ms", ""))
	var got struct {
		Name    string
		Reached *bool
	}
	equal(t, "error", json.Unmarshal([]byte(body), &got), nil)
	equal(t, "answer", []any{res.StatusCode, got.Name, *got.Reached}, []any{200, "web", false})
	for query, want := range map[string]int{"for=ever": 400, "timeout=soon": 400,
		"timeout=-1s": 400, "wait=1s": 400, "for=gone&timeout=0": 200} {
		res, _ := ask(t, request(t, "GET", srv.URL+"/v1/jobs/web/wait?"+query, ""))
		equal(t, query, res.StatusCode, want)
	}
	if calls := f.called(); !reflect.DeepEqual(calls, []string{"wait web complete", "wait web gone"}) {
		t.Errorf("calls: %v", calls)
	}
}
