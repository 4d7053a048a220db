package api

import (
	"context"
	"time"
)

// LoggedRequest is a request at a domain, as the request log has it. Its texts are printable ASCII, with other bytes written as %XX.
// One that was too long ends in "...".
type LoggedRequest struct {
	Time      time.Time `json:"time,omitzero"`  // when it ended
	Node      string    `json:"node,omitempty"` // the name of the node that the client has connected to
	Client    string    `json:"client"`         // its address, also behind a trusted proxy
	Method    string    `json:"method"`
	Scheme    string    `json:"scheme"` // of the connection to the node: http or https
	Host      string    `json:"host"`
	Path      string    `json:"path"`
	Query     string    `json:"query,omitempty"` // only in the mode with-queries
	Protocol  string    `json:"protocol"`        // such as HTTP/2.0
	UserAgent string    `json:"user_agent,omitempty"`
	Status    int       `json:"status"`  // 101 for a WebSocket, and 499 if the client has left before an answer
	Bytes     int64     `json:"bytes"`   // of the body that the task has answered with
	Seconds   float64   `json:"seconds"` // how long it took
	Project   string    `json:"project,omitempty"`
	Job       string    `json:"job,omitempty"`    // that has the route; missing if there is none
	Task      string    `json:"task,omitempty"`   // the attempt that was tried last, such as web.0@2, or a server outside the cluster
	Reason    string    `json:"reason,omitempty"` // why the node has answered by itself, or why the answer broke off
}

// RequestLogMode says what nodes write to their request logs.
type RequestLogMode string

// The modes of the request log.
const (
	RequestLogOn          RequestLogMode = "on"           // each request, without its query string; the default
	RequestLogWithQueries RequestLogMode = "with-queries" // also query strings, which can hold secrets
	RequestLogOff         RequestLogMode = "off"          // nothing; what was written before stays
)

// RequestLogSettings are the same for all nodes of a cluster.
type RequestLogSettings struct {
	Mode RequestLogMode `json:"mode"`
}

// Validate returns an Invalid error with all that is wrong with s.
func (s RequestLogSettings) Validate() error {
	var bad fieldErrors
	if s.Mode != RequestLogOn && s.Mode != RequestLogWithQueries && s.Mode != RequestLogOff {
		bad.add("mode", "%.60q must be one of on, with-queries, off", s.Mode)
	}
	return bad.invalid("the request log settings are not valid")
}

// A RequestLogger is a Service that logs the requests at its domains.
type RequestLogger interface {
	// RequestLog is like Service.Logs for the requests that all nodes have served for the named jobs and tasks. Without names and a project
	// it has all requests, also those that no job has a route for. Tail counts the lines of each node, and Streams is ignored. Each line has
	// a Request, or else a Fault that says why requests of its Node are missing.
	RequestLog(ctx context.Context, names []string, o LogOptions, each func(LogLine) error) error
	// RequestLogSettings returns the settings of the request log.
	RequestLogSettings(ctx context.Context) (RequestLogSettings, error)
	// SetRequestLogSettings replaces them.
	SetRequestLogSettings(ctx context.Context, s RequestLogSettings) (RequestLogSettings, error)
}
