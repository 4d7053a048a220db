// Package exit maps errors to the exit codes of orch, and to hints for its users.
package exit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
	"github.com/exitae337/orchestergo/gossip/presence"
)

// The exit codes. Scripts rely on them.
const (
	Done        = 0
	Error       = 1
	Usage       = 2
	NotFound    = 3
	Refused     = 4
	Waiting     = 5
	Failed      = 6
	Unreachable = 7
	Forbidden   = 8
	Incomplete  = 9   // orch logs lacks the lines of a current attempt
	NoExec      = 125 // orch exec failed; the other codes are those of the command
	Interrupted = 130
)

// A UsageError says that a command line is wrong. Its exit code is [Usage].
type UsageError struct {
	Text string
	Hint string // what to do about it; "" refers the user to the command's --help
}

func (e *UsageError) Error() string { return e.Text }

// Usagef returns a [UsageError] with a formatted text and the default hint.
func Usagef(format string, args ...any) *UsageError {
	return &UsageError{Text: fmt.Sprintf(format, args...)}
}

// A Fault is an error that no node has reported, with its exit code and what to do about it.
type Fault struct {
	Err  error
	Code int
	Hint string
}

func (f *Fault) Error() string { return f.Err.Error() }

func (f *Fault) Unwrap() error { return f.Err }

// A Status is an error that only sets the exit code. It is not printed, since the command has told the user why already.
type Status int

func (s Status) Error() string { return fmt.Sprintf("exit code %d", int(s)) }

// Code returns the exit code with which orch ends after err.
func Code(err error) int {
	var status Status
	var usage *UsageError
	var fault *Fault
	var refusal *api.Error
	switch {
	case err == nil:
		return Done
	case errors.As(err, &fault):
		return fault.Code
	case errors.As(err, &usage):
		return Usage
	case errors.As(err, &status):
		return int(status)
	case errors.As(err, &refusal):
		return refusal.Code.Info().ExitCode
	case errors.Is(err, presence.ErrWrongToken):
		return Forbidden
	case errors.Is(err, rest.ErrUnreachable), errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, rest.ErrOutcomeUnknown):
		return Unreachable
	}
	return Error
}

// Problem converts err to an error of the API, for commands that print errors as JSON.
func Problem(err error) *api.Error {
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		return refusal
	}
	e := &api.Error{Code: api.Internal, Detail: err.Error(), Hint: Hint(err)}
	switch Code(err) {
	case Usage:
		e.Code = api.BadRequest
	case Unreachable:
		e.Code = api.NodeUnreachable
	}
	return e
}

// Hint returns what the user can do about err, or "" if there is no advice.
func Hint(err error) string {
	var usage *UsageError
	var fault *Fault
	var e *api.Error
	switch {
	case errors.As(err, &fault):
		return fault.Hint
	case errors.As(err, &usage):
		return usage.Hint
	case errors.Is(err, presence.ErrWrongToken):
		return "to print the correct token, run on a node of that cluster: orch token"
	case isUnreachableOverSSH(err):
		return "select another node with --api or ORCH_API, or test the connection with: ssh USER@HOST orch nodes"
	case errors.Is(err, rest.ErrUnreachable):
		return "is the agent running? For a remote cluster, run orch context create NAME ssh://USER@HOST " +
			"and orch context use NAME, or set --api or ORCH_API. For a lab, set ORCH_API to an address from: sudo orch lab ls. " +
			"To make this host a node, run: orch start"
	case errors.Is(err, rest.ErrOutcomeUnknown):
		return "the change may still take effect; to check, run: orch jobs"
	case errors.Is(err, context.DeadlineExceeded):
		return "the request timed out; select another node with --api or ORCH_API"
	case !errors.As(err, &e):
		return ""
	case e.Code == api.Unauthorized && !errors.Is(err, rest.ErrWithheld) && e.Hint != rest.LocalUserHint: // the others are for HTTP clients
		return "set ORCH_TOKEN to an API token, or ORCH_TOKEN_FILE to the path of a token file " +
			"(to create a token, run on a node: orch api-token create NAME --role ROLE; for the admin token: orch token --api)"
	case e.Hint != "":
		return e.Hint
	}
	return refusalHint(e)
}

func isUnreachableOverSSH(err error) bool {
	unreachable, ok := errors.AsType[*rest.UnreachableError](err)
	usesSSH := func(a rest.FailedRequest) bool { return strings.HasPrefix(a.Address, ssh.Scheme) }
	return ok && slices.ContainsFunc(unreachable.Attempts, usesSSH)
}

// refusalHint returns advice for an error of the API that has none, or "".
func refusalHint(e *api.Error) string {
	switch e.Code {
	case api.JobNotFound:
		return "to list jobs, run: orch jobs"
	case api.TaskNotFound:
		return "to list tasks, run: orch ps --all"
	case api.NodeNotFound, api.AmbiguousName:
		return "to list nodes and their IDs, run: orch nodes"
	case api.NodeAlive:
		return "to move the node's tasks, use: orch node drain; to remove the node, run on it: orch leave"
	case api.NotReady, api.ClockOff, api.TooMany:
		if e.RetryAfter > 0 {
			return "try again in " + output.Span(e.RetryAfter)
		}
		return "try again, or select another node with --api or ORCH_API"
	}
	return ""
}
