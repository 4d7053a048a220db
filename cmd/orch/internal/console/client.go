package console

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// RequestTimeout limits an API request that the node answers at once, as opposed to a stream or a wait. A [Client] applies it to each
// such request whose context has no deadline.
const RequestTimeout = 30 * time.Second

// SlowWriteTimeout is the deadline for a write that should outlast a node's worst case. A node that is catching up with its peers and has a
// slow disk can take longer than [RequestTimeout].
const SlowWriteTimeout = 5 * time.Minute

// A Client makes requests to the API of a node. Outside of tests it is a [rest.Client], which documents the methods.
type Client interface {
	api.Service
	Raw(ctx context.Context, path string) ([]byte, error)
	SignInCode(ctx context.Context) (api.Session, error)
	CheckForward(ctx context.Context, name string, port uint16) error
	ForwardPort(ctx context.Context, name string, port uint16, conn *net.TCPConn) error
	Dial(ctx context.Context) (net.Conn, error)

	// These describe the responses so far.
	Address() string
	View() (api.View, bool)
	PlainWarning() string
	Durability() api.Durability

	// ReadLocally is for listings that are put together from many jobs, which would otherwise take a round trip between nodes for each.
	ReadLocally()
	OnWrite(f func())
	Close()
}

// A Session is what a library gets from the command that calls it: the surroundings, and the way to the cluster that the user has chosen.
type Session struct {
	Env *Env
	// Connect calls do with a client, and releases that afterwards. It may add advice to the error of do.
	Connect func(ctx context.Context, do func(context.Context, Client) error) error
}

// Query is like Connect, but the context of do ends after [RequestTimeout].
func (s Session) Query(ctx context.Context, do func(context.Context, Client) error) error {
	return s.Connect(ctx, func(ctx context.Context, c Client) error {
		ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
		defer cancel()
		return do(ctx, c)
	})
}

// NewClient returns a client that tries the API addresses in endpoints in turn, and authenticates with token unless that is "".
func (env *Env) NewClient(endpoints []string, token string) (Client, error) {
	return env.newClient(Target{Addresses: endpoints}, token)
}

func (env *Env) newClient(t Target, token string) (Client, error) {
	if env.Connect != nil {
		return env.Connect(t.Addresses, token)
	}
	return env.newHTTPClient(t, token)
}

// WarnOfConnection warns if the node that answered c is cut off from the others, if c has sent its token unencrypted, or if one of
// its writes has reached too few nodes.
func WarnOfConnection(report output.Reporter, c Client) {
	if warning := ViewWarning(c); warning != "" {
		report.Warnf("%s", warning)
	}
	if warning := c.PlainWarning(); warning != "" {
		report.Warnf("%s", warning)
	}
	progress.WarnOfDurability(report, "this change", c.Durability())
}

// ViewWarning returns a warning if the node that answered has no contact with the other nodes, so that its responses may be
// stale. Otherwise it returns "".
func ViewWarning(c Client) string {
	v, ok := c.View()
	switch {
	case !ok:
	case v.Isolated:
		return fmt.Sprintf("node %s cannot reach any other node (%d known): its information may be out of date", v.Name, v.Known-1)
	case !v.Synced && v.Known > 1:
		return fmt.Sprintf("node %s has not synced with another node since it started: its information may be out of date", v.Name)
	}
	return ""
}

// ReadList sends a GET request for path, and decodes the response as one T or an array of them. It returns the items for which keep
// returns true, or all if keep is nil, each with its JSON as the node sent it.
func ReadList[T any](ctx context.Context, c Client, path string, keep func(T) bool) (output.List[T], error) {
	body, err := c.Raw(ctx, path)
	if err != nil {
		return output.List[T]{}, err
	}
	return output.Read(body, keep)
}

// NewWaiter returns a waiter that polls c and prints progress to stderr. A timeout of 0 waits for ever.
func NewWaiter(env *Env, c Client, timeout time.Duration) *progress.Waiter {
	return &progress.Waiter{
		Service: c, Stderr: env.Stderr, Redraw: CanRedraw(env, env.Stderr), Quiet: env.Quiet, Now: env.Now, Timeout: timeout,
	}
}
