package secret

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewLoginCommand returns the command orch login.
func NewLoginCommand(env *console.Env) *cobra.Command {
	var l api.Login
	var fromStdin bool
	cmd := &cobra.Command{
		Use:   "login [REGISTRY]",
		Short: "Log in to a registry on all nodes",
		Long: `Store registry credentials that all nodes use to pull images. The default registry is Docker
Hub. The credentials are stored as the secret login@REGISTRY. They are not verified until a node
pulls an image.

If the agent's user has run docker login on a node, that node tries those credentials first.`,
		Example: `  orch login ghcr.io -u deploy
  orch login registry.example:5000 -u ci --password-stdin < token`,
		Args: oneRegistry,
	}
	cmd.Flags().StringVarP(&l.Username, "username", "u", "", "`USER` of the registry")
	cmd.Flags().BoolVar(&fromStdin, "password-stdin", false, "read the password from standard input")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		registry := api.RegistryName(strings.Join(args, ""))
		if err := api.CheckSecretName(api.LoginPrefix + registry); err != nil {
			return exit.Usagef("invalid registry address %.80q", registry)
		}
		if err := readLogin(env, &l, fromStdin); err != nil {
			return err
		}
		value, err := json.Marshal(l)
		if err != nil {
			return err
		}
		return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
			if _, err := c.SetSecret(ctx, api.LoginPrefix+registry, value, api.SecretOptions{}); err != nil {
				return err
			}
			env.Report().Notef("Login saved: all nodes pull from %s as %s", registry, l.Username)
			return nil
		})
	}
	return cmd
}

// oneRegistry is a [cobra.PositionalArgs] that allows at most one argument.
func oneRegistry(_ *cobra.Command, args []string) error {
	if len(args) > 1 {
		return exit.Usagef("unexpected argument %q: expected at most one registry", args[1])
	}
	return nil
}

// readLogin fills in the password of l, from standard input if fromStdin is set. Otherwise it prompts on the terminal for the
// password and, if l has none, the username.
func readLogin(env *console.Env, l *api.Login, fromStdin bool) error {
	stdin, _ := env.Stdin.(*os.File)
	ask := stdin != nil && env.IsTerminal(env.Stdin) && !fromStdin
	switch {
	case fromStdin && l.Username == "":
		return exit.Usagef("--password-stdin needs -u USER")
	case !fromStdin && !ask:
		return exit.Usagef("cannot prompt without a terminal; pipe in the password with -u USER --password-stdin")
	case fromStdin:
		b, err := io.ReadAll(io.LimitReader(env.Stdin, api.MaxSecretSize))
		if err != nil {
			return fmt.Errorf("cannot read the password: %w", err)
		}
		l.Password = strings.TrimRight(string(b), "\r\n")
	default:
		if l.Username == "" {
			output.Prompt(env.Stderr, "Username: ")
			line, err := bufio.NewReader(stdin).ReadString('\n')
			if err != nil {
				return fmt.Errorf("cannot read the username: %w", err)
			}
			l.Username = strings.TrimSpace(line)
		}
		b, err := console.ReadHidden(env, stdin, "Password: ")
		if err != nil {
			return fmt.Errorf("cannot read the password: %w", err)
		}
		l.Password = string(b)
	}
	if l.Username == "" || l.Password == "" {
		return exit.Usagef("the username or the password is empty")
	}
	return nil
}

// NewLogoutCommand returns the command orch logout.
func NewLogoutCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "logout [REGISTRY]",
		Short:   "Remove the login for a registry from all nodes",
		Example: "  orch logout ghcr.io",
		Args:    oneRegistry,
		RunE: func(cmd *cobra.Command, args []string) error {
			registry := api.RegistryName(strings.Join(args, ""))
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				ctx, cancel := context.WithTimeout(ctx, console.SlowWriteTimeout)
				defer cancel()

				_, err := c.RemoveSecret(ctx, api.LoginPrefix+registry)
				if api.CodeOf(err) == api.SecretNotFound {
					return api.Errorf(api.SecretNotFound, "the cluster has no login for %s", registry).
						WithHint("to list the stored logins, run: orch secret ls")
				}
				return err
			})
		},
	}
}
