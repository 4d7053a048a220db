// Package secret has orch secret, and orch login and logout, which store registry credentials as secrets.
package secret

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewSecretCommand returns the command orch secret.
func NewSecretCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "secret",
		Aliases: []string{"secrets"},
		Short:   "Manage secrets and configs",
		Long: `Manage secrets and configs, which the cluster stores and tasks read as files. With orch run
--secret NAME, a job's tasks get the file /run/secrets/NAME.

Values cannot be read back through orch. Every node stores them encrypted, but the key is on the
same disk, so anyone who can read a node's data directory can read them.`,
	}
	return cli.Parent(cmd, newSecretCreateCommand(env), newSecretSetCommand(env), newSecretListCommand(env), newSecretRemoveCommand(env))
}

func newSecretCreateCommand(env *console.Env) *cobra.Command {
	return writeCommand(env, api.SecretOptions{CreateOnly: true}, &cobra.Command{
		Use:   "create SECRET [FILE|-]",
		Short: "Create a secret",
		Long: `Create a secret from a file or standard input. The command fails if the secret already exists with
a different value, unless it is the certificate of a domain. To replace a value, use
orch secret set.`,
		Example: `  openssl rand -hex 16 | orch secret create db-password
  orch secret create site.conf ./nginx.conf`,
	})
}

func newSecretSetCommand(env *console.Env) *cobra.Command {
	return writeCommand(env, api.SecretOptions{}, &cobra.Command{
		Use:   "set SECRET [FILE|-]",
		Short: "Replace the value of a secret",
		Long: `Replace the value of a secret with a file or standard input, or create the secret. The tasks that
use it are replaced in a rolling update. Batch jobs, one-time services and services that have
completed get it at their next run. The old value cannot be restored.`,
		Example: "  orch secret set site.conf ./nginx.conf",
	})
}

// writeCommand completes cmd as a command that stores the value of a secret.
func writeCommand(env *console.Env, options api.SecretOptions, cmd *cobra.Command) *cobra.Command {
	f := &cli.FormatFlags{}
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault // files
		}
		return cli.CompleteNames(env, cli.SecretName)(cmd, args, typed)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 || len(args) > 2 {
			return exit.Usagef("usage: %s", cmd.UseLine())
		}
		if err := api.CheckSecretName(args[0]); err != nil {
			return exit.Usagef("%s", err)
		}
		value, err := readValue(env, strings.Join(args[1:], ""))
		if err != nil {
			return err
		}
		return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
			s, err := c.SetSecret(ctx, args[0], value, options)
			if err != nil {
				return err
			}
			if len(s.Restarts) > 0 {
				env.Report().Notef("Restarting with the new value: %s", strings.Join(s.Restarts, ", "))
			}
			reportFailedUsers(ctx, env, c, s)
			return secretPrinter(env).PrintAll(env.Stdout, f.Options, []api.Secret{s.Secret})
		})
	}
	return cli.WithFormat[api.Secret](env, cmd, f, "name")
}

// reportFailedUsers names the failed jobs that the new value does not restart, because it may have been set to repair them.
func reportFailedUsers(ctx context.Context, env *console.Env, c console.Client, s api.WrittenSecret) {
	for _, name := range s.Jobs {
		if slices.Contains(s.Restarts, name) {
			continue
		}
		job, err := c.Job(ctx, name)
		if err == nil && job.Status != nil && job.Status.State == api.JobFailed {
			env.Report().Notef("%s has failed, and is not restarted. To run it with the new value: orch restart %[1]s", name)
		}
	}
}

// readValue reads the value of a secret from a file, or from standard input if that is "" or "-".
func readValue(env *console.Env, file string) ([]byte, error) {
	from := env.Stdin
	if file != "" && file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, exit.Usagef("%s", err)
		}
		defer f.Close()
		from = f
	} else if env.IsTerminal(env.Stdin) {
		env.Report().Notef("Enter the value, then press Ctrl-D on a new line")
	}
	value, err := io.ReadAll(io.LimitReader(from, api.MaxSecretSize+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read the value: %w", err)
	case len(value) > api.MaxSecretSize:
		return nil, exit.Usagef("the value is larger than %d bytes", api.MaxSecretSize)
	}
	return value, nil
}

func newSecretListCommand(env *console.Env) *cobra.Command {
	return cli.ListCommand(env, &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List secrets, and the jobs that use them",
		Example: "  orch secret ls",
	}, "/v1/secrets", secretPrinter(env), nil)
}

func secretPrinter(env *console.Env) output.Printer[api.Secret] {
	return output.Printer[api.Secret]{
		Name: func(s api.Secret) string { return s.Name },
		Columns: []output.Column[api.Secret]{
			{Head: "SECRET", Key: "name", Cell: func(s api.Secret) string { return s.Name }},
			{Head: "JOBS", Key: "jobs", List: true, Cell: func(s api.Secret) string { return cmp.Or(strings.Join(s.Jobs, ","), "-") }},
			{Head: "BYTES", Key: "size", Cell: func(s api.Secret) string { return strconv.Itoa(s.Size) }},
			{Head: "CHANGED", Key: "updated_at", Age: true, Cell: func(s api.Secret) string { return output.Ago(env.Now(), s.UpdatedAt) },
				Value: func(s api.Secret) string { return output.Timestamp(s.UpdatedAt) }},
			{Head: "VERSION", Key: "version", Wide: true, Cell: func(s api.Secret) string { return s.Version }},
		},
	}
}

func newSecretRemoveCommand(env *console.Env) *cobra.Command {
	return cli.RemoveCommand(env, &cobra.Command{
		Use:     "rm SECRET...",
		Aliases: []string{"remove"},
		Short:   "Remove secrets that no job uses",
		Args:    cli.SomeNames,
		Example: "  orch secret rm db-password",
	}, secretPrinter(env), console.Client.RemoveSecret)
}
