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

// MaxExec is how many bytes the words, variables and names of an Exec can have together. Linux
// allows so many for a single word.
const MaxExec = 128 << 10

// Exec is a command that runs in a task which already runs.
type Exec struct {
	Command    []string          `json:"command"`              // the program and its arguments
	Main       bool              `json:"main,omitempty"`       // run the program of an attended task; Command is empty then
	Env        map[string]string `json:"env,omitempty"`        // more variables, besides those of the task
	User       string            `json:"user,omitempty"`       // a user of the container, or UID:GID; empty for that of the task
	Workdir    string            `json:"workdir,omitempty"`    // an absolute path; empty for the directory of the task
	Privileged bool              `json:"privileged,omitempty"` // all capabilities; only on nodes that allow privileged containers
	Stdin      bool              `json:"stdin,omitempty"`      // the command reads what the client sends; otherwise it reads nothing
	TTY        bool              `json:"tty,omitempty"`        // the command has a terminal, which has only one stream of output
	Rows       int               `json:"rows,omitempty"`       // the height of the terminal
	Cols       int               `json:"cols,omitempty"`       // its width
	Detach     bool              `json:"detach,omitempty"`     // answer once the command has started; it runs on, and its output is dropped
	Archive    *Archive          `json:"archive,omitempty"`    // copy files, and run no command
}

// Validate returns an Invalid error with all that is wrong with e if no node could run it, or nil.
func (e Exec) Validate() error {
	var bad fieldErrors
	size := 0
	words := append([]string{e.User, e.Workdir}, e.Command...)
	if e.Archive != nil {
		e.validateArchive(&bad)
		words = append(words, e.Archive.Path)
	} else {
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

// validateProgram adds to bad what is wrong with the program that e runs.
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

// maxTerminal is the largest height and width of a terminal that a kernel can store.
const maxTerminal = 1<<16 - 1

// ExecClient is who runs a command, and what is connected to the command. The reader may be in use
// for a while after the command has ended. The writers are not. Two goroutines may use them at once.
type ExecClient struct {
	Name    string             // for the log of the node
	Stdin   io.Reader          // used if the Exec has Stdin
	Stdout  io.Writer          // also has the output of a terminal
	Stderr  io.Writer          // unused with a terminal
	Control <-chan ExecControl // may be nil; it is never closed
}

// ExecControl changes the size of a command's terminal, or sends the command a signal.
type ExecControl struct {
	Rows   int    `json:"rows,omitempty"`
	Cols   int    `json:"cols,omitempty"`
	Signal string `json:"signal,omitempty"` // one of ExecSignals
}

// ExecSignals returns the signals that a command can be sent.
func ExecSignals() []string { return []string{"INT", "TERM", "HUP", "QUIT", "KILL"} }

// Exit codes of commands that did not run, as shells and Docker have them.
const (
	ExitCannotInvoke = 126
	ExitNoCommand    = 127
)

// ExecEnd is how a command ended.
type ExecEnd struct {
	ExitCode int    `json:"exit_code"`        // 128 and the number of the signal if a signal ended it
	Reason   string `json:"reason,omitempty"` // why it did not run at all; the exit code is 126 or 127 then
}

// ExecEntry is one line of the answer to a command, as JSON: some output, or how it ended.
type ExecEntry struct {
	Stream  string  `json:"stream,omitempty"`   // stdout or stderr
	Data    *string `json:"data,omitempty"`     // output; it need not end with a line
	DataB64 string  `json:"data_b64,omitempty"` // the output in Base64, if it is not valid UTF-8
	// End is only in the last line. If the answer ends without one, the connection broke.
	End   *ExecEnd `json:"end,omitempty"`
	Error string   `json:"error,omitempty"` // instead of End: why it is not known how the command ended
	Code  Code     `json:"code,omitempty"`  // the code of the error
	Hint  string   `json:"hint,omitempty"`  // what to do about it
}

// ExecOutput returns the JSON of an ExecEntry with output of a stream.
func ExecOutput(stream string, output []byte) ([]byte, error) {
	e := ExecEntry{Stream: stream}
	if text := string(output); utf8.ValidString(text) {
		e.Data = &text
	} else {
		e.DataB64 = base64.StdEncoding.EncodeToString(output)
	}
	return json.Marshal(e)
}
