package rest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

var taskParam = parameter{name: "task", schema: schema{Type: "string"},
	about: "a task (web.3) or a specific attempt (web.3@2)"}

var getEvents = route{
	id: "getEvents", method: "GET", path: "/v1/events",
	rights: allRoles,
	query:  []parameter{sinceParam, untilParam, afterParam, limitParam, typeParam, jobParam, taskParam, nodeParam, followParam},
	out:    api.Event{}, media: eventsOrLines, handle: (*Server).events,
	fails: []api.Code{api.NotReady, api.TooMany},
	about: "stream events; since=10m, after=ID, type=task,node.failed; follow=false returns only stored events, and " +
		"limit=500 returns one page",
}

const mediaEvents = "text/event-stream"

// eventTimeout is the write timeout of an event stream.
const eventTimeout = 30 * time.Second

// events streams server-sent events, or JSON lines if the Accept header requests them. The stream closes when the node shuts down, and the
// client can resume on another node.
func (s *Server) events(w http.ResponseWriter, r *http.Request) error {
	f, err := eventFilter(r, time.Now())
	if err != nil {
		return err
	}
	out := &eventWriter{w: w, rc: http.NewResponseController(w)}
	out.media = mediaEvents
	if acceptsLines(r) {
		out.media = mediaLines
	}
	if r.Method == http.MethodHead {
		return out.begin()
	}
	ctx, end, err := s.beginStream(r, out.rc)
	if err != nil {
		return err
	}
	defer end()

	err = s.cfg.Service.Events(ctx, f, out.event)
	if err != nil && !out.begun && ctx.Err() == nil {
		return err
	}
	return out.begin() // once the stream has started, closing it is the only way to report an error
}

// eventFilter parses the event filter of a request. Browsers send Last-Event-ID when they reconnect.
func eventFilter(r *http.Request, now time.Time) (api.EventFilter, error) {
	q := r.URL.Query()
	f := api.EventFilter{After: q.Get("after"), Job: q.Get("job"), Task: q.Get("task"), Node: q.Get("node"), Follow: !q.Has("limit")}
	if id := r.Header.Get("Last-Event-ID"); id != "" {
		f.After = id
	}
	var err error
	if q.Has("follow") {
		f.Follow, err = boolParameter(q, "follow")
		if err != nil {
			return f, err
		}
	}
	f.Limit, err = limitParameter(q)
	if err != nil {
		return f, err
	}
	f.Since, err = timeParameter(q, "since", now)
	if err != nil {
		return f, err
	}
	f.Until, err = timeParameter(q, "until", now)
	if err != nil {
		return f, err
	}
	for word := range strings.SplitSeq(q.Get("type"), ",") {
		t := api.EventType(strings.TrimSuffix(strings.TrimSpace(word), ".*"))
		switch {
		case t == "":
		case api.KnownEventType(t):
			f.Types = append(f.Types, t)
		default:
			return f, unknownType(string(t))
		}
	}
	if f.Task != "" {
		if _, err := api.ParseTaskID(f.Task); err != nil {
			return f, api.Errorf(api.BadQuery, "task=%.80q is not a valid task ID", f.Task).WithHint("use web.3, or web.3@2 for a specific attempt")
		}
	}
	return f, nil
}

// unknownType returns the error for an unknown event type.
func unknownType(t string) error {
	var names []string
	for _, known := range api.EventTypes() {
		family, _, _ := strings.Cut(string(known), ".")
		if !slices.Contains(names, family) {
			names = append(names, family)
		}
		names = append(names, string(known))
	}
	return api.Errorf(api.BadQuery, "type=%.40q is not a type of event%s", t, didYouMean(t, names)).
		WithHint("the types are %s", strings.Join(names, ", "))
}

// eventParameters returns the query for f.
func eventParameters(f api.EventFilter) url.Values {
	var types []string
	for _, t := range f.Types {
		types = append(types, string(t))
	}
	q := parameters("after", f.After, "job", f.Job, "task", f.Task, "node", f.Node, "since",
		timeOrEmpty(f.Since), "until", timeOrEmpty(f.Until), "type", strings.Join(types, ","))
	if !f.Follow {
		q.Set("follow", "false")
	}
	if f.Limit > 0 {
		q.Set("limit", strconv.Itoa(f.Limit))
	}
	return q
}

// An eventWriter streams events to the client.
type eventWriter struct {
	w     http.ResponseWriter
	rc    *http.ResponseController
	media string
	begun bool
	buf   bytes.Buffer
}

// begin sends the response header on the first call. It also sets the browser's reconnection delay to two seconds.
func (o *eventWriter) begin() error {
	if o.begun {
		return nil
	}
	o.begun = true
	o.w.Header().Set("Content-Type", o.media)
	o.w.Header().Set(headerBuffering, "no")
	o.w.WriteHeader(http.StatusOK)
	if o.media == mediaEvents {
		o.buf.WriteString("retry: 2000\n\n")
	}
	return o.flush()
}

// event writes e. It fails if the client has disconnected or stopped reading.
func (o *eventWriter) event(e api.Event) error {
	if err := o.begin(); err != nil {
		return err
	}
	if o.media == mediaEvents {
		fmt.Fprintf(&o.buf, "id: %s\n", e.ID)
		if e.Type == api.EventMark { // browsers do not report this as an event, but remember the id
			o.buf.WriteString(": ping\n\n")
			return o.flush()
		}
		fmt.Fprintf(&o.buf, "event: %s\ndata: ", e.Type)
	}
	enc := json.NewEncoder(&o.buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(readerOf(o.w).Apply(e)); err != nil {
		return fmt.Errorf("cannot encode an event: %w", err)
	}
	if o.media == mediaEvents {
		o.buf.WriteByte('\n')
	}
	return o.flush()
}

func (o *eventWriter) flush() error {
	_ = o.rc.SetWriteDeadline(time.Now().Add(eventTimeout)) // test recorders do not support deadlines
	_, err := o.w.Write(o.buf.Bytes())
	o.buf.Reset()
	if err != nil {
		return err
	}
	if err := o.rc.Flush(); !errors.Is(err, http.ErrNotSupported) { // a recorder, or a wrapper without Flush
		return err
	}
	return nil
}

// Limits of a client that follows events or waits for a job.
const (
	streamTimeout  = 3 * keepAliveEvery     // idle timeout of an event stream
	responseMargin = 200 * time.Millisecond // time reserved before the deadline for the response to a wait
	maxUIDs        = 10_000                 // recent events remembered for deduplication; as many as a node can repeat
	retryPause     = 250 * time.Millisecond // delay between retries
	retryGiveUp    = 30 * time.Second       // how long to retry while no node responds
)

// Events implements api.Service.
//
// If a followed stream is interrupted, Events reconnects to the same node, or to the next node if that fails. After switching nodes, it
// delivers the missed events that the new node has stored, preceded by an [api.EventReset] if they may be incomplete. Events fails if no
// node is reachable for 30 seconds.
//
// Duplicates are skipped, with one exception. Nodes may see events in different orders, so after a new event for a task, job or node,
// duplicates for the same object are delivered again. This ensures that the last event delivered is the most recent.
func (c *Client) Events(ctx context.Context, f api.EventFilter, each func(api.Event) error) error {
	var lost time.Time  // when reconnecting first failed; reset after a successful connection
	var passed []string // UIDs of recently delivered events
	since := f.Since
	for isResumed := false; ; isResumed = true {
		begun, changed := false, map[string]bool{} // the tasks, jobs and nodes with new events in this stream
		err := c.readEvents(ctx, f, func(e api.Event) error {
			f.After = e.ID
			f.Since = e.Time.Add(-time.Second)
			begun = true
			if e.UID != "" {
				if isResumed && e.Time.Before(since) {
					return nil // another node's replay can begin earlier than the caller has asked for
				}

				subject := cmp.Or(e.Task, e.Job, string(e.Node))
				if !changed[subject] && slices.Contains(passed, e.UID) {
					return nil
				}
				changed[subject] = true
				passed = append(passed[max(0, len(passed)-maxUIDs):], e.UID)
			}
			if err := each(e); err != nil {
				return &stopped{err}
			}
			return nil
		})
		var stop *stopped
		var refused *api.Error
		switch {
		case errors.As(err, &stop):
			return stop.err
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && !f.Until.IsZero() && !time.Now().Before(f.Until):
			return nil
		case !f.Follow, errors.As(err, &refused) && refused.Code != api.NotReady:
			return err
		case begun:
			lost = time.Time{}
		case lost.IsZero():
			lost = time.Now()
		case time.Since(lost) > retryGiveUp:
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryPause):
		}
	}
}

// stopped wraps an error from the caller's callback to distinguish it from stream errors.
type stopped struct{ err error }

func (s *stopped) Error() string { return s.err.Error() }

// readEvents reads one stream of events to its end.
func (c *Client) readEvents(ctx context.Context, f api.EventFilter, each func(api.Event) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dead := time.AfterFunc(streamTimeout, cancel)
	defer dead.Stop()
	res, err := getEvents.send(ctx, c, request{query: eventParameters(f), accept: mediaLines})
	if err != nil {
		return err
	}
	defer res.Body.Close() // cancels the stream if it is still open
	lines := scanLines(res.Body)
	for lines.Scan() {
		dead.Reset(streamTimeout)
		var e api.Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil || e.Type == "" {
			return fmt.Errorf("events: invalid API response: %.200q", lines.Text())
		}
		if err := each(e); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("events: connection lost: %w", err)
	}
	return nil
}
