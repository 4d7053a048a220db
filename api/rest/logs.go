package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

var (
	grepParam = parameter{name: "grep", schema: schema{Type: "string", MaxLength: api.MaxGrep},
		about: "only lines that contain this text (not a regular expression); case-insensitive unless the text has " +
			"capitals; applied before tail"}
	streamParam = parameter{name: "stream", schema: schema{Type: "string"},
		about: "stdout, stderr, or both separated by a comma"}
	tailParam = parameter{name: "tail", schema: schema{Type: "string"},
		about: "the number of most recent lines per task, or all, which is the default"}
	timestampsParam = parameter{name: "timestamps", schema: schema{Type: "boolean"},
		about: "prefix each line of text with an RFC 3339 timestamp"}
)

// logQuery lists the parameters common to all log routes.
var logQuery = []parameter{followParam, tailParam, sinceParam, untilParam, streamParam, timestampsParam, grepParam}

// Routes for logs. Logs can contain secrets, so a deploy token can read only the logs of its own projects.
var (
	getTaskLogs = route{
		id: "getTaskLogs", method: "GET", path: "/v1/tasks/{id}/logs",
		rights: rights{read: yes, deploy: ownJobs},
		query:  logQuery,
		out:    api.LogEntry{}, media: textOrLines, handle: (*Server).logsOfOne,
		fails: logErrors,
		about: "get task logs; tail=N|all, since and until=10m|RFC 3339|Unix time, stream=stdout,stderr, follow, timestamps, grep=TEXT",
	}
	getJobLogs = route{
		id: "getJobLogs", method: "GET", path: "/v1/jobs/{name}/logs",
		rights: rights{read: yes, deploy: ownJobs},
		query:  logQuery,
		out:    api.LogEntry{}, media: textOrLines, handle: (*Server).logsOfOne,
		fails: logErrors,
		about: "get the logs of all tasks of a job, ordered by time",
	}
	getLogs = route{
		id: "getLogs", method: "GET", path: "/v1/logs",
		rights: rights{read: yes, deploy: ownLogs},
		query:  append([]parameter{nameParam, projectParam}, logQuery...),
		out:    api.LogEntry{}, media: textOrLines, handle: (*Server).logsOfSeveral,
		fails: logErrors,
		about: "get the logs of several jobs and tasks, ordered by time; name=web,db.0, or project=shop for all its jobs",
	}
)

const (
	mediaLines = "application/x-ndjson" // one JSON object per line
	mediaText  = "text/plain; charset=utf-8"
	mediaJSON  = "application/json"
)

const (
	// keepAliveEvery is the keep-alive interval of an idle stream.
	keepAliveEvery = 15 * time.Second
	// maxNames is the maximum number of jobs and tasks in a log request.
	maxNames = 100
	// maxInHeader is the maximum number of nodes or tasks that one header names. By default, nginx allows 4 KiB for all headers.
	maxInHeader = 20
	// holdFaults is how long the header of a followed log waits for more faults after the first one.
	holdFaults = 250 * time.Millisecond
)

// headerBuffering is set to "no" to disable response buffering in nginx.
const headerBuffering = "X-Accel-Buffering"

// headerLogFaults is the trailer that lists the tasks whose logs could not be read. In a text body, the list would look like task output.
const headerLogFaults = "Orch-Log-Faults"

// headerLogUnreachable is the header that names the nodes whose logs are missing because they were unreachable when the response began.
// Many clients and proxies drop trailers.
const headerLogUnreachable = "Orch-Log-Unreachable"

// headerLogIncomplete is the header that names the tasks whose current attempt was known to lack lines when the response began.
const headerLogIncomplete = "Orch-Log-Incomplete"

func (s *Server) logsOfOne(w http.ResponseWriter, r *http.Request) error {
	name, err := jobOrTask(r)
	if err != nil {
		return err
	}
	return s.logs(w, r, []string{name}, s.cfg.Service.Logs)
}

func (s *Server) logsOfSeveral(w http.ResponseWriter, r *http.Request) error {
	return s.logsOfNamed(w, r, s.cfg.Service.Logs)
}

// A logSource streams the output of jobs and tasks, or their requests.
type logSource func(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) error

// logsOfNamed streams the logs selected by the name or project parameter.
func (s *Server) logsOfNamed(w http.ResponseWriter, r *http.Request, read logSource) error {
	q := r.URL.Query()
	if q.Get("project") != "" {
		if q.Get("name") != "" {
			return api.Errorf(api.BadQuery,
				"the parameters name and project cannot be combined: name the jobs, or omit name to get all jobs of the project")
		}
		return s.logs(w, r, nil, read)
	}
	names := strings.Split(q.Get("name"), ",")
	if names[0] == "" || len(names) > maxNames {
		return api.Errorf(api.BadQuery,
			"the parameter name must list 1 to %d jobs or tasks, such as web,db.0, unless project is set", maxNames)
	}
	return s.logs(w, r, names, read)
}

// logs streams the logs of jobs and tasks. The status is sent with the first line, so earlier failures get a normal error response. A later
// error is sent as the last JSON line. A text response cannot carry an error, so its connection is aborted instead. That also
// happens after its last line if it is incomplete, and its header did not say so.
func (s *Server) logs(w http.ResponseWriter, r *http.Request, names []string, read logSource) error {
	q := r.URL.Query()
	opts, err := logOptions(q, time.Now())
	if err != nil {
		return err
	}
	out := &lineWriter{w: w, rc: http.NewResponseController(w), json: acceptsLines(r), flush: opts.Follow}
	out.times, err = boolParameter(q, "timestamps")
	if err != nil {
		return err
	}
	if r.Method == http.MethodHead {
		return s.logsHead(r, names, out)
	}
	ctx, end, err := s.beginStream(r, out.rc)
	if err != nil {
		return err
	}
	defer end()

	err = func() error {
		defer out.keepAlive()()
		return read(ctx, names, opts, out.line)
	}()
	out.sendHeld()
	if ctx.Err() != nil { // the node is shutting down, or the client has disconnected
		err = refusalOr(ctx, api.Errorf(api.NotReady, "the node is shutting down"))
	}
	if err == nil && !opts.Follow {
		err = out.unannounced()
	}
	if err != nil && (!out.begun || !out.json) {
		_ = out.end()
		return err
	}
	out.begin()
	if err != nil {
		_ = out.entry(api.LogLine{Fault: asError(err)})
	}
	out.trailer()
	return nil
}

// logsHead handles a HEAD request: it checks that the jobs and tasks exist.
func (s *Server) logsHead(r *http.Request, names []string, out *lineWriter) error {
	if project := r.URL.Query().Get("project"); project != "" {
		jobs, err := s.cfg.Service.Jobs(r.Context())
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(jobs, func(j api.Job) bool { return j.Labels[api.LabelProject] == project }) {
			return api.Errorf(api.JobNotFound, "project %.80q not found", project)
		}
	}
	for _, name := range names {
		var err error
		if api.ValidJobName(name) {
			_, err = s.cfg.Service.Job(r.Context(), name)
		} else {
			_, err = s.cfg.Service.Task(r.Context(), name)
		}
		if err != nil {
			return err
		}
	}
	out.begin()
	return nil
}

// acceptsLines reports whether the Accept header explicitly lists JSON lines.
func acceptsLines(r *http.Request) bool { return acceptsByName(r, mediaLines) }

// Logs implements api.Service. If the connection is lost, Logs delivers the lines received so far and returns an error.
func (c *Client) Logs(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) error {
	q := request{query: logParameters(o), accept: mediaLines}
	rt := getLogs
	switch {
	case o.Project != "":
		q.query.Set("project", o.Project)
	case len(names) != 1:
		q.query.Set("name", strings.Join(names, ","))
	case api.ValidJobName(names[0]):
		rt, q.name = getJobLogs, names[0]
	default:
		rt, q.name = getTaskLogs, names[0]
	}
	return c.readLogs(ctx, rt, q, each)
}

// readLogs calls each for every log line in the route's response.
func (c *Client) readLogs(ctx context.Context, rt route, q request, each func(api.LogLine) error) error {
	res, err := rt.send(ctx, c, q)
	if err != nil {
		return err
	}
	defer res.Body.Close() // cancels the stream if it is still open
	lines := scanLines(res.Body)
	for lines.Scan() {
		if len(lines.Bytes()) == 0 {
			continue // keep-alive
		}
		var l api.LogLine
		if err := l.UnmarshalJSON(lines.Bytes()); err != nil { // json.Unmarshal would scan the line again
			return fmt.Errorf("invalid API response: %w", err)
		}
		if l.Fault != nil && l.Task == "" && l.Node == "" {
			return l.Fault
		}
		if err := each(l); err != nil {
			return err
		}
	}
	switch err := lines.Err(); {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("connection lost: %w", err)
	case err != nil:
		return fmt.Errorf("the log stream failed: %w", err)
	}
	return nil
}

// logParameters returns the query for o.
func logParameters(o api.LogOptions) url.Values {
	tail := strconv.Itoa(o.Tail)
	if o.Tail < 0 {
		tail = "all"
	}
	return parameters("tail", tail, "follow", trueOrEmpty(o.Follow), "since", timeOrEmpty(o.Since),
		"until", timeOrEmpty(o.Until), "stream", strings.Join(o.Streams, ","), "grep", o.Grep)
}
