package docker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/docker/docker/api/types/versions"
	"github.com/docker/docker/client"
)

// diskFull is in the engine's errors when its disk is full.
const diskFull = "no space left on device"

const (
	callTime  = 10 * time.Second // for an ordinary call
	checkTime = 5 * time.Second  // for a ping
	oldestAPI = "1.41"           // Docker 20.10
)

// errNoAnswer is the cause of a context whose deadline this package has set, and not the
// caller.
var errNoAnswer = errors.New("no answer")

// engine is the connection to one Docker engine. It connects when it is first used.
//
// It does not let the client negotiate the API version. The client holds a lock while it
// waits for the engine, so callers who wait for the lock would miss their deadlines.
type engine struct {
	host       string                     // the address in use
	options    []client.Opt               // of every client; tests dial an engine in memory with them
	connecting chan struct{}              // a lock of capacity 1, held while connecting
	conn       atomic.Pointer[connection] // nil while not connected
}

// connection is an engine that has answered, with what stays the same while it runs.
type connection struct {
	*client.Client
	api      string         // its API version
	cpus     int            // of its machine
	version  string         // its release, such as 27.3.1
	machine  string         // the processor, as uname names it, such as x86_64
	id       string         // of the engine; it changes when it loses its data
	root     string         // the directory of its data, on its machine
	images   imageStore     // where its images are
	snap     bool           // it was installed from snap
	rootless bool           // its networks are not those of its machine
	hostname string         // of its machine
	origins  *client.Client // speaks originAPI; nil if the engine does not
	here     bool           // this machine had the same hostname; both can change while the engine runs
	remaps   bool           // its containers have other user ids than the files in their volumes
	shares   atomic.Bool    // this agent sees its volumes
}

func newEngine(host string) (*engine, error) {
	e := &engine{host: host, connecting: make(chan struct{}, 1)}
	cli, err := e.client()
	if err != nil {
		return nil, err
	}
	e.host = cli.DaemonHost()
	return e, nil
}

// client returns a new client, which does not connect yet.
func (e *engine) client(more ...client.Opt) (*client.Client, error) {
	opts := []client.Opt{client.WithTLSClientConfigFromEnv(), client.WithHostFromEnv()}
	if e.host != "" {
		opts = append(opts, client.WithHost(e.host))
	}
	return client.NewClientWithOpts(slices.Concat(opts, e.options, more)...)
}

// connect returns the connection, and makes it if there is none. If the engine does not
// answer in time, it fails with errNoAnswer.
func (e *engine) connect(ctx context.Context) (*connection, error) {
	if l := e.conn.Load(); l != nil {
		return l, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, callTime, errNoAnswer)
	defer cancel()
	l, err := e.dial(ctx)
	if err != nil && errors.Is(context.Cause(ctx), errNoAnswer) {
		return nil, errNoAnswer
	}
	return l, err
}

// dial connects, unless another goroutine has done so meanwhile.
func (e *engine) dial(ctx context.Context) (*connection, error) {
	select {
	case e.connecting <- struct{}{}:
		defer func() { <-e.connecting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if l := e.conn.Load(); l != nil {
		return l, nil
	}
	cli, err := e.client()
	if err != nil {
		return nil, err
	}
	soon, cancel := context.WithTimeoutCause(ctx, checkTime, errNoAnswer)
	defer cancel()
	ping, err := cli.Ping(soon)
	if err != nil {
		if errors.Is(context.Cause(soon), errNoAnswer) {
			return nil, errNoAnswer
		}
		return nil, err
	}
	if versions.LessThan(ping.APIVersion, oldestAPI) {
		return nil, fmt.Errorf("the docker engine at %s is too old: it speaks API %q and orch needs %s (Docker 20.10) or later", e.host, ping.APIVersion, oldestAPI)
	}
	if ping.OSType != "" && ping.OSType != "linux" {
		return nil, fmt.Errorf("the docker engine at %s runs %s containers; orch needs linux containers", e.host, ping.OSType)
	}
	cli.NegotiateAPIVersionPing(ping)
	info, err := cli.Info(ctx)
	if err != nil {
		return nil, err
	}
	own, err := os.Hostname()
	l := &connection{Client: cli, api: ping.APIVersion, cpus: info.NCPU, version: info.ServerVersion, machine: info.Architecture, id: info.ID, root: info.DockerRootDir,
		rootless: slices.Contains(info.SecurityOptions, "name=rootless"), hostname: info.Name, here: err == nil && own == info.Name,
		remaps: slices.Contains(info.SecurityOptions, "name=userns"), images: imageStoreOf(info), snap: isSnap(info)}
	if versions.GreaterThanOrEqualTo(ping.APIVersion, originAPI) {
		if l.origins, err = e.client(client.WithVersion(originAPI)); err != nil {
			return nil, err
		}
	}
	e.conn.Store(l)
	return l, nil
}

// ping fails if the engine does not answer. It connects again if the engine was upgraded
// meanwhile and has another API version. The first time takes longer on a busy machine,
// since an engine runs programs to describe itself.
func (e *engine) ping(ctx context.Context) error {
	if _, err := e.connect(ctx); err != nil {
		return e.explain(ctx, ctx, err)
	}
	return e.do(ctx, checkTime, func(ctx context.Context, l *connection) error {
		ping, err := l.Ping(ctx)
		if err != nil || ping.APIVersion == l.api {
			return err
		}
		e.conn.CompareAndSwap(l, nil)
		_, err = e.connect(ctx)
		return err
	})
}

// do calls f with the connection. It gives up after patience, or never if that is 0.
func (e *engine) do(ctx context.Context, patience time.Duration, f func(context.Context, *connection) error) error {
	inner, cancel := context.WithCancel(ctx)
	defer cancel()
	if patience > 0 {
		inner, cancel = context.WithTimeoutCause(ctx, patience, errNoAnswer)
		defer cancel()
	}
	l, err := e.connect(inner)
	if err == nil {
		err = f(inner, l)
	}
	return e.explain(ctx, inner, err)
}

// open calls f, which starts a call with a long answer, such as a stream of events. The
// deadline is for the beginning of the answer only. The context that f gets lives until
// done is called or ctx ends.
func (e *engine) open(ctx context.Context, f func(context.Context, *connection) error) (done func(), err error) {
	inner, cancel := context.WithCancelCause(ctx)
	late := time.AfterFunc(callTime, func() { cancel(errNoAnswer) })
	l, err := e.connect(inner)
	if err == nil {
		err = f(inner, l)
	}
	if !late.Stop() && err == nil {
		err = errNoAnswer
	}
	if err != nil {
		cancel(err)
		return nil, e.explain(ctx, inner, err)
	}
	return func() { cancel(nil) }, nil
}

// explain turns the error of a call into one for people. ctx is the caller's, and inner is
// the one that the call had.
func (e *engine) explain(ctx, inner context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, errNoAnswer), errors.Is(context.Cause(inner), errNoAnswer):
		return fmt.Errorf("the docker engine at %s does not answer", e.host)
	case client.IsErrConnectionFailed(err):
		return e.diagnose(ctx, err)
	}
	return &engineError{message: readable(err), err: err}
}

// diagnose finds out why the engine cannot be reached, since the client's error does not
// say so.
func (e *engine) diagnose(ctx context.Context, err error) error {
	path, isFile := strings.CutPrefix(e.host, "unix://")
	if !isFile {
		return &engineError{message: fmt.Sprintf("cannot reach the docker engine at %s (is it running?)", e.host), err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, dialErr := new(net.Dialer).DialContext(ctx, "unix", path)
	switch {
	case dialErr == nil:
		conn.Close()
		return &engineError{message: fmt.Sprintf("the docker engine at %s closed the connection", e.host), err: err}
	case errors.Is(dialErr, fs.ErrNotExist):
		return fmt.Errorf("there is no docker engine at %s: no such file (is it installed and running?)", e.host)
	case errors.Is(dialErr, fs.ErrPermission):
		return fmt.Errorf("this user may not use the docker engine at %s: permission denied (run as root, or be in the group that owns the socket)", e.host)
	case errors.Is(dialErr, syscall.ECONNREFUSED):
		return fmt.Errorf("the docker engine at %s is not running: connection refused", e.host)
	}
	return fmt.Errorf("cannot reach the docker engine at %s: %w", e.host, dialErr)
}

// engineError is an error of the engine, with a message for people.
type engineError struct {
	message string
	err     error
}

// Error returns the message.
func (e *engineError) Error() string { return e.message }

// Unwrap returns the client's error.
func (e *engineError) Unwrap() error { return e.err }

var (
	portTaken  = regexp.MustCompile(`Bind for \S*?:(\d+) failed: port is already allocated`)
	portInUse  = regexp.MustCompile(`listen (tcp|udp)\S* \S*:(\d+): bind: address already in use`)
	portBound  = regexp.MustCompile(`host port(?: for)? (?:\[[^\]]+\]|[0-9.]+):(\d+)\S*/(tcp|udp): address already in use`) // since Docker 28
	noAddress  = regexp.MustCompile(`(?:listen \S+|host port(?: for)?) (\[[^\]]+\]|[0-9.]+):(\d+)\b.*: cannot assign requested address`)
	cannotExec = regexp.MustCompile(`exec: ("[^"]*": .*?)(: unknown)?$`)
)

// readable explains errors of the engine that users often meet. Others it returns as they
// are, without the client's prefix.
func readable(err error) string {
	s := strings.TrimPrefix(err.Error(), "Error response from daemon: ")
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
	if strings.Contains(s, diskFull) {
		return "the docker engine's disk is full: " + s
	}
	if strings.Contains(s, "error setting rlimit") && strings.Contains(s, "operation not permitted") {
		return "a ulimit of this task is higher than the docker engine of this node can set: lower it"
	}
	if strings.Contains(s, "could not select device driver") {
		return "the docker engine of this node cannot give GPUs to containers: for those of NVIDIA, it needs the NVIDIA Container Toolkit"
	}
	if m := cannotExec.FindStringSubmatch(s); m != nil {
		return "cannot run " + m[1]
	}
	return s
}
