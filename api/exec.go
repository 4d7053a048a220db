package api

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

// MaxExec is the maximum combined size in bytes of an Exec's command, environment variables, user and paths. It equals the Linux limit for
// a single argument.
const MaxExec = 128 << 10

// Exec is a command to run in a running task.
type Exec struct {
	Command    []string          `json:"command"`              // the program and its arguments
	Main       bool              `json:"main,omitempty"`       // run the main command of an attended task; Command must be empty
	Env        map[string]string `json:"env,omitempty"`        // environment variables to add to the task's environment
	User       string            `json:"user,omitempty"`       // a user in the container, or UID:GID; defaults to the task's user
	Workdir    string            `json:"workdir,omitempty"`    // an absolute path; defaults to the task's working directory
	Privileged bool              `json:"privileged,omitempty"` // run with all capabilities; the node must allow privileged containers
	Stdin      bool              `json:"stdin,omitempty"`      // attach the client's input to stdin; otherwise stdin is empty
	TTY        bool              `json:"tty,omitempty"`        // allocate a pseudo-terminal, which merges stdout and stderr
	Rows       int               `json:"rows,omitempty"`       // the height of the terminal
	Cols       int               `json:"cols,omitempty"`       // the width of the terminal
	Detach     bool              `json:"detach,omitempty"`     // return once the command starts; it keeps running, with output discarded
	Archive    *Archive          `json:"archive,omitempty"`    // copy files instead of running a command
	Signal     string            `json:"signal,omitempty"`     // send this signal, such as "HUP", to the task's main process instead
}

// Validate returns an Invalid error that lists all invalid fields of e, or nil. It makes only the checks that apply on every node.
func (e Exec) Validate() error {
	var bad fieldErrors
	size := 0
	words := append([]string{e.User, e.Workdir}, e.Command...)
	switch {
	case e.Signal != "":
		e.validateSignal(&bad)
	case e.Archive != nil:
		e.validateArchive(&bad)
		words = append(words, e.Archive.Path)
	default:
		e.validateProgram(&bad)
	}
	for _, name := range slices.Sorted(maps.Keys(e.Env)) {
		if name == "" || strings.Contains(name, "=") {
			bad.add("env/"+PointerToken(name), "%.80q is not a valid variable name", name)
		}
		words = append(words, name, e.Env[name])
	}
	for _, word := range words {
		size += len(word) + 1
		if strings.ContainsRune(word, 0) || !utf8.ValidString(word) {
			bad.add("command", "%.80q has a NUL byte or is not UTF-8", word)
		}
	}
	if size > MaxExec {
		bad.add("command", "is %d bytes including environment variables; the limit is %d", size, MaxExec)
	}
	if e.Workdir != "" && !path.IsAbs(e.Workdir) {
		bad.add("workdir", "%.80q is not an absolute path", e.Workdir)
	}
	if e.Rows < 0 || e.Rows > maxTerminal || e.Cols < 0 || e.Cols > maxTerminal {
		bad.add("rows", "rows and cols must be from 0 to %d", maxTerminal)
	}
	return bad.invalid("the command is not valid")
}

// validateProgram adds the validation errors of e's command to bad.
func (e Exec) validateProgram(bad *fieldErrors) {
	if e.Main && len(e.Command) > 0 {
		bad.add("command", "cannot be combined with main, which uses the task's own command")
	}
	if !e.Main && (len(e.Command) == 0 || e.Command[0] == "") {
		bad.add("command", "must begin with the name of a program")
	}
	if e.Detach && (e.Main || e.Stdin || e.TTY) {
		bad.add("detach", "cannot be combined with main, stdin or tty")
	}
}

// validateSignal adds the validation errors of e to bad. e.Signal must not be empty.
func (e Exec) validateSignal(bad *fieldErrors) {
	if !signalName.MatchString(strings.ToUpper(e.Signal)) {
		bad.add("signal", "invalid signal %.40q: expected a name such as SIGHUP, or a number", e.Signal)
	}

	runs := len(e.Command) > 0 || e.Main || e.Detach || e.Stdin || e.TTY || e.Privileged
	if runs || e.Archive != nil || len(e.Env) > 0 || e.User != "" || e.Workdir != "" {
		bad.add("signal", "cannot be combined with other fields")
	}
}

// maxTerminal is the largest height and width of a terminal that a kernel can store.
const maxTerminal = 1<<16 - 1

// ExecClient identifies the caller of a command and holds the command's streams. Stdin may still be read for a while after the command
// exits, but Stdout and Stderr are not written after that. Two goroutines may use the writers concurrently.
type ExecClient struct {
	Name    string             // identifies the caller in the node's log
	Stdin   io.Reader          // used only if Exec.Stdin is set
	Stdout  io.Writer          // also receives terminal output
	Stderr  io.Writer          // unused with a terminal
	Control <-chan ExecControl // may be nil; it is never closed
}

// ExecControl resizes a command's terminal, or sends a signal to the command.
type ExecControl struct {
	Rows   int    `json:"rows,omitempty"`
	Cols   int    `json:"cols,omitempty"`
	Signal string `json:"signal,omitempty"` // one of ExecSignals
}

// ExecSignals returns the signals that can be sent to a command.
func ExecSignals() []string { return []string{"INT", "TERM", "HUP", "QUIT", "KILL"} }

// Exit codes for a command that could not be started. Shells and Docker use the same values.
const (
	ExitCannotInvoke = 126
	ExitNoCommand    = 127
)

// ExecEnd is the exit status of a command.
type ExecEnd struct {
	ExitCode int    `json:"exit_code"`        // the exit code; 128 plus the signal number if a signal terminated the command
	Reason   string `json:"reason,omitempty"` // why the command could not be started, in which case the exit code is 126 or 127
}

// ExecEntry is one JSON line of an exec response. It contains either output or the command's exit status.
type ExecEntry struct {
	Stream  string  `json:"stream,omitempty"`   // stdout or stderr
	Data    *string `json:"data,omitempty"`     // a chunk of output, which may end in the middle of a line
	DataB64 string  `json:"data_b64,omitempty"` // the output in Base64, if it is not valid UTF-8
	// End is set only in the last line. If the response ends without it, the connection was lost.
	End   *ExecEnd `json:"end,omitempty"`
	Error string   `json:"error,omitempty"` // set instead of End if the exit status is unknown, and gives the reason
	Code  Code     `json:"code,omitempty"`  // the error code
	Hint  string   `json:"hint,omitempty"`  // a suggested fix for the error
}

// ExecOutput returns a JSON-encoded ExecEntry that contains output from the given stream.
func ExecOutput(stream string, output []byte) ([]byte, error) {
	e := ExecEntry{Stream: stream}
	if text := string(output); utf8.ValidString(text) {
		e.Data = &text
	} else {
		e.DataB64 = base64.StdEncoding.EncodeToString(output)
	}
	return json.Marshal(e)
}
