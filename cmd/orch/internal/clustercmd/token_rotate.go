package clustercmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// Times of orch token rotate, counted from the request that changes the secret.
const (
	rotateWait  = time.Minute     // the members must have reconnected by then
	rotateBegin = 3 * time.Second // the members have begun to restart by then, so the first check waits for it
)

func newRotateCommand(env *console.Env) *cobra.Command {
	r := &rotateCommand{env: env}
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Give the cluster another secret, and put stolen machines out",
		Long: `Give the cluster another secret. The join token and the token for the API change, and
a node that is put out with --without can neither reach the others any more nor use
their API. All members that stay start again within seconds; tasks go on.

A member that is away meanwhile needs the new token: run orch join on it, as for a new
machine. Until then it works for itself, with the jobs that it knows.

Tokens of orch api-token go on working, unless you revoke them: rotate lists them, and asks.
Those that are used with https:// have to be made anew, since they contain the fingerprint
of the key that changes. Whoever has the old key could pose as a node to their holders.`,
		Example: `  orch token rotate --without vps2
  orch token rotate --without vps2 --revoke ci --yes    # in a script, which knows all members`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.WithClient(env, cmd, r.run)
		},
	}
	cmd.Flags().StringArrayVar(&r.without, "without", nil, "a node to put out, by its name or id")
	cmd.Flags().StringSliceVar(&r.revoke, "revoke", nil, "a `TOKEN` for the API that stops working (repeatable); or all, or none")
	cmd.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not ask whether all other members are known")
	cli.CompleteFlagNames(env, cmd, "without", cli.NodeName)
	cli.CompleteFlagNames(env, cmd, "revoke", cli.TokenName)
	return cmd
}

type rotateCommand struct {
	env     *console.Env
	without []string
	revoke  []string
	yes     bool
	answers *bufio.Reader // reads the user's answers to prompts from stdin
}

func (r *rotateCommand) run(ctx context.Context, c console.Client) error {
	asked := api.Rotation{}
	for _, name := range r.without {
		n, err := c.Node(ctx, name)
		if err != nil {
			return err
		}
		asked.Without = append(asked.Without, string(n.ID))
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	nodes = slices.DeleteFunc(nodes, func(n api.Node) bool { return slices.Contains(asked.Without, string(n.ID)) })
	for _, n := range nodes {
		asked.Stay = append(asked.Stay, n.ID)
	}
	r.env.AnnounceContext()
	r.answers = bufio.NewReader(r.env.Stdin)
	if ok, err := r.confirm(nodes); err != nil || !ok {
		return err
	}
	tokens, err := c.Tokens(ctx)
	if err != nil {
		return err
	}
	kept, ok, err := r.chooseTokens(tokens, &asked)
	if err != nil || !ok {
		return err
	}
	seen, err := r.exposedSecrets(ctx, c)
	if err != nil {
		return err
	}
	done, err := c.Rotate(ctx, asked)
	if err != nil {
		return fmt.Errorf("the cluster keeps its secret: %w", err)
	}
	err = r.await(ctx, c, done)
	for _, n := range nodes {
		if slices.Contains(done.Away, n.ID) {
			r.say("%s is away. When it is back, run there: orch join PEER, with the new token (orch token prints it)", n.Name)
		}
	}
	r.say("%s", seen)
	r.say("%s", recreateHint(kept, r.env.Now()))
	return err
}

// confirm lists the members that get the new secret and asks whether the user knows them all, since whoever stole a machine may have
// added nodes. With --yes it does not ask.
func (r *rotateCommand) confirm(stay []api.Node) (bool, error) {
	if r.yes {
		return true, nil
	}
	if !r.env.IsTerminal(r.env.Stdin) {
		return false, exit.Usagef("nobody can be asked here: look at orch nodes, whether you know all of them, and add --yes")
	}
	r.say("These members get the new secret:")
	for _, n := range stay {
		r.say("  %s  %s  %s  %s", n.Name, n.ID.Short(), n.Address, n.Status)
	}
	output.Prompt(r.env.Stderr, "Do you know all of them? Whoever took a machine may have added others. [y/N] ")
	answer, _ := r.answers.ReadString('\n') // without an answer, it is no
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes", nil
}

// await waits until the members that got the new secret have reconnected, and then removes the nodes that were put out. It prints
// what the user has to do next.
func (r *rotateCommand) await(ctx context.Context, c console.Client, done api.Rotated) error {
	w := &progress.Waiter{Service: c, Stderr: r.env.Stderr, Now: r.env.Now, Timeout: rotateWait}
	began := r.env.Now()
	out := slices.Clone(done.Out)
	shutOut := false
	err := w.Poll(ctx, func(ctx context.Context) (bool, error) {
		if r.env.Now().Sub(began) < rotateBegin {
			return false, nil
		}
		now, err := c.Cluster(ctx)
		shutOut = api.CodeOf(err) == api.Unauthorized
		if shutOut {
			return true, nil
		}
		if err != nil || !now.Ready || now.Nodes.Alive < len(done.Stay) {
			return false, nil //nolint:nilerr // the agent starts again
		}
		out = slices.DeleteFunc(out, func(id api.NodeID) bool {
			_, err := c.RemoveNode(ctx, string(id))
			shutOut = shutOut || api.CodeOf(err) == api.Unauthorized // a new connection may need a new token, and the old one not
			return err == nil || api.CodeOf(err) == api.NodeNotFound
		})
		return shutOut || len(out) == 0, nil
	})
	switch {
	case errors.Is(err, progress.ErrTimeout):
		r.say("Not all members have found each other after %s. orch nodes", output.Span(rotateWait))
		return exit.Status(exit.Waiting)
	case err != nil:
		return err
	}
	r.say("Members with the new secret: %d. Give new machines the token that orch token prints now.", len(done.Stay))
	if shutOut {
		r.say("The token of this command does not work any more: orch token --api prints one on a node.")
	}
	if len(out) > 0 {
		r.say("With that token, run: orch node rm %s", strings.Join(r.without, " "))
	}
	return nil
}

// exposedSecrets returns a warning that lists the secrets, registry logins and job variables which the nodes in --without could
// read, so that the user changes them. It returns "" if there is nothing to list, or no such node.
func (r *rotateCommand) exposedSecrets(ctx context.Context, c console.Client) (string, error) {
	secrets, err := c.Secrets(ctx)
	if err != nil {
		return "", err
	}
	jobs, err := c.Jobs(ctx)
	if err != nil {
		return "", err
	}
	var names, logins, with []string
	for _, s := range secrets {
		if registry, ok := strings.CutPrefix(s.Name, api.LoginPrefix); ok {
			logins = append(logins, registry)
		} else {
			names = append(names, s.Name)
		}
	}
	for _, j := range jobs {
		if len(j.Env) > 0 {
			with = append(with, j.Name)
		}
	}
	receivers := cli.ReceiverNames(ctx, c)
	var out strings.Builder
	for _, part := range []struct {
		what string
		all  []string
	}{
		{"secrets (orch secret create)", names}, {"registry logins (orch login)", logins}, {"variables of jobs (orch update -e)", with},
		{"URLs of receivers (orch notify rm, orch notify add)", receivers},
	} {
		if len(part.all) > 0 {
			fmt.Fprintf(&out, "\n  %s: %s", part.what, strings.Join(part.all, ", "))
		}
	}
	if out.Len() == 0 || len(r.without) == 0 {
		return "", nil
	}
	return "Whoever has " + strings.Join(r.without, ", ") + " could read these. Change the passwords and keys among them:" +
		out.String(), nil
}

func (r *rotateCommand) say(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != "" {
		for line := range strings.Lines(text) {
			r.env.Report().Notef("%s", strings.TrimSuffix(line, "\n"))
		}
	}
}
