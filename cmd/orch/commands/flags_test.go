package commands_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// The flags that all commands have can stand before, between and after the words of any command.
func TestFlagsOfAllCommandsInAnyPlace(t *testing.T) {
	testkit.Long(t)
	env := &console.Env{Getenv: func(string) string { return "" }}
	var try func(want *cobra.Command)
	try = func(want *cobra.Command) {
		for _, below := range want.Commands() {
			try(below)
		}
		if want.HasSubCommands() || want.DisableFlagParsing {
			return
		}
		words := strings.Fields(want.CommandPath())[1:]
		for i := range len(words) + 1 {
			for _, flags := range []string{"--api n1:7070 --color never", "--color never --api n1:7070"} {
				line := slices.Concat(words[:i], strings.Fields(flags), words[i:])
				cmd, rest, err := commands.NewRoot(env).Find(commands.JoinFlagValues(slices.Clone(line)))
				if err == nil {
					err = cmd.ParseFlags(rest)
				}
				at, _ := cmd.Flags().GetString("api")
				if err != nil || cmd.CommandPath() != want.CommandPath() || at != "n1:7070" || cmd.Flags().NArg() > 0 {
					t.Errorf("%s: got %s for %q with %q (%v), want %s for n1:7070",
						line, cmd.CommandPath(), at, cmd.Flags().Args(), err, want.CommandPath())
				}
			}
		}
	}
	try(commands.NewRoot(env))
}
