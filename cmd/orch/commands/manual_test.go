package commands_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mattn/go-shellwords"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

// A manualPage is a Markdown file, divided into prose and code.
type manualPage struct {
	prose    string
	scripts  string // the blocks of shell commands, without comments at the ends of lines
	headings []string
}

// readManual returns the Markdown files of the repository by path.
func readManual(t *testing.T) map[string]manualPage {
	pages := map[string]manualPage{}
	testkit.Must(t, filepath.WalkDir("../../..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", ".cache", "testdata"}, d.Name()):
			return fs.SkipDir
		case strings.HasSuffix(path, ".md"):
			pages[path] = parseManualPage(testkit.Read(t, path))
		}
		return nil
	}))
	return pages
}

func parseManualPage(text string) (p manualPage) {
	var prose, scripts strings.Builder
	inBlock, language := false, ""
	for line := range strings.Lines(text) {
		switch after, fence := strings.CutPrefix(strings.TrimSpace(line), "```"); {
		case fence:
			inBlock, language = !inBlock, after
		case !inBlock:
			if strings.HasPrefix(line, "#") {
				p.headings = append(p.headings, anchorOf(line))
			}
			prose.WriteString(line)
		case language == "sh":
			command, _, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " # ")
			scripts.WriteString(command + "\n")
		}
	}
	p.prose, p.scripts = prose.String(), strings.ReplaceAll(scripts.String(), "\\\n", "")
	return p
}

var notInAnchor = regexp.MustCompile(`[^\pL\d _-]`)

// anchorOf returns the anchor that GitHub gives to the line of a heading.
func anchorOf(heading string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(strings.Trim(heading, "# \n")), ""), " ", "-")
}

// TestLinksOfTheManual checks that each link within the repository leads to a file, and to a heading if it names one.
func TestLinksOfTheManual(t *testing.T) {
	link, pages, count := regexp.MustCompile(`\]\(([^)\s]+)\)`), readManual(t), 0
	for path, page := range pages {
		for _, m := range link.FindAllStringSubmatch(page.prose, -1) {
			if strings.Contains(m[1], ":") {
				continue // another site
			}
			count++
			file, anchor, _ := strings.Cut(m[1], "#")
			target := path
			if file != "" {
				target = filepath.Join(filepath.Dir(path), file)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s: %v", path, m[1], err)
			} else if anchor != "" && !slices.Contains(pages[target].headings, anchor) {
				t.Errorf("%s links to %s, which has no such heading", path, m[1])
			}
		}
	}
	if count < 100 {
		t.Errorf("found %d links, want at least 100", count)
	}
}

// orchCommand matches a command of orch in a line of a script, up to what the shell takes for its end.
var orchCommand = regexp.MustCompile(`(?m)(?:^\s*(?:\w+=\S* |sudo |ssh \S+ )*|[|(;&] ?)orch((?: +(?:"[^"]*"|'[^']*'|[^\s|&;<>()#"'])+)*)`)

// TestCommandsOfTheManual checks that orch accepts the flags and arguments of each of its commands in a block of shell commands,
// and that it has each command and flag that the prose names in backticks.
func TestCommandsOfTheManual(t *testing.T) {
	testkit.Long(t)
	inline, count := regexp.MustCompile("`orch( [a-z][^`]*)`"), 0
	for path, page := range readManual(t) {
		for _, m := range orchCommand.FindAllStringSubmatch(page.scripts, -1) {
			count++
			if parseCommand(m[1]) != nil {
				t.Errorf("%s: orch%s: %v", path, m[1], parseCommand(m[1]))
			}
		}
		for _, m := range inline.FindAllStringSubmatch(page.prose, -1) {
			if err := findCommand(strings.Fields(m[1])); err != nil {
				t.Errorf("%s: orch%s: %v", path, m[1], err)
			}
		}
	}
	if count < 100 {
		t.Errorf("found %d commands in blocks, want at least 100", count)
	}
}

// parseCommand returns what orch would say against the arguments in line before it does anything.
func parseCommand(line string) error {
	args, err := shellwords.Parse(line)
	if err != nil {
		return err
	}
	cmd, rest, err := commands.NewRoot(clitest.NewEnv(nil)).Find(commands.JoinFlagValues(args))
	if err != nil {
		return err
	}
	cmd.InitDefaultHelpFlag()
	if err := cmd.ParseFlags(rest); err != nil || cmd.Flags().Changed("help") {
		return err
	}
	if cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
		return fmt.Errorf("%s has no command %s", cmd.CommandPath(), cmd.Flags().Arg(0))
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}

// findCommand returns an error if orch has no command that words begin with, or if that lacks one of their long flags. Prose
// leaves out arguments and the values of flags, so these are not checked.
func findCommand(words []string) error {
	root := commands.NewRoot(clitest.NewEnv(nil))
	root.InitDefaultHelpCmd()
	cmd, rest, _ := root.Find(words)
	if cmd.HasSubCommands() && len(rest) > 0 && !strings.HasPrefix(rest[0], "-") {
		return fmt.Errorf("%s has no command %s", cmd.CommandPath(), rest[0])
	}
	cmd.InitDefaultHelpFlag()
	for _, word := range rest {
		if word == "--" || word == "|" {
			break
		}
		flag, _, _ := strings.Cut(word, "=")
		if name, long := strings.CutPrefix(flag, "--"); long && cmd.Flag(name) == nil {
			return fmt.Errorf("%s has no flag %s", cmd.CommandPath(), flag)
		}
	}
	return nil
}
