package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// Dial returns a client for the cluster of [FindTarget], with its token. It sends no request. The caller closes the client.
func Dial(env *console.Env, cmd *cobra.Command) (console.Client, error) {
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
	if isDry, _ := cmd.Flags().GetBool("dry-run"); err == nil && !isDry {
		env.AnnounceWrites(t, c)
	}
	return c, err
}

// NewSession returns the session that cmd gives to a library. Its clients come from [Dial], and its errors get the hints that depend on
// the command line.
func NewSession(env *console.Env, cmd *cobra.Command) console.Session {
	connect := func(ctx context.Context, do func(context.Context, console.Client) error) error {
		c, err := Dial(env, cmd)
		if err != nil {
			return err
		}
		defer c.Close()

		err = do(ctx, c)
		err = adviseOnName(env, cmd, c, err)
		console.WarnOfConnection(env.Report(), c)
		return adviseOnContext(env, cmd, err)
	}
	return console.Session{Env: env, Connect: connect}
}

// WithClient calls do with a client of the session of cmd.
func WithClient(env *console.Env, cmd *cobra.Command, do func(context.Context, console.Client) error) error {
	return NewSession(env, cmd).Connect(cmd.Context(), do)
}

// WithTimeout is like [WithClient], but the context of do ends after [console.RequestTimeout].
func WithTimeout(env *console.Env, cmd *cobra.Command, do func(context.Context, console.Client) error) error {
	return NewSession(env, cmd).Query(cmd.Context(), do)
}
