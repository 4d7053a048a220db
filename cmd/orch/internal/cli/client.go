package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/agent"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// DefaultAPI is the address at which a node serves its API by default.
const DefaultAPI = agent.DefaultAPI

// RequestTimeout limits an API request that the node answers at once, as opposed to a stream or a wait.
const RequestTimeout = 30 * time.Second

// A Client makes requests to the API of a node. Outside of tests it is a [rest.Client]. [As] gives its optional interfaces.
type Client interface {
	api.Service
	// View returns how the node that sent the last response sees the cluster, or false if that is not known.
	View() (api.View, bool)
	// Raw sends a GET request and returns the body of the response.
	Raw(ctx context.Context, path string) ([]byte, error)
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

// Dial returns a client for the cluster of [FindTarget], with its token. It sends no request. The caller releases the client with
// [CloseClient].
func Dial(env *Env, cmd *cobra.Command) (Client, error) {
	t, err := targetOf(env, cmd)
	if err != nil {
		return nil, err
	}
	if len(t.Addresses) == 0 {
		t.Addresses = strings.Split(nearestAPI(env, cmd), ",")
	}
	if cmd.Name() == "leave" { // falling back to another address would take the wrong machine out of the cluster
		t.Addresses = t.Addresses[:1]
	}
	c, err := t.Dial(env)
	if err == nil {
		announceWrites(env, cmd, t, c)
	}
	return c, err
}

// Dial is like the function [Dial] for the addresses of t. Its errors say where they are from.
func (t Target) Dial(env *Env) (Client, error) {
	t.Addresses = slices.DeleteFunc(slices.Clone(t.Addresses), func(address string) bool { return address == "" })
	secret, err := t.Token(env)
	if err != nil {
		return nil, err
	}
	c, err := env.newClient(t, secret)
	if err != nil {
		return nil, exit.Usagef("%s: %s", t.From, err)
	}
	return c, nil
}

// WithClient calls do with a client from [Dial], and closes the client afterwards. It then warns on stderr if the node that answered
// is cut off from the others, or if the token was sent unencrypted.
func WithClient(env *Env, cmd *cobra.Command, do func(context.Context, Client) error) error {
	c, err := Dial(env, cmd)
	if err != nil {
		return err
	}
	err = do(cmd.Context(), c)
	err = adviseOnName(env, cmd, c, err)
	fmt.Fprint(env.Stderr, viewWarning(c)+plainWarning(c))
	CloseClient(c)
	return adviseOnContext(env, cmd, err)
}

// WithTimeout is like [WithClient], but the context of do ends after [RequestTimeout].
func WithTimeout(env *Env, cmd *cobra.Command, do func(context.Context, Client) error) error {
	return WithClient(env, cmd, func(ctx context.Context, c Client) error {
		ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
		defer cancel()
		return do(ctx, c)
	})
}

// CloseClient closes the connections of c, if it has any.
func CloseClient(c Client) {
	if closer, ok := c.(interface{ Close() }); ok {
		closer.Close()
	}
}

// plainWarning returns a line of warning if c has sent its token where others could read it, and otherwise "".
func plainWarning(c Client) string {
	if w, ok := c.(interface{ PlainWarning() string }); ok && w.PlainWarning() != "" {
		return "warning: " + output.Clean(w.PlainWarning()) + "\n"
	}
	return ""
}

// viewWarning returns a line of warning if the node that answered has no contact with the other nodes, so that its responses may be
// stale. Otherwise it returns "".
func viewWarning(c Client) string {
	v, ok := c.View()
	switch {
	case !ok:
	case v.Isolated:
		return fmt.Sprintf("warning: %s sees none of the other nodes (it knows %d): what it says of them may be out of date\n",
			output.Clean(v.Name), v.Known-1)
	case !v.Synced && v.Known > 1:
		return fmt.Sprintf("warning: %s has started and not yet heard from another node: what it says may be out of date\n",
			output.Clean(v.Name))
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
	return &progress.Waiter{Service: c, Stderr: env.Stderr, Redraw: CanRedraw(env, env.Stderr), Now: env.Now, Timeout: timeout}
}
