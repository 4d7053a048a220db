package commands_test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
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
	sections := helpSections(root)

	// The best-known commands are visited first, so that they own the flags that they share with others.
	owners := flagOwners{}
	for _, s := range sections {
		if slices.Contains([]string{"orch ps", "orch run", "orch start"}, s.command) {
			owners.fold(s)
		}
	}

	var b strings.Builder
	b.WriteString("# The commands of orch\n\nThis page is generated from `orch help` by `make docs`.\n")
	b.WriteString("A flag that several commands share is described once, and the other commands link to it.\n")
	b.WriteString("Every command also accepts `--help`.\n")
	for _, s := range sections {
		text, shared := owners.fold(s)
		fmt.Fprintf(&b, "\n## %s\n\n```\n%s\n```\n", s.command, text)

		// TestCommandsStay in .ci/promises reads these lines.
		for _, owner := range slices.Sorted(maps.Keys(shared)) {
			fmt.Fprintf(&b, "\nAs in [%s](#%s): %s\n", owner, strings.ReplaceAll(owner, " ", "-"), strings.Join(shared[owner], ", "))
		}
	}
	return b.String()
}

// helpSection is the help text of one command or topic.
type helpSection struct{ command, text string }

// helpSections returns the help of cmd and of all commands below it.
func helpSections(cmd *cobra.Command) []helpSection {
	if cmd.Hidden || cmd.Parent() != nil && cmd.Parent().Name() == "completion" {
		return nil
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

	sections := []helpSection{{cmd.CommandPath(), strings.TrimSpace(text)}}
	for _, c := range cmd.Commands() {
		sections = append(sections, helpSections(c)...)
	}
	return sections
}

var (
	flagLine   = regexp.MustCompile(`(?m)^ {2}(-\w, | {4})(--[a-z0-9-]+).*\n(?: {8,}.*\n)*`) // with the lines of a wrapped description
	emptyGroup = regexp.MustCompile(`(?m)^[\w, ]*[Ff]lags:\n\n`)
)

// flagOwners maps a flag's line of help, without its padding, to the command under which the page shows that line.
type flagOwners map[string]string

// fold removes the flags that other commands own from a section, and returns their names by owner. The section owns its remaining flags.
// It also removes --help, which the page mentions once.
func (o flagOwners) fold(s helpSection) (text string, shared map[string][]string) {
	shared = map[string][]string{}
	text = flagLine.ReplaceAllStringFunc(s.text+"\n\n", func(line string) string {
		match := flagLine.FindStringSubmatch(line)
		if match[2] == "--help" {
			return ""
		}

		key := strings.Join(strings.Fields(line), " ")
		owner := o[key]
		if owner == "" || owner == s.command {
			o[key] = s.command
			return line
		}

		short := strings.ReplaceAll(strings.TrimSpace(match[1]), ",", "/")
		shared[owner] = append(shared[owner], "`"+short+match[2]+"`")
		return ""
	})
	return strings.TrimSpace(emptyGroup.ReplaceAllString(text, "")), shared
}
