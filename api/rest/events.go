package rest

import (
	"bytes"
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

const mediaEvents = "text/event-stream"

// eventTimeout is how long a write to a reader of events can take before the stream ends.
const eventTimeout = 30 * time.Second

// events streams events as server-sent events or, if Accept asks for them, as JSON lines. When the
// node shuts down, it ends the stream, and the client can go on at another node.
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
	return out.begin() // if it has begun, the client has gone, or sees that the stream has ended
}

// eventFilter reads which events a request asks for. Browsers send Last-Event-ID when they connect
// again.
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
			return f, api.Errorf(api.BadQuery, "task=%.80q is not a task", f.Task).WithHint("write web.3, or web.3@2 for one attempt")
		}
	}
	return f, nil
}

// unknownType returns the error for a type of event that does not exist.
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

// An eventWriter writes events as they come.
type eventWriter struct {
	w     http.ResponseWriter
	rc    *http.ResponseController
	media string
	begun bool
	buf   bytes.Buffer
}

// begin sends the header, unless it is sent already, and tells browsers to connect again after 2 s
// if the stream breaks.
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

// event writes e. It fails if the client is gone, or does not read.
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
	if err := enc.Encode(e); err != nil {
		return fmt.Errorf("encode an event: %w", err)
	}
	if o.media == mediaEvents {
		o.buf.WriteByte('\n')
	}
	return o.flush()
}

func (o *eventWriter) flush() error {
	_ = o.rc.SetWriteDeadline(time.Now().Add(eventTimeout)) // a recorder in tests has none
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
