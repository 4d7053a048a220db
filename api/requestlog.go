package api

import (
	"context"
	"time"
)

// LoggedRequest is the log entry for an HTTP request to a domain. Strings are printable ASCII, with other bytes encoded as %XX. Truncated
// strings end in "...".
type LoggedRequest struct {
	Time      time.Time `json:"time,omitzero"`  // when the request finished
	Node      string    `json:"node,omitempty"` // the name of the node that the client connected to
	Client    string    `json:"client"`         // the original client address, even behind a trusted proxy
	Method    string    `json:"method"`
	Scheme    string    `json:"scheme"` // the scheme used to connect to the node: http or https
	Host      string    `json:"host"`
	Path      string    `json:"path"`
	Query     string    `json:"query,omitempty"` // logged only in with-queries mode
	Protocol  string    `json:"protocol"`        // such as HTTP/2.0
	UserAgent string    `json:"user_agent,omitempty"`
	Status    int       `json:"status"`  // the HTTP status; 101 for a WebSocket, 499 if the client disconnected first
	Bytes     int64     `json:"bytes"`   // the size of the task's response body
	Seconds   float64   `json:"seconds"` // the duration of the request
	Project   string    `json:"project,omitempty"`
	Job       string    `json:"job,omitempty"`    // the job that owns the route; omitted if no route matched
	Task      string    `json:"task,omitempty"`   // the last backend tried: an attempt such as web.0@2, or an external server
	Reason    string    `json:"reason,omitempty"` // why the node generated the response itself, or why the response was cut short
}

// RequestLogMode controls what nodes write to their request logs.
type RequestLogMode string

// The modes of the request log.
const (
	RequestLogOn          RequestLogMode = "on"           // log every request without its query string; the default
	RequestLogWithQueries RequestLogMode = "with-queries" // include query strings, which may contain secrets
	RequestLogOff         RequestLogMode = "off"          // log nothing; existing entries are kept
)

// RequestLogSettings holds the cluster-wide settings of the request log.
type RequestLogSettings struct {
	Mode RequestLogMode `json:"mode"`
}

// Validate returns an Invalid error that lists every problem in s, or nil.
func (s RequestLogSettings) Validate() error {
	var bad fieldErrors
	if s.Mode != RequestLogOn && s.Mode != RequestLogWithQueries && s.Mode != RequestLogOff {
		bad.add("mode", "%.60q must be one of on, with-queries, off", s.Mode)
	}
	return bad.invalid("the request log settings are not valid")
}

// A RequestLogger is a Service that logs HTTP requests to its domains.
type RequestLogger interface {
	// RequestLog is like Service.Logs, but streams the requests that any node served for the named jobs and tasks. With no names and no
	// project, it includes all requests, even those that matched no route. Tail applies per node, and Streams is ignored. Each line has
	// either a Request, or a Fault that explains why its Node's requests are missing.
	RequestLog(ctx context.Context, names []string, o LogOptions, each func(LogLine) error) error
	// RequestLogSettings returns the settings of the request log.
	RequestLogSettings(ctx context.Context) (RequestLogSettings, error)
	// SetRequestLogSettings replaces the settings of the request log.
	SetRequestLogSettings(ctx context.Context, s RequestLogSettings) (RequestLogSettings, error)
}
