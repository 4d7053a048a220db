package api

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

// LogOptions selects log lines.
type LogOptions struct {
	Follow  bool      // keep streaming new lines
	Tail    int       // the number of existing lines to return from the end of each task's log; all if negative
	Since   time.Time // only lines written at this time or later, unless zero
	Until   time.Time // only lines written up to this time, unless zero; Follow stops at this time
	Streams []string  // "stdout", "stderr"; both if empty
	// Grep selects the lines that contain this literal text, which is not a regular expression. The match is case-insensitive unless the
	// text contains an uppercase letter. Tail counts only matching lines.
	Grep string `json:",omitempty"`
	// Project selects all jobs of this project. With Follow, it includes jobs that are added while the stream is open.
	Project string `json:",omitempty"`
}

// MaxGrep is the maximum length of [LogOptions.Grep], in bytes.
const MaxGrep = 512

// ValidateGrep returns a BadQuery error if text is too long, contains a newline, or is not valid UTF-8.
func ValidateGrep(text string) error {
	switch {
	case len(text) > MaxGrep:
		return Errorf(BadQuery, "the search text is %d bytes; the limit is %d", len(text),
			MaxGrep)
	case strings.Contains(text, "\n"):
		return Errorf(BadQuery, "the search text must not contain a line break, because lines are searched one at a time")
	case !utf8.ValidString(text):
		return Errorf(BadQuery, "the search text is not valid UTF-8")
	}
	return nil
}

// LogLine is one line of a task's output. If Fault is set, it instead reports why some of the task's lines are missing.
type LogLine struct {
	Time    time.Time
	Task    string
	Epoch   uint64
	Node    string // the name of the node
	Stream  string
	Line    string // the bytes that the task has written, without the newline
	Partial bool   // the next LogLine of this task and stream continues the line
	Fault   *Error // why the logs of Task, or the rest of them, cannot be read from Node
	// Incomplete indicates that Fault concerns a current attempt, or one that the caller has named. Other faults are only notes.
	Incomplete bool
	// Request is the request that Line describes. It is set only in the request log.
	Request *LoggedRequest
}

// LogEntry is the JSON form of a log line. It contains either the task's output, in line or line_b64, or an error.
type LogEntry struct {
	Time    *time.Time `json:"time,omitempty"`
	Task    string     `json:"task,omitempty"`
	Epoch   uint64     `json:"epoch,omitempty"`
	Node    string     `json:"node,omitempty"` // the name of the node
	Stream  string     `json:"stream,omitempty"`
	Line    *string    `json:"line,omitempty"`     // the line, without the trailing newline
	LineB64 string     `json:"line_b64,omitempty"` // the line in Base64, if it is not valid UTF-8
	Partial bool       `json:"partial,omitempty"`  // the next entry of this task and stream continues the line
	// Error explains why some of the task's lines are missing. If task and node are not set, it explains why the whole stream ended.
	Error string `json:"error,omitempty"`
	Code  Code   `json:"code,omitempty"` // the error code
	Hint  string `json:"hint,omitempty"` // a suggested fix for the error
	// Incomplete indicates that the missing lines belong to a current attempt, or to one that the request has named. Without it, the error
	// of a task is only a note, such as about an earlier attempt.
	Incomplete bool `json:"incomplete,omitempty"`
	// Request is the request that the line describes. It is set only in the request log.
	Request *LoggedRequest `json:"request,omitempty"`
}

// MarshalJSON writes l as a LogEntry.
func (l LogLine) MarshalJSON() ([]byte, error) {
	e := LogEntry{Task: l.Task, Epoch: l.Epoch, Node: l.Node, Stream: l.Stream, Partial: l.Partial, Request: l.Request}
	switch {
	case l.Fault != nil:
		e.Error = l.Fault.Error()
		e.Code = l.Fault.Code
		e.Hint = l.Fault.Hint
		e.Incomplete = l.Incomplete
		return json.Marshal(e)
	case utf8.ValidString(l.Line):
		e.Line = &l.Line
	default:
		e.LineB64 = base64.StdEncoding.EncodeToString([]byte(l.Line))
	}
	e.Time = &l.Time
	return json.Marshal(e)
}

// UnmarshalJSON reads a LogEntry.
func (l *LogLine) UnmarshalJSON(b []byte) error {
	var e LogEntry
	if err := json.Unmarshal(b, &e); err != nil {
		return fmt.Errorf("cannot read a log line: %w", err)
	}
	*l = LogLine{Task: e.Task, Epoch: e.Epoch, Node: e.Node, Stream: e.Stream, Partial: e.Partial, Request: e.Request}
	if e.Time != nil {
		l.Time = *e.Time
	}
	switch {
	case e.Error != "" || e.Code != "":
		l.Fault = &Error{Code: e.Code, Detail: e.Error, Hint: e.Hint}
		l.Incomplete = e.Incomplete
	case e.Line != nil:
		l.Line = *e.Line
	default:
		line, err := base64.StdEncoding.DecodeString(e.LineB64)
		if err != nil {
			return fmt.Errorf("cannot read a log line: %w", err)
		}
		l.Line = string(line)
	}
	return nil
}
