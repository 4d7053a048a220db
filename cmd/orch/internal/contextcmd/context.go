// Package contextcmd is the command orch context, which remembers clusters by name.
package contextcmd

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
		Short:   "Remember clusters by name, and choose one",
		Long: `A context is a cluster with a name: addresses of its nodes, which are tried in turn, and
perhaps a token. The context default is the agent of this machine. A command asks the
first of these:

  1. --api, then ORCH_API
  2. --context, then ORCH_CONTEXT, then the context of orch context use
  3. the agent of this machine, if it has one, even one that is stopped
  4. the first context that orch install has made

A command that writes says on stderr which cluster it changes, if a context decides that.

orch start, join, systemd and lab are always about this machine. While you have chosen a
context, orch leave, orch uninstall without a machine, and the node name self need
--context default.

Contexts are in ~/.config/orch/contexts.json, or below XDG_CONFIG_HOME. Each user has
their own, so sudo mostly has others.`,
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
		Short: "Choose the cluster that commands ask, in all shells",
		Example: `  orch context use prod
  orch context use default    # the agent of this machine`,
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
					env.Report().Warnf("%s comes before it in this shell: run unset %[1]s", variable)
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
		Short:             "Forget contexts; their clusters go on",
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
	cmd.Flags().BoolVarP(&force, "force", "f", false, "also remove the one of orch context use, and pass over those that do not exist")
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
			Hint: "choose another one with orch context use, or add --force"}
	}
	s.Remove(name)
	return nil
}
