package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// Parent adds subcommands to cmd and returns it. Run by itself, cmd prints its help, and refuses any argument as an unknown command.
func Parent(cmd *cobra.Command, below ...*cobra.Command) *cobra.Command {
	cmd.Args, cmd.RunE = NoSuchCommand, func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.AddCommand(below...)
	return cmd
}

// NoSuchCommand is a [cobra.PositionalArgs] for commands that have only subcommands. It returns a usage error for any argument, with
// a hint to the command that the user may have meant.
func NoSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	err := exit.Usagef("unknown command %.80q", cmd.CommandPath()+" "+args[0])
	err.Hint = cmp.Or(dockerCommandHint(cmd, args), inGroups(cmd, args[0]), DidYouMean("", args[0], cmd))
	return err
}

// inGroups returns a hint that names the commands of that name two levels below cmd, or "" if there is none.
func inGroups(cmd *cobra.Command, name string) string {
	var paths []string
	for _, group := range cmd.Commands() {
		if c := Subcommand(group, name); c != nil && !group.Hidden && !c.Hidden {
			paths = append(paths, c.CommandPath())
		}
	}
	if len(paths) == 0 {
		return ""
	}
	return "did you mean " + strings.Join(paths, " or ") + "?"
}

// Subcommand returns the command right below cmd that has that name or alias, or nil.
func Subcommand(cmd *cobra.Command, name string) *cobra.Command {
	for _, c := range cmd.Commands() {
		if c.Name() == name || c.HasAlias(name) {
			return c
		}
	}
	return nil
}

// DidYouMean returns a hint that names the subcommands of cmd which are spelt like word, each after prefix. It returns "" if there
// is none, or more than three.
func DidYouMean(prefix, word string, cmd *cobra.Command) string {
	cmd.SuggestionsMinimumDistance = 2
	if len(word) < 3 {
		cmd.SuggestionsMinimumDistance = 1
	}
	similar := slices.Compact(cmd.SuggestionsFor(word)) // cobra lists a command twice if its SuggestFor matches too
	if word == "" || len(similar) == 0 || len(similar) > 3 {
		return ""
	}
	return "did you mean " + prefix + strings.Join(similar, " or "+prefix) + "?"
}
