package cluster

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
)

// NewTokenCommand returns the command orch token. It reads the token from the data directory and not from the API, so that only
// users who can read that directory get it.
func NewTokenCommand(env *console.Env) *cobra.Command {
	var dataDir string
	var forAPI, ca bool
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Print the cluster's join token",
		Long: `Print the token that a host needs to join the cluster. The token is read from the local data
directory.

If ORCH_API or a context points to another cluster, the command fails unless you specify
--data-dir. With --ca, it fetches the certificate from that cluster, since the certificate is
public.`,
		Example: `  (umask 077; orch token > token)          # a file that only you can read
  orch token --ca > ca.pem; curl --cacert ca.pem -H \
    "Authorization: Bearer $(orch token --api)" https://10.0.0.5:7070/v1/jobs`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var remoteCA string
			err := tryInTurn(env, cmd, func(t console.Target, address string) error {
				err := checkSameCluster(cmd.Context(), env, t, address, dataDir, tokenAdvice(address, ca, forAPI))
				if err == nil || !ca {
					return err
				}

				named, _ := askCluster(cmd.Context(), env, t, address) // if that fails too, the first error has the advice
				remoteCA = named.CA
				if remoteCA == "" {
					return err
				}
				return nil
			})
			if err != nil {
				return err
			}
			if remoteCA != "" {
				_, err = fmt.Fprint(env.Stdout, remoteCA)
				return err
			}

			secret, ok, err := readSecret(dataDir)
			if err != nil {
				return err
			}
			if !ok {
				return fmt.Errorf("no cluster found in %s; choose another directory with --data-dir, or create a cluster with: orch start",
					dataDir)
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
	cmd.Flags().BoolVar(&forAPI, "api", false, "print the admin token for the HTTP API instead")
	cmd.Flags().BoolVar(&ca, "ca", false,
		"print the public CA certificate instead, for HTTPS clients such as curl and browsers")
	cmd.MarkFlagsMutuallyExclusive("api", "ca")
	return cmd
}

// tokenAdvice says how to run the command for the cluster at address. It keeps the flags, without which that would print the secret.
func tokenAdvice(address string, ca, forAPI bool) string {
	command := "orch token"
	switch {
	case ca:
		command += " --ca"
	case forAPI:
		command += " --api"
	}

	target, overSSH := strings.CutPrefix(address, ssh.Scheme)
	if !overSSH {
		return "run " + command + " on a node of that cluster"
	}
	if strings.Contains(target, ":") { // ssh takes a port only in a URL
		target = address
	}
	return "run ssh " + target + " " + command
}
