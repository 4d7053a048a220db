// Package context is the command orch context, which remembers clusters by name.
package context

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewCommand returns the command orch context.
func NewCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "context",
		Aliases: []string{"contexts"},
		Short:   "Manage contexts (named connections to clusters)",
		Long: `A context is a named connection to a cluster. It holds node addresses, which are tried in order,
and an optional token. The context named default is the local agent. Commands connect to the
first of these that applies:

  1. --api, then ORCH_API
  2. --context, then ORCH_CONTEXT, then the context selected with orch \
    context use
  3. the local agent, if this host has one, even if it is stopped
  4. the first context created by orch install

Commands that change a cluster through a context print the context's name on stderr.

The start, join, systemd and lab commands always act on this host. While a context is selected,
--context default is required for orch leave, for orch uninstall without a host, and for the
node name self.

Contexts are stored per user in ~/.config/orch/contexts.json, or under XDG_CONFIG_HOME. Commands
run with sudo usually see root's contexts.`,
	}
	return cli.Parent(cmd, newCreateCommand(env), newUpdateCommand(env), newListCommand(env), newInspectCommand(env),
		newShowCommand(env), newUseCommand(env), newRemoveCommand(env))
}

// CompleteFlag has a shell offer the names of contexts for the flag --context of root.
func CompleteFlag(env *console.Env, root *cobra.Command) {
	if !env.NoCompletion {
		_ = root.RegisterFlagCompletionFunc("context", completeNames(env)) // fails only if there is no such flag
	}
}

// completeNames returns a completion function that offers the names of contexts.
func completeNames(env *console.Env) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		s, _ := env.Contexts().Read() // a shell cannot show errors
		names := append(output.Texts(s.Contexts, func(c contexts.Context) string { return c.Name }), contexts.Default)
		names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, typed) })
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

func newUseCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "use CONTEXT",
		Short: "Set the current context for all shells",
		Example: `  orch context use prod
  orch context use default    # the local agent`,
		Args:              cli.OneName,
		ValidArgsFunction: completeNames(env),
		RunE: func(_ *cobra.Command, args []string) error {
			name := args[0]
			err := env.Contexts().Edit(func(s *contexts.Set) error {
				if name != contexts.Default && !s.Has(name) {
					return contexts.NotFound(name)
				}
				s.Chosen = name
				return nil
			})
			if err != nil {
				return err
			}
			env.Report().Notef("the current context is now %s", name)
			for _, variable := range []string{"ORCH_API", "ORCH_CONTEXT"} {
				if value := env.Getenv(variable); value != "" && value != name {
					env.Report().Warnf("%s overrides the current context in this shell; run: unset %[1]s", variable)
				}
			}
			_, err = fmt.Fprintln(env.Stdout, name)
			return err
		},
	}
}

func newRemoveCommand(env *console.Env) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:               "rm CONTEXT...",
		Aliases:           []string{"remove"},
		Short:             "Remove contexts without affecting their clusters",
		Example:           `  orch context rm staging`,
		Args:              cli.SomeNames,
		ValidArgsFunction: completeNames(env),
		RunE: func(_ *cobra.Command, names []string) error {
			var errs console.ErrorList
			for _, name := range names {
				if err := env.Contexts().Edit(func(s *contexts.Set) error { return remove(s, name, force) }); err != nil {
					errs = append(errs, err)
				} else if _, err := fmt.Fprintln(env.Stdout, name); err != nil {
					return err
				}
			}
			return errs.OrNil()
		},
	}
	cmd.Flags().BoolVarP(&force, "force", "f", false, "allow removing the current context, and ignore contexts that do not exist")
	return cmd
}

func remove(s *contexts.Set, name string, force bool) error {
	if err := contexts.CheckName(name); err != nil {
		return err
	}
	if !s.Has(name) && !force {
		return contexts.NotFound(name)
	}
	if s.Chosen == name && !force {
		return &exit.Fault{Err: fmt.Errorf("context %s is in use", name), Code: exit.Refused,
			Hint: "add --force, or first switch to another context with orch context use"}
	}
	s.Remove(name)
	return nil
}
