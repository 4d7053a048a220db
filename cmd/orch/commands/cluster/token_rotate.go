package cluster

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
		Short: "Rotate the cluster secret and exclude compromised nodes",
		Long: `Replace the cluster secret, which changes the join token and the admin API token. A node
excluded with --without can no longer connect to the other nodes or use their API. The remaining
nodes restart within seconds, and their tasks keep running.

If a node is unreachable during the rotation, run orch join on it with the new token. Until then
it runs on its own, with the jobs that it already has.

Tokens from orch api-token remain valid unless you revoke them. The command lists them and asks
which to revoke. Tokens used with https:// must be created again, because they contain the
fingerprint of the old key. Anyone with the old key could impersonate a node to clients that use
them.`,
		Example: `  orch token rotate --without vps2
  # only if you recognize every node
  orch token rotate --without vps2 --revoke ci --yes`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.WithClient(env, cmd, r.run)
		},
	}
	cmd.Flags().StringArrayVar(&r.without, "without", nil, "name or ID of a node to exclude")
	cmd.Flags().StringSliceVar(&r.revoke, "revoke", nil, "API `TOKEN` to revoke (repeatable), or all, or none")
	cmd.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not prompt to confirm the remaining nodes")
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
		return fmt.Errorf("the cluster secret was not changed: %w", err)
	}
	err = r.await(ctx, c, done)
	for _, n := range nodes {
		if slices.Contains(done.Away, n.ID) {
			r.say("%s is unreachable. When it is back, get the new token (orch token) and run on that node: orch join PEER", n.Name)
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
		return false, exit.Usagef("cannot prompt without a terminal; check that you recognize every node (orch nodes), then add --yes")
	}
	r.say("These nodes will receive the new secret:")
	for _, n := range stay {
		r.say("  %s  %s  %s  %s", n.Name, n.ID.Short(), n.Address, n.Status.Word())
	}
	output.Prompt(r.env.Stderr, "An attacker may have added nodes. Do you recognize all of these nodes? [y/N] ")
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
			_, err := c.RemoveNode(ctx, string(id), api.NodeRemoval{})
			shutOut = shutOut || api.CodeOf(err) == api.Unauthorized // a new connection may need a new token, and the old one not
			if api.CodeOf(err) == api.SecondWriter {
				r.env.Report().Warnf("node %s was not removed: %s. Once it is shut down, run: orch node rm --yes %[1]s", id.Short(), err)
				return true
			}
			return err == nil || api.CodeOf(err) == api.NodeNotFound
		})
		return shutOut || len(out) == 0, nil
	})
	switch {
	case errors.Is(err, progress.ErrTimeout):
		r.say("Not all nodes have reconnected after %s. To check: orch nodes", output.Span(rotateWait))
		return exit.Status(exit.Waiting)
	case err != nil:
		return err
	}
	r.say("Nodes with the new secret: %d. To print the new join token: orch token", len(done.Stay))
	if shutOut {
		r.say("Your API token is no longer valid. To get the new token, run on a node: orch token --api")
	}
	if len(out) > 0 {
		r.say("With the new token, run: orch node rm %s", strings.Join(r.without, " "))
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
		{"secrets (orch secret set)", names}, {"registry logins (orch login)", logins}, {"variables of jobs (orch update -e)", with},
		{"URLs of receivers (orch notify rm, orch notify add)", receivers},
	} {
		if len(part.all) > 0 {
			fmt.Fprintf(&out, "\n  %s: %s", part.what, strings.Join(part.all, ", "))
		}
	}
	if out.Len() == 0 || len(r.without) == 0 {
		return "", nil
	}
	return "Anyone with access to " + strings.Join(r.without, ", ") + " could read the following. Change any passwords and keys in them:" +
		out.String(), nil
}

func (r *rotateCommand) say(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != "" {
		for line := range strings.Lines(text) {
			r.env.Report().Notef("%s", strings.TrimSuffix(line, "\n"))
		}
	}
}
