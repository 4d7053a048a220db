package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewAPITokenCommand returns the command orch api-token.
func NewAPITokenCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "api-token",
		Aliases: []string{"api-tokens"},
		Short:   "Manage tokens for the HTTP API, each with a role",
		Long: `Manage tokens that grant access to the HTTP API. To use a token, set ORCH_TOKEN. Each token has
one of these roles:

  read    read-only access, without the values of variables and secrets
  deploy  can also change the jobs of its projects, and read their logs and
          variables
  admin   full access, like the token from orch token --api

By default the API listens on loopback. There, root, the agent's user and the group that owns
Docker's socket are admins without a token.`,
	}
	return cli.Parent(cmd, newAPITokenCreateCommand(env), newAPITokenListCommand(env), newAPITokenRemoveCommand(env))
}

func newAPITokenCreateCommand(env *console.Env) *cobra.Command {
	var r api.TokenRequest
	var role, expires, format string
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a token, and print it",
		Long: `Create a token and print it. The token cannot be shown again, because nodes store only its hash.

A deploy token is limited to the jobs of the given projects (see orch deploy). These jobs can
use volumes and secrets that are prefixed with the project name, such as shop_data, or that the
project already uses. Options that could grant root on a node, such as host mounts, require
--allow on both the token and the node.`,
		Example: `  orch api-token create ci --role deploy --project shop --expires 30d
  orch api-token create grafana --role read > token`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cli.CheckChoice("-o", format, "table", "json"); err != nil {
				return err
			}
			if len(args) != 1 {
				return exit.Usagef("usage: %s", cmd.UseLine())
			}
			if role == "" {
				return exit.Usagef("--role is missing: read, deploy or admin")
			}
			r.Name, r.Role = args[0], api.Role(role)
			if expires != "" {
				d, err := api.ParseDuration(expires)
				if err != nil || d <= 0 {
					return exit.Usagef("--expires %.40q: expected a duration such as 30d, 12h or 90m", expires)
				}
				r.Expires = d
			}
			if err := r.Validate(); err != nil {
				return err
			}
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				made, err := c.CreateToken(ctx, r)
				if err != nil {
					return fmt.Errorf("cannot create token %s: %w", r.Name, err)
				}
				if format == "json" {
					return output.PrintJSON(env.Stdout, made)
				}
				_, err = fmt.Fprintln(env.Stdout, made.Value)
				return err
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&role, "role", "", "what the token may do: read, deploy or admin")
	f.StringSliceVar(&r.Projects, "project", nil,
		"`PROJECT` that a deploy token may change (repeatable); use default for jobs without a project")
	f.StringSliceVar(&r.Allow, "allow", nil, "`WHAT` a deploy token's jobs may use on nodes that also allow it: "+
		strings.Join(append(api.Allowances(), api.AllowNetworkVolumes, api.AllowProcess), ", "))
	f.StringSliceVar(&r.Domains, "domain", nil, "domain `NAME` that a deploy token's jobs may use, or '*.example.org' for all subdomains")
	f.StringVar(&expires, "expires", "", "lifetime of the token, such as 30d (default: no expiry)")
	f.StringVarP(&format, "output", "o", "table", "print in a `FORMAT`: table (only the token), json")
	cli.CompleteFlag(cmd, "role", "read", "deploy", "admin")
	cli.CompleteFlag(cmd, "output", "table", "json")
	cli.CompleteFlagNames(env, cmd, "project", cli.ProjectName)
	return cmd
}

func newAPITokenListCommand(env *console.Env) *cobra.Command {
	return cli.ListCommand(env, &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List tokens, without their values",
		Example: "  orch api-token ls",
	}, "/v1/tokens", tokenPrinter(env), nil)
}

func tokenName(t api.Token) string { return t.Name }

func tokenPrinter(env *console.Env) output.Printer[api.Token] {
	return output.Printer[api.Token]{
		Name: tokenName,
		Columns: []output.Column[api.Token]{
			{Head: "TOKEN", Key: "name", Cell: tokenName},
			{Head: "ROLE", Key: "role", Cell: func(t api.Token) string { return string(t.Role) }},
			{Head: "PROJECTS", Key: "projects", Cell: func(t api.Token) string { return cmp.Or(strings.Join(t.Projects, ","), "-") }},
			{Head: "ALLOW", Key: "allow", Cell: func(t api.Token) string { return cmp.Or(strings.Join(t.Allow, ","), "-") }},
			{Head: "CREATED", Key: "created_at", Age: true, Cell: func(t api.Token) string { return output.Ago(env.Now(), t.CreatedAt) },
				Value: func(t api.Token) string { return output.Timestamp(t.CreatedAt) }},
			{Head: "EXPIRES", Key: "expires_at", Cell: func(t api.Token) string { return expiryText(env, t) },
				Value: func(t api.Token) string { return output.Timestamp(output.TimeOrZero(t.ExpiresAt)) }},
			{Head: "DOMAINS", Key: "domains", Wide: true, Cell: func(t api.Token) string { return cmp.Or(strings.Join(t.Domains, ","), "-") }},
		},
	}
}

// expiryText returns when an API token expires, for a table: "never", "expired" or "in 3d".
func expiryText(env *console.Env, t api.Token) string {
	switch {
	case t.ExpiresAt == nil:
		return "never"
	case t.Expired:
		return "expired"
	}
	return "in " + output.Span(t.ExpiresAt.Sub(env.Now()))
}

func newAPITokenRemoveCommand(env *console.Env) *cobra.Command {
	return cli.RemoveCommand(env, &cobra.Command{
		Use:     "rm TOKEN...",
		Args:    cli.SomeNames,
		Aliases: []string{"remove", "revoke"},
		Short:   "Revoke tokens on all nodes",
		Long: `Revoke tokens. They stop working on all nodes within seconds, including for open log streams,
event streams and commands. An unreachable node applies the change when it reconnects.`,
		Example: "  orch api-token rm ci",
	}, tokenPrinter(env), console.Client.RemoveToken)
}
