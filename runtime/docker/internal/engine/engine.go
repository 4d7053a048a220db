// Package engine is the connection to one Docker engine. It connects on first use, gives each call a deadline, and turns the errors
// of Docker's client into messages for users. It also reads the client's config.json, for registry credentials and HTTP proxies.
package engine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/docker/docker/api/types/system"
	"github.com/docker/docker/api/types/versions"
	"github.com/docker/docker/client"
)

// How long the engine may take to answer.
const (
	CallTime   = 10 * time.Second // for an ordinary call
	checkTime  = 5 * time.Second  // for a ping
	RemoveTime = time.Minute      // to remove a container, an image, a volume or a network, with its files
)

// Versions of the engine's API.
const (
	oldestAPI = "1.41" // the oldest that orch works with: Docker 20.10
	originAPI = "1.53" // the first that tells where an image came from
)

// Engine is the connection to one Docker engine. It connects when it is first used.
//
// It does not let the client negotiate the API version. The client holds a lock while it
// waits for the engine, so callers who wait for the lock would miss their deadlines.
type Engine struct {
	host       string               // the engine's address, such as unix:///run/docker.sock
	Options    []client.Opt         // added to those of every client; tests set them before the first call, to dial an engine in memory
	connecting chan struct{}        // a lock of capacity 1, held while connecting
	conn       atomic.Pointer[Conn] // nil while not connected
}

// Conn is a client of an engine that has answered, with the facts about the engine that stay the same while it runs.
type Conn struct {
	*client.Client
	System        system.Info    // what the engine said of itself when the connection was made
	Rootless      bool           // the engine is rootless, so its networks are not those of its machine
	OnThisMachine bool           // the engine runs on this machine: both had the same hostname when the connection was made
	RemapsUsers   bool           // containers have other user IDs than the files in their volumes (userns-remap)
	OriginClient  *client.Client // speaks the API version that tells where an image came from; nil if the engine is older
	SharesVolumes atomic.Bool    // set by the driver once it has found that the agent sees the directories of the engine's volumes

	api string // the engine's API version
}

// New returns the Engine at host, or at DOCKER_HOST or the default socket if host is "". It does not connect yet.
func New(host string) (*Engine, error) {
	setHome()

	e := &Engine{host: host, connecting: make(chan struct{}, 1)}
	cli, err := e.NewClient()
	if err != nil {
		return nil, err
	}
	e.host = cli.DaemonHost()
	return e, nil
}

// Host returns the address of the engine, such as unix:///run/docker.sock.
func (e *Engine) Host() string { return e.host }

// Socket returns the path of the engine's Unix socket, or "" if the engine is reached over the network.
func (e *Engine) Socket() string {
	socket, _ := strings.CutPrefix(e.host, "unix://")
	if strings.Contains(socket, "://") {
		return ""
	}
	return socket
}

// Current returns the connection without connecting. It returns nil if the engine has not answered yet.
func (e *Engine) Current() *Conn { return e.conn.Load() }

// NewClient returns a new Docker client for the engine, with its own HTTP connections and with the options more. It does not connect
// yet.
func (e *Engine) NewClient(more ...client.Opt) (*client.Client, error) {
	opts := []client.Opt{client.WithTLSClientConfigFromEnv(), client.WithHostFromEnv()}
	if e.host != "" {
		opts = append(opts, client.WithHost(e.host))
	}
	return client.NewClientWithOpts(slices.Concat(opts, e.Options, more)...)
}

// Connect returns the connection, and makes it if there is none. If the engine does not
// answer in time, it fails with ErrNoAnswer.
func (e *Engine) Connect(ctx context.Context) (*Conn, error) {
	if conn := e.conn.Load(); conn != nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, CallTime, ErrNoAnswer)
	defer cancel()
	conn, err := e.dial(ctx)
	if err != nil && errors.Is(context.Cause(ctx), ErrNoAnswer) {
		return nil, ErrNoAnswer
	}
	return conn, err
}

// dial connects, unless another goroutine has done so meanwhile.
func (e *Engine) dial(ctx context.Context) (*Conn, error) {
	select {
	case e.connecting <- struct{}{}:
		defer func() { <-e.connecting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if conn := e.conn.Load(); conn != nil {
		return conn, nil
	}
	cli, err := e.NewClient()
	if err != nil {
		return nil, err
	}
	soon, cancel := context.WithTimeoutCause(ctx, checkTime, ErrNoAnswer)
	defer cancel()
	ping, err := cli.Ping(soon)
	if err != nil {
		if errors.Is(context.Cause(soon), ErrNoAnswer) {
			return nil, ErrNoAnswer
		}
		return nil, err
	}
	if versions.LessThan(ping.APIVersion, oldestAPI) {
		return nil, fmt.Errorf("the docker engine at %s is too old: its API version is %q, but orch needs %s (Docker 20.10) or later",
			e.host, ping.APIVersion, oldestAPI)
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
	conn := &Conn{
		Client: cli, System: info, api: ping.APIVersion, OnThisMachine: err == nil && own == info.Name,
		Rootless: slices.Contains(info.SecurityOptions, "name=rootless"), RemapsUsers: slices.Contains(info.SecurityOptions, "name=userns"),
	}
	if versions.GreaterThanOrEqualTo(ping.APIVersion, originAPI) {
		conn.OriginClient, err = e.NewClient(client.WithVersion(originAPI))
		if err != nil {
			return nil, err
		}
	}
	e.conn.Store(conn)
	return conn, nil
}

// Ping fails if the engine does not answer. It connects again if the engine was upgraded
// meanwhile and has another API version. The first time takes longer on a busy machine,
// since an engine runs programs to describe itself.
func (e *Engine) Ping(ctx context.Context) error {
	if _, err := e.Connect(ctx); err != nil {
		return e.Explain(ctx, ctx, err)
	}
	return e.Do(ctx, checkTime, func(ctx context.Context, conn *Conn) error {
		ping, err := conn.Ping(ctx)
		if err != nil || ping.APIVersion == conn.api {
			return err
		}
		e.conn.CompareAndSwap(conn, nil)
		_, err = e.Connect(ctx)
		return err
	})
}

// Do calls f with the connection, and connects first if necessary. The context that f gets ends after patience, or only with ctx if
// patience is 0. Do returns the error of f as [Engine.Explain] words it.
func (e *Engine) Do(ctx context.Context, patience time.Duration, f func(context.Context, *Conn) error) error {
	inner, cancel := context.WithCancel(ctx)
	defer cancel()
	if patience > 0 {
		inner, cancel = context.WithTimeoutCause(ctx, patience, ErrNoAnswer)
		defer cancel()
	}
	conn, err := e.Connect(inner)
	if err == nil {
		err = f(inner, conn)
	}
	return e.Explain(ctx, inner, err)
}

// Open calls f, which starts a call with a long answer, such as a stream of events. The
// deadline is for the beginning of the answer only. The context that f gets lives until
// done is called or ctx ends.
func (e *Engine) Open(ctx context.Context, f func(context.Context, *Conn) error) (done func(), err error) {
	inner, cancel := context.WithCancelCause(ctx)
	late := time.AfterFunc(CallTime, func() { cancel(ErrNoAnswer) })
	conn, err := e.Connect(inner)
	if err == nil {
		err = f(inner, conn)
	}
	if !late.Stop() && err == nil {
		err = ErrNoAnswer
	}
	if err != nil {
		cancel(err)
		return nil, e.Explain(ctx, inner, err)
	}
	return func() { cancel(nil) }, nil
}
