package main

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

// defaultAPI is where a node serves its API by default.
const defaultAPI = agent.DefaultAPI

// answerLimit is how long a request may take that need not wait for anything.
const answerLimit = 30 * time.Second

// A client talks to a node.
type client interface {
	api.Service
	api.VolumeVerifier
	api.ImageLoader
	// View says how the node that answered last sees the cluster.
	View() (api.View, bool)
	// Raw returns the body of the answer to a GET request.
	Raw(ctx context.Context, path string) ([]byte, error)
}

// newClient connects to the first of endpoints that answers.
func (env *Env) newClient(endpoints []string, token string) (client, error) {
	if env.connect != nil {
		return env.connect(endpoints, token)
	}
	return rest.NewClient(endpoints, token)
}

// dial makes a client for --api or ORCH_API. It sends nothing yet.
func dial(env *Env, cmd *cobra.Command) (client, error) {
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
	c, err := env.newClient(endpoints, secret)
	if err != nil {
		return nil, exit.Usagef("%s: %s", from, err)
	}
	return c, nil
}

// with calls do with a client. It then warns if the node that answered is cut off from
// the others.
func with(env *Env, cmd *cobra.Command, do func(context.Context, client) error) error {
	c, err := dial(env, cmd)
	if err != nil {
		return err
	}
	err = do(cmd.Context(), c)
	fmt.Fprint(env.Stderr, viewWarning(c)+plainWarning(c))
	closeClient(c)
	return err
}

// ask is with for requests that are answered at once.
func ask(env *Env, cmd *cobra.Command, do func(context.Context, client) error) error {
	return with(env, cmd, func(ctx context.Context, c client) error {
		ctx, cancel := context.WithTimeout(ctx, answerLimit)
		defer cancel()
		return do(ctx, c)
	})
}

func closeClient(c client) {
	if closer, ok := c.(interface{ Close() }); ok {
		closer.Close()
	}
}

// plainWarning is a line about a token that others could read on its way to the node, or "".
func plainWarning(c client) string {
	if w, ok := c.(interface{ PlainWarning() string }); ok && w.PlainWarning() != "" {
		return "warning: " + output.Clean(w.PlainWarning()) + "\n"
	}
	return ""
}

// viewWarning is a line about what the node that answered cannot see, or "".
func viewWarning(c client) string {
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

// read asks for a T, or for a list of them of which it keeps those that keep accepts;
// nil keeps all.
func read[T any](ctx context.Context, c client, path string, keep func(T) bool) (output.List[T], error) {
	body, err := c.Raw(ctx, path)
	if err != nil {
		return output.List[T]{}, err
	}
	return output.Read(body, keep)
}

// newWaiter makes a Waiter that prints to stderr.
func newWaiter(env *Env, c client, timeout time.Duration) *progress.Waiter {
	return &progress.Waiter{Service: c, Stderr: env.Stderr, Redraw: canRedraw(env, env.Stderr), Now: env.Now, Timeout: timeout}
}
