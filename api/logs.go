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
	Follow  bool      // go on with new lines
	Tail    int       // only this many of the last lines of each task, not counting new ones; all if negative
	Since   time.Time // only lines written at this time or later, unless zero
	Until   time.Time // only lines written until this time, unless zero; Follow ends then
	Streams []string  // "stdout", "stderr"; both if empty
	// Grep selects the lines that have this text, and Tail counts only those. If the text has no
	// capitals, they do not matter in the lines either. It is no regular expression.
	Grep string `json:",omitempty"`
	// Project stands for the names of all jobs of this project. With Follow, it includes those that
	// are added meanwhile.
	Project string `json:",omitempty"`
}

// MaxGrep is the longest text, in bytes, that can be searched for in logs.
const MaxGrep = 512

// ValidateGrep returns why no line can have the text, or nil.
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

// LogLine is one line that a task has written. If it has a Fault, it says instead why lines of
// the task are missing.
type LogLine struct {
	Time    time.Time
	Task    string
	Epoch   uint64
	Node    string // the name of the node
	Stream  string
	Line    string // the bytes that the task has written, without the newline
	Partial bool   // the next LogLine of this task and stream continues the line
	Fault   *Error // why no lines of Task, or no further ones, can be read from Node
	// Request is what Line describes, in the request log.
	Request *LoggedRequest
}

// LogEntry is a line of the logs as JSON. It has what the task has written as line or line_b64, or
// else an error.
type LogEntry struct {
	Time    *time.Time `json:"time,omitempty"`
	Task    string     `json:"task,omitempty"`
	Epoch   uint64     `json:"epoch,omitempty"`
	Node    string     `json:"node,omitempty"` // the name of the node
	Stream  string     `json:"stream,omitempty"`
	Line    *string    `json:"line,omitempty"`     // without the newline
	LineB64 string     `json:"line_b64,omitempty"` // the line in Base64, if it is not valid UTF-8
	Partial bool       `json:"partial,omitempty"`  // the next entry of this task and stream continues the line
	// Error says why lines of the task are missing or, without task and node, why the whole stream ends here.
	Error string `json:"error,omitempty"`
	Code  Code   `json:"code,omitempty"` // the code of the error
	Hint  string `json:"hint,omitempty"` // what to do about it
	// Request is what the line describes, in the request log.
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
