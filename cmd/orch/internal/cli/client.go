package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/agent"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
	"github.com/exitae337/orchestergo/cmd/orch/internal/token"
)

// DefaultAPI is where a node serves its API by default.
const DefaultAPI = agent.DefaultAPI

// RequestTimeout is how long a request may take that need not wait for anything.
const RequestTimeout = 30 * time.Second

// A Client talks to a node.
type Client interface {
	api.Service
	api.VolumeVerifier
	api.ImageLoader
	// View says how the node that answered last sees the cluster.
	View() (api.View, bool)
	// Raw returns the body of the answer to a GET request.
	Raw(ctx context.Context, path string) ([]byte, error)
}

// NewClient connects to the first of endpoints that answers.
func (env *Env) NewClient(endpoints []string, token string) (Client, error) {
	if env.Connect != nil {
		return env.Connect(endpoints, token)
	}
	return rest.NewClient(endpoints, token)
}

// Dial makes a client for --api or ORCH_API. It sends nothing yet.
func Dial(env *Env, cmd *cobra.Command) (Client, error) {
	list, from := env.Getenv("ORCH_API"), "ORCH_API"
	if given, _ := cmd.Flags().GetString("api"); given != "" {
		list, from = given, "--api"
	}
	if list == "" {
		list = nearestAPI(env, cmd)
	}
	var endpoints []string
	for one := range strings.SplitSeq(list, ",") {
		if one = strings.TrimSpace(one); one != "" {
			endpoints = append(endpoints, one)
		}
	}
	if cmd.Name() == "leave" { // it is meant for one machine
		endpoints = endpoints[:min(1, len(endpoints))]
	}
	secret, err := token.ForAPI(env.Getenv)
	if err != nil {
		return nil, err
	}
	c, err := env.NewClient(endpoints, secret)
	if err != nil {
		return nil, exit.Usagef("%s: %s", from, err)
	}
	return c, nil
}

// WithClient calls do with a client. It then warns if the node that answered is cut off from
// the others.
func WithClient(env *Env, cmd *cobra.Command, do func(context.Context, Client) error) error {
	c, err := Dial(env, cmd)
	if err != nil {
		return err
	}
	err = do(cmd.Context(), c)
	fmt.Fprint(env.Stderr, viewWarning(c)+plainWarning(c))
	CloseClient(c)
	return err
}

// WithTimeout is with for requests that are answered at once.
func WithTimeout(env *Env, cmd *cobra.Command, do func(context.Context, Client) error) error {
	return WithClient(env, cmd, func(ctx context.Context, c Client) error {
		ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
		defer cancel()
		return do(ctx, c)
	})
}

func CloseClient(c Client) {
	if closer, ok := c.(interface{ Close() }); ok {
		closer.Close()
	}
}

// plainWarning is a line about a token that others could read on its way to the node, or "".
func plainWarning(c Client) string {
	if w, ok := c.(interface{ PlainWarning() string }); ok && w.PlainWarning() != "" {
		return "warning: " + output.Clean(w.PlainWarning()) + "\n"
	}
	return ""
}

// viewWarning is a line about what the node that answered cannot see, or "".
func viewWarning(c Client) string {
	v, ok := c.View()
	switch {
	case !ok:
	case v.Isolated:
		return fmt.Sprintf("warning: %s sees none of the other nodes (it knows %d): what it says of them may be out of date\n",
			output.Clean(v.Name), v.Known-1)
	case !v.Synced && v.Known > 1:
		return fmt.Sprintf("warning: %s has started and not yet heard from another node: what it says may be out of date\n", output.Clean(v.Name))
	}
	return ""
}

// ReadList asks for a T, or for a list of them of which it keeps those that keep accepts;
// nil keeps all.
func ReadList[T any](ctx context.Context, c Client, path string, keep func(T) bool) (output.List[T], error) {
	body, err := c.Raw(ctx, path)
	if err != nil {
		return output.List[T]{}, err
	}
	return output.Read(body, keep)
}

// NewWaiter makes a Waiter that prints to stderr.
func NewWaiter(env *Env, c Client, timeout time.Duration) *progress.Waiter {
	return &progress.Waiter{Service: c, Stderr: env.Stderr, Redraw: CanRedraw(env, env.Stderr), Now: env.Now, Timeout: timeout}
}
