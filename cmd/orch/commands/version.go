package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// versions are what orch version prints as JSON. Server is nil if no node answers.
type versions struct {
	Client api.Version  `json:"client"`
	Server *api.Version `json:"server"`
}

// A versionRow is a row of the table of orch version: the version of the client or of the server.
type versionRow struct {
	of string
	api.Version
}

// addVersionFlag gives root the flags --version and -v, which print the version of this program on one line, as Docker's do.
func addVersionFlag(root *cobra.Command, v api.Version) {
	root.Version = cmp.Or(v.Version, "unknown")
	if v.Commit != "" {
		root.Version += ", build " + v.Commit[:min(len(v.Commit), 7)]
	}
	root.SetVersionTemplate("orch version {{.Version}}\n")
}

func newVersionCommand(env *console.Env) *cobra.Command {
	var f cli.FormatFlags
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Show the client and server versions",
		Example: `  orch version
  orch --version    # client version only, on one line
  orch version --format '{{.Client.Version}}'`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			env.AcceptOldServers()
			err := cli.WithTimeout(env, cmd, func(ctx context.Context, c console.Client) error {
				return printVersions(env, askServer(ctx, c), f.Options)
			})
			if errors.Is(err, cli.ErrContexts) { // scripts try the program with this command
				return printVersions(env, server{err: err}, f.Options)
			}
			return err
		},
	}
	return cli.WithFormat[versions](env, cmd, &f, "table")
}

// A server is what the node has answered.
type server struct {
	versionRow
	err error
}

func askServer(ctx context.Context, c console.Client) server {
	version, err := c.Version(ctx)
	name := "server"
	if view, ok := c.View(); ok {
		name += " " + view.Name
	}
	return server{versionRow{name, version}, err}
}

// printVersions prints the versions of this binary and of the node. If no node can be reached, it prints only its own, and that is
// no error.
func printVersions(env *console.Env, node server, o output.Options) error {
	both := versions{Client: env.Version}
	err := node.err
	if err == nil {
		both.Server = &node.Version
	}
	var failed error
	if o.Format == "json" || o.Format == "ndjson" || o.Format == output.FormatTemplate {
		var l output.List[versions]
		l, failed = output.One(both)
		if failed == nil {
			failed = output.Printer[versions]{}.Print(env.Stdout, o, l)
		}
	} else {
		rows := []versionRow{{"client", both.Client}}
		if both.Server != nil {
			rows = append(rows, node.versionRow)
		}
		failed = versionPrinter().PrintAll(env.Stdout, o, rows)
	}
	switch {
	case failed != nil || err == nil:
		return failed
	case errors.Is(err, rest.ErrUnreachable), errors.Is(err, context.DeadlineExceeded), errors.Is(err, cli.ErrContexts):
		env.Report().Notef("no server: %s", err.Error())
		return nil
	}
	return fmt.Errorf("cannot get the server version: %w", err)
}

func versionPrinter() output.Printer[versionRow] {
	return output.Printer[versionRow]{
		Name: func(r versionRow) string { return r.Version.Version },
		Columns: []output.Column[versionRow]{
			{Head: "OF", Key: "of", Cell: func(r versionRow) string { return r.of }},
			{Head: "VERSION", Key: "version", Cell: func(r versionRow) string { return r.Version.Version }},
			{Head: "WIRE", Key: "wire", Cell: func(r versionRow) string { return fmt.Sprintf("%d-%d", r.Wire[0], r.Wire[1]) }},
			{Head: "GO", Key: "go", Cell: func(r versionRow) string { return r.Go }},
			{Head: "OS/ARCH", Key: "platform", Cell: func(r versionRow) string { return r.OS + "/" + r.Arch }},
			{Head: "COMMIT", Key: "commit", Cell: func(r versionRow) string { return r.Commit[:min(len(r.Commit), 12)] }},
		},
	}
}
