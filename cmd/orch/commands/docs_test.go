package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

// docsFile has the help of all commands on one page, for people who have not installed orch.
const docsFile = "../../../.github/docs/commands.md"

// TestDocs checks that docsFile is up to date; make docs writes it.
func TestDocs(t *testing.T) {
	if page := commandsPage(commands.NewRoot(clitest.NewEnv(nil))); page != testkit.Golden(t, docsFile, page) {
		t.Errorf("%s is not what the commands say of themselves: make docs", docsFile)
	}
}

// commandsPage is the help of each command and topic. It is the same on every machine.
func commandsPage(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString("# The commands of orch\n\nThis page is generated from `orch help` by `make docs`.\n")
	describe(&b, root)
	return b.String()
}

func describe(b *strings.Builder, cmd *cobra.Command) {
	if cmd.Hidden || cmd.Parent() != nil && cmd.Parent().Name() == "completion" {
		return
	}
	for flag, value := range map[string]string{"name": "the host's", "data-dir": "/var/lib/orch"} {
		if f := cmd.Flags().Lookup(flag); f != nil && f.DefValue != "" {
			f.DefValue = value
		}
	}
	cmd.InitDefaultHelpFlag()
	text := commands.HelpText(cmd, 110, true)
	if cmd.HasParent() { // said once is enough
		text, _, _ = strings.Cut(text, "\nFlags of all commands:")
	}
	fmt.Fprintf(b, "\n## %s\n\n```\n%s\n```\n", cmd.CommandPath(), strings.TrimSpace(text))
	for _, c := range cmd.Commands() {
		describe(b, c)
	}
}
