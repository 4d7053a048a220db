package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/peer/identity"
)

// newTokenCommand returns the command orch token. It reads the token from the data directory and not from the API, so that only
// users who can read that directory get it.
func newTokenCommand(env *cli.Env) *cobra.Command {
	var dataDir string
	var forAPI, ca bool
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Print the token that lets a machine join",
		Example: `  (umask 077; orch token > token)          # a file that only you can read
  orch token --ca > ca.pem; curl --cacert ca.pem -H "Authorization: Bearer $(orch token --api)" https://10.0.0.5:7070/v1/jobs`,
		Args: cli.NoArguments,
		RunE: func(*cobra.Command, []string) error {
			secret, ok, err := identity.ReadSecret(dataDir)
			if errors.Is(err, fs.ErrPermission) {
				return fmt.Errorf("%w: only the user of the agent may read it, so try sudo orch token", err)
			}
			if err != nil {
				return err
			}
			if target, overSSH := strings.CutPrefix(env.Getenv("ORCH_API"), "ssh://"); !ok && overSSH {
				return fmt.Errorf("the token never passes the API, and this machine is no node: run ssh %s orch token", target)
			}
			if !ok {
				return fmt.Errorf("there is no cluster in %s: orch start makes one; --data-dir names another directory", dataDir)
			}
			if ca {
				issuer, err := secret.Issuer()
				if err != nil {
					return err
				}
				_, err = env.Stdout.Write(issuer.Root())
				return err
			}
			token := secret.Token()
			if forAPI {
				token = secret.APIToken()
			}
			_, err = fmt.Fprintln(env.Stdout, token)
			return err
		},
	}
	cmd.AddCommand(newRotateCommand(env))
	cmd.Flags().StringVar(&dataDir, "data-dir", cmp.Or(env.Getenv(cli.FlagVariable("data-dir")), cli.DefaultDataDir(env)),
		"the node's data directory")
	cmd.Flags().BoolVar(&forAPI, "api", false, "print the token of admins for the HTTP API instead")
	cmd.Flags().BoolVar(&ca, "ca", false,
		"print the certificate instead with which curl and browsers check the nodes (HTTPS); it is not secret")
	cmd.MarkFlagsMutuallyExclusive("api", "ca")
	return cmd
}

// joinFlagValues returns args with "--api ADDRESS" and the like joined into "--api=ADDRESS", if the command is orch token rotate.
// Orch token has a boolean --api of its own, so cobra would take the address for a subcommand. Other command lines are returned
// unchanged.
func joinFlagValues(args []string) []string {
	var words []string // the commands
	joined := make([]string, 0, len(args))
	for i := 0; i < len(args); i++ {
		word := args[i]
		switch {
		case len(words) == 2:
		case (word == "--api" || word == "--color" || word == "--data-dir") && i+1 < len(args):
			i++
			word += "=" + args[i]
		case !strings.HasPrefix(word, "-"):
			words = append(words, word)
		}
		joined = append(joined, word)
	}
	if !slices.Equal(words, []string{"token", "rotate"}) {
		return args
	}
	return joined
}
