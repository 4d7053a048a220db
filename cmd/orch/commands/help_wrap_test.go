package commands_test

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

// printedHelp returns what a command line prints without a terminal.
func printedHelp(t *testing.T, line string) string {
	t.Helper()
	return clitest.Orch(&clitest.Fake{}, strings.Fields(line)...).Want(t, 0).Out
}

// unwrapped returns the words of text on one line.
func unwrapped(text string) string {
	return strings.Join(strings.Fields(text), " ")
}

func TestHelpFits80Columns(t *testing.T) {
	testkit.Long(t)
	for _, name := range append(commands.Names(), "", "help", "formats", "environment", "exit-codes") {
		for line := range strings.SplitSeq(printedHelp(t, "help "+name), "\n") {
			if got := utf8.RuneCountInString(line); got > 80 {
				t.Errorf("orch help %s: got %d columns, want at most 80: %s", name, got, line)
			}
		}
	}
}

func TestShortHelpLayout(t *testing.T) {
	testkit.Long(t)
	for _, cmd := range allCommands(commands.NewRoot(clitest.NewEnv(nil))) {
		name := strings.TrimPrefix(cmd.CommandPath(), "orch")
		help := printedHelp(t, name+" --help")

		blocks := strings.Split(help, "\n\n")
		if !strings.HasPrefix(blocks[1], "Usage:") || cmd.Example != "" && !strings.HasPrefix(blocks[2], "Examples:") {
			t.Errorf("orch%s: got\n%swant the usage and examples after the summary", name, help)
		}
		if slices.ContainsFunc(strings.Split(help, "\n"), func(line string) bool { return utf8.RuneCountInString(line) > 80 }) {
			t.Errorf("orch%s: got\n%swant at most 80 columns", name, help)
		}

		short, _, _ := strings.Cut(help, "Flags of all commands:")
		want := !strings.HasPrefix(printedHelp(t, "help"+name), short)
		if got := strings.HasSuffix(help, "run: orch help"+name+"\n"); got != want {
			t.Errorf("orch%s: got a pointer to the full help %t, want %t", name, got, want)
		}
	}
}

func TestFullHelpOmitsNothing(t *testing.T) {
	for _, cmd := range allCommands(commands.NewRoot(clitest.NewEnv(nil))) {
		source := strings.TrimPrefix(cmd.Long, cmd.Short+".") + "\n" + cmd.Example
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if _, usage := pflag.UnquoteUsage(f); !f.Hidden {
				source += "\n" + usage
			}
		})

		got := unwrapped(commands.HelpText(cmd, 80, true))
		for want := range strings.Lines(source) {
			if !strings.Contains(got, unwrapped(want)) {
				t.Errorf("%s: got no %q in the full help", cmd.CommandPath(), want)
			}
		}
	}
}

func TestShortHelpOfJobsIsShort(t *testing.T) {
	for _, name := range []string{"run", "update"} {
		if got := len(strings.Fields(printedHelp(t, name+" --help"))); got > 1100 {
			t.Errorf("orch %s --help: got %d words, want at most 1100", name, got)
		}
	}
}

func TestShortHelpWarnsOfDataLoss(t *testing.T) {
	for name, want := range map[string]string{
		"run":        "without their newest data",
		"update":     "lowering N deletes copies and their snapshots",
		"deploy":     "Missing directories are created empty",
		"move":       "Host directories are not copied",
		"node drain": "data that has not moved stays on the node",
	} {
		if got := unwrapped(printedHelp(t, name+" --help")); !strings.Contains(got, want) {
			t.Errorf("orch %s --help: got %q, want %q in it", name, got, want)
		}
	}
}

func TestFlagCompletionOmitsDetails(t *testing.T) {
	if got, want := printedHelp(t, "__complete ps --ap"), "--api\tnodes to connect to\n:4\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWrapText(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"paragraphs", "one two\nthree four five six\n\nseven", "one two three four five\nsix\n\nseven"},
		{"long word", "see https://example.org/a/long/path now", "see\nhttps://example.org/a/long/path\nnow"},
		{"indented lines", "one\n  - two three four five six\n    seven\neight", "one\n  - two three four five six\n    seven\neight"},
		{"tab", "\torch ps", "  orch ps"},
	} {
		if got := strings.Join(commands.WrapText(c.text, 24), "\n"); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", c.name, got, c.want)
		}
	}
}
