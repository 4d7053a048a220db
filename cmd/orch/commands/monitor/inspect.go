package monitor

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// inspectTypes are the kinds of objects that orch inspect prints, in the order in which it looks a name up.
var inspectTypes = []string{"task", "job", "node"}

type inspectCommand struct {
	env    *console.Env
	format cli.FormatFlags
	only   string // the one of inspectTypes to look for, or "" for any
}

// NewInspectCommand returns the command orch inspect.
func NewInspectCommand(env *console.Env) *cobra.Command {
	i := &inspectCommand{env: env}
	cmd := i.register(&cobra.Command{
		Use:   "inspect NAME...",
		Short: "Show detailed information on jobs, tasks and nodes",
		Long: `Show detailed information on jobs, tasks and nodes, as a JSON array in argument order. Specify a
node by name, short ID, unique ID prefix, or self. If a job and a node have the same name, the
job is shown; use --type node for the node.`,
		Example: `  orch inspect web
  orch inspect web.0 vps1
  orch inspect --format '{{json .Ports}}' web`,
		RunE: func(cmd *cobra.Command, names []string) error {
			if err := cli.SomeNames(cmd, names); err != nil {
				return err
			}
			return i.run(cmd, cli.ResolveServices(env, cmd, names))
		},
	})
	cmd.Flags().StringVar(&i.only, "type", "", "look only for a `TYPE`: job, task or node")
	cli.CompleteFlag(cmd, "type", inspectTypes...)
	return cmd
}

// NewNodeInspectCommand returns the command orch node inspect.
func NewNodeInspectCommand(env *console.Env) *cobra.Command {
	i := &inspectCommand{env: env, only: "node"}
	return i.register(&cobra.Command{
		Use:     "inspect NODE...|self",
		Short:   "Show detailed information on nodes",
		Long:    "Show detailed information on nodes, as a JSON array. Use self for the connected node.",
		Example: "  orch node inspect self --format '{{.Free.Memory}}'",
		Args:    cli.SomeNames,
		RunE:    i.run,
	})
}

// register adds the flags for output to cmd, and returns it.
func (i *inspectCommand) register(cmd *cobra.Command) *cobra.Command {
	i.format.Allowed = []string{"json", "ndjson", "name"}
	i.format.Register(cmd, "json")
	return cmd
}

func (i *inspectCommand) run(cmd *cobra.Command, names []string) error {
	if err := cli.CheckFormat[any](&i.format, i.env, cmd); err != nil {
		return err
	}
	if i.only != "" {
		if err := cli.CheckChoice("--type", i.only, inspectTypes...); err != nil {
			return err
		}
	}

	return cli.WithTimeout(i.env, cmd, func(ctx context.Context, c console.Client) error {
		var found output.List[any]
		var errs console.ErrorList
		for _, name := range names {
			item, err := findObject(ctx, c, i.only, name)
			if err != nil {
				errs = append(errs, fmt.Errorf("cannot inspect %.80q: %w", name, err))
				continue
			}
			found.Items = append(found.Items, item)
		}

		if i.format.Format == "json" && !cmd.Flags().Changed("output") {
			var b bytes.Buffer
			if err := json.Indent(&b, found.JSON(), "", "    "); err != nil {
				return err
			}
			found.Body = b.Bytes()
		}
		if err := (output.Printer[any]{Name: nameOfObject}).Print(i.env.Stdout, i.format.Options, found); err != nil {
			return err
		}
		return errs.OrNil()
	})
}

func nameOfObject(v any) string {
	switch v := v.(type) {
	case api.Task:
		return v.ID
	case api.Job:
		return v.Name
	case api.Node:
		return v.ID.Short()
	}
	return ""
}

// findObject returns the task, or else the job, or else the node with the given name. If only is not "", it looks for that kind alone. It
// skips the kinds for which the name is not valid.
func findObject(ctx context.Context, c console.Client, only, name string) (output.Item[any], error) {
	missing := api.Errorf(api.JobNotFound, "no such job, task or node").
		WithHint("to list the names, run orch jobs, orch ps --all or orch nodes")
	for _, one := range []struct {
		is       string
		possible bool
		read     func(context.Context, console.Client, string) (output.Item[any], error)
		path     string
		missing  api.Code
	}{
		{"task", console.IsTask(name), readAny[api.Task], "/v1/tasks/", api.TaskNotFound},
		{"job", api.ValidJobName(name), readAny[api.Job], "/v1/jobs/", api.JobNotFound},
		{"node", api.ValidNodeName(name), readAny[api.Node], "/v1/nodes/", api.NodeNotFound},
	} {
		if only != "" && only != one.is {
			continue
		}
		if only != "" {
			missing = api.Errorf(one.missing, "no such %s", one.is)
		}
		if !one.possible {
			continue
		}
		item, err := one.read(ctx, c, one.path+url.PathEscape(name))
		code := api.CodeOf(err)
		switch {
		case code != api.TaskNotFound && code != api.JobNotFound && code != api.NodeNotFound, only != "":
			return item, err
		}
	}
	return output.Item[any]{}, missing
}

// readAny reads the T at an API path as an untyped item, so that it can be printed in one list with objects of other types.
func readAny[T any](ctx context.Context, c console.Client, path string) (output.Item[any], error) {
	l, err := console.ReadList[T](ctx, c, path, nil)
	if err != nil || len(l.Items) != 1 {
		return output.Item[any]{}, err
	}
	return output.Item[any]{Raw: l.Items[0].Raw, Value: l.Items[0].Value}, nil
}
