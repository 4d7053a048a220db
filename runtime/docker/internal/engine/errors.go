package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"regexp"
	"strings"
	"syscall"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api/mounterr"
)

// Explain turns the error of a call to the engine into one for users. ctx is the caller's context, whose error wins if it has ended.
// inner is the context that the call had, which tells whether the engine has missed a deadline.
func (e *Engine) Explain(ctx, inner context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, ErrNoAnswer), errors.Is(context.Cause(inner), ErrNoAnswer):
		return fmt.Errorf("the docker engine at %s is not responding", e.host)
	case client.IsErrConnectionFailed(err):
		return e.suggestOtherEngine(e.diagnose(ctx, err))
	}
	return &Error{message: Readable(err), err: err}
}

// suggestOtherEngine adds to an error of the default socket how to select another engine, unless this one has worked before.
// A node does not follow Docker's current context, because "docker context use" would then separate it from its containers and volumes.
func (e *Engine) suggestOtherEngine(err error) error {
	if e.host != client.DefaultDockerHost || e.Current() != nil {
		return err
	}

	name, host := currentContext()
	if strings.HasPrefix(host, "unix://") && host != e.host {
		return fmt.Errorf("%w; to use the engine of the Docker context %q, set DOCKER_HOST=%s", err, name, host)
	}
	return fmt.Errorf("%w; if the engine has another socket, set DOCKER_HOST", err)
}

// diagnose finds out why the engine cannot be reached, since the client's error does not
// say so.
func (e *Engine) diagnose(ctx context.Context, err error) error {
	path, isFile := strings.CutPrefix(e.host, "unix://")
	if !isFile {
		return &Error{message: fmt.Sprintf("cannot reach the docker engine at %s (is it running?)", e.host), err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, dialErr := new(net.Dialer).DialContext(ctx, "unix", path)
	switch {
	case dialErr == nil:
		conn.Close()
		return &Error{message: fmt.Sprintf("the docker engine at %s closed the connection", e.host), err: err}
	case errors.Is(dialErr, fs.ErrNotExist):
		return fmt.Errorf("there is no docker engine at %s: no such file (is it installed and running?)", e.host)
	case errors.Is(dialErr, fs.ErrPermission):
		return fmt.Errorf("cannot access the docker engine at %s: permission denied (run as root, or join the group that owns the socket)",
			e.host)
	case errors.Is(dialErr, syscall.ECONNREFUSED):
		return fmt.Errorf("the docker engine at %s is not running: connection refused", e.host)
	}
	return fmt.Errorf("cannot reach the docker engine at %s: %w", e.host, dialErr)
}

// Error is an error of the engine, with a message for people.
type Error struct {
	message string
	err     error
}

// Error returns the message.
func (e *Error) Error() string { return e.message }

// Unwrap returns the client's error.
func (e *Error) Unwrap() error { return e.err }

var (
	portTaken  = regexp.MustCompile(`Bind for \S*?:(\d+) failed: port is already allocated`)
	portInUse  = regexp.MustCompile(`listen (tcp|udp)\S* \S*:(\d+): bind: address already in use`)
	portBound  = regexp.MustCompile(`host port(?: for)? (?:\[[^\]]+\]|[0-9.]+):(\d+)\S*/(tcp|udp): address already in use`) // since Docker 28
	noAddress  = regexp.MustCompile(`(?:listen \S+|host port(?: for)?) (\[[^\]]+\]|[0-9.]+):(\d+)\b.*: cannot assign requested address`)
	cannotExec = regexp.MustCompile(`exec: ("[^"]*": .*?)(: unknown)?$`)
)

// Readable returns the message for an error of the engine. Errors that users often meet, such as a port in use, get plain words. Others
// keep their text, without mount options and the prefix that Docker's client adds.
func Readable(err error) string {
	s := strings.TrimPrefix(err.Error(), "Error response from daemon: ")
	s = mounterr.WithoutOptions(s)
	if m := portTaken.FindStringSubmatch(s); m != nil {
		return fmt.Sprintf("port %s is in use on this node by another container", m[1])
	}
	if m := portInUse.FindStringSubmatch(s); m != nil {
		return fmt.Sprintf("port %s/%s is in use on this node by another program", m[2], m[1])
	}
	if m := portBound.FindStringSubmatch(s); m != nil {
		return fmt.Sprintf("port %s/%s is in use on this node by another program", m[1], m[2])
	}
	if strings.Contains(s, "failed to listen on TCP socket: address already in use") { // Docker does not say which port
		return "a port of this task is in use on this node by another program"
	}
	if m := noAddress.FindStringSubmatch(s); m != nil {
		return fmt.Sprintf("port %s cannot be published on %s: this node does not have that address", m[2], strings.Trim(m[1], "[]"))
	}
	if strings.Contains(s, DiskFull) {
		return "the docker engine's disk is full: " + s
	}
	if strings.Contains(s, "error setting rlimit") && strings.Contains(s, "operation not permitted") {
		return "a ulimit of this task exceeds the maximum of this node's docker engine: lower the ulimit"
	}
	if strings.Contains(s, "could not select device driver") {
		return "this node's docker engine cannot provide GPUs to containers: NVIDIA GPUs require the NVIDIA Container Toolkit"
	}
	if m := cannotExec.FindStringSubmatch(s); m != nil {
		return "cannot run " + m[1]
	}
	return s
}

// DiskFull is the text in the engine's errors when its disk is full.
const DiskFull = "no space left on device"

// ErrNoAnswer is the cause of a context that has ended because the engine missed a deadline of the driver, and not one of the driver's
// caller.
var ErrNoAnswer = errors.New("no answer")

// kindError is an error that also matches kind in errors.Is. The text of kind is not part of its message.
type kindError struct {
	kind, err error
}

func (e kindError) Error() string { return e.err.Error() }

func (e kindError) Unwrap() error { return e.err }

func (e kindError) Is(target error) bool { return target == e.kind }

// WithKind returns an error with the message of err that matches both err and kind in [errors.Is].
func WithKind(kind, err error) error { return kindError{kind, err} }

// IsAnswer reports whether err is an error that the engine has sent, as opposed to a failure to reach the engine or to get its answer.
func IsAnswer(err error) bool {
	return cerrdefs.IsNotFound(err) || cerrdefs.IsConflict(err) || cerrdefs.IsInvalidArgument(err) || cerrdefs.IsInternal(err)
}
