package context

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A row is a context as it is printed: without its token.
type row struct {
	Name        string   `json:"name"`
	Description string   `json:"description"`
	Addresses   []string `json:"addresses"`
	Current     bool     `json:"current"`
	HasToken    bool     `json:"has_token"`
	Cluster     string   `json:"cluster,omitempty"`
}

// current returns the name of the context that commands use. As in Docker, that is default while --api or ORCH_API decides, which
// current then says on stderr.
func current(env *console.Env, cmd *cobra.Command) (string, error) {
	t, err := cli.FindTarget(env, cmd)
	if err != nil {
		return "", err
	}
	if t.Context != nil {
		return t.Context.Name, nil
	}
	if t.From != "" {
		env.ReportOnce().Warnf("%s overrides all contexts, so commands connect to %s", t.From, strings.Join(t.Addresses, ","))
	}
	return contexts.Default, nil
}

// readRows returns all contexts, default first.
func readRows(env *console.Env, cmd *cobra.Command) ([]row, error) {
	s, err := env.Contexts().Read()
	if err != nil {
		return nil, err
	}
	name, err := current(env, cmd)
	if err != nil { // the list shows which names there are
		env.ReportOnce().Warnf("%s", err)
	}
	own := row{Name: contexts.Default, Current: name == contexts.Default, HasToken: console.HasTokenVariable(env)}
	own.Addresses, own.Description = cli.NamedAPI(env, cmd)
	if len(own.Addresses) == 0 {
		own.Description = "the local agent"
		own.Addresses = []string{cmp.Or(cli.AgentSocket(env, env.Getenv(cli.FlagVariable("data-dir"))), console.DefaultAPI)}
	}
	rows := []row{own}
	for _, c := range s.Contexts {
		rows = append(rows, row{c.Name, c.Description, c.Addresses, c.Name == name, c.Token != "", c.Cluster})
	}
	return rows, nil
}

func printer() output.Printer[row] {
	marked := func(r row) string {
		if r.Current {
			return r.Name + " *"
		}
		return r.Name
	}
	name := func(r row) string { return r.Name }
	return output.Printer[row]{
		Name: name,
		Columns: []output.Column[row]{
			{Head: "NAME", Key: "name", Whole: true, Cell: marked, Value: name},
			{Head: "DESCRIPTION", Key: "description", Cell: func(r row) string { return cmp.Or(r.Description, "-") }},
			{Head: "ADDRESSES", Key: "addresses", Cell: func(r row) string { return strings.Join(r.Addresses, ",") }},
			{Head: "TOKEN", Key: "has_token", Wide: true, Cell: func(r row) string { return strconv.FormatBool(r.HasToken) }},
			{Key: "current", Cell: func(r row) string { return strconv.FormatBool(r.Current) }},
		},
	}
}

func newListCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	cmd := &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List contexts (* marks the current context)",
		Example: `  orch context ls`,
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if l.Watch {
				return exit.Usagef("contexts cannot be watched")
			}
			rows, err := readRows(env, cmd)
			if err != nil {
				return err
			}
			return printer().PrintAll(env.Stdout, l.Options, rows)
		},
	}
	cli.WithList[row](env, cmd, &l)
	cmd.Flag("watch").Hidden = true
	return cmd
}

func newInspectCommand(env *console.Env) *cobra.Command {
	var f cli.FormatFlags
	cmd := &cobra.Command{
		Use:   "inspect [CONTEXT...]",
		Short: "Show details of contexts (default: the current context), without tokens",
		Example: `  orch context inspect prod
  orch context inspect --format '{{join .Addresses ","}}'`,
		ValidArgsFunction: completeNames(env),
		RunE: func(cmd *cobra.Command, names []string) error {
			if len(names) == 0 {
				name, err := current(env, cmd)
				if err != nil {
					return err
				}
				names = []string{name}
			}
			rows, err := readRows(env, cmd)
			if err != nil {
				return err
			}
			var found []row
			for _, name := range names {
				i := slices.IndexFunc(rows, func(r row) bool { return r.Name == name })
				if i < 0 {
					return contexts.NotFound(name)
				}
				found = append(found, rows[i])
			}
			return printer().PrintAll(env.Stdout, f.Options, found)
		},
	}
	return cli.WithFormat[row](env, cmd, &f, "json")
}

func newShowCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "show",
		Short:   "Print the name of the current context",
		Example: `  orch context show`,
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			name, err := current(env, cmd)
			if err == nil {
				_, err = fmt.Fprintln(env.Stdout, name)
			}
			return err
		},
	}
}
