package rig

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// Recipe returns a block of commands from a page of the manual: the nth below that heading, counted from 1. Its arguments have to be
// literals, so that TestEachRecipeIsRun finds the call.
func Recipe(t testing.TB, page, heading string, n int) string {
	t.Helper()
	blocks := RecipesOf(t, page)[heading]
	if n < 1 || n > len(blocks) {
		t.Fatalf("%s has %d blocks of commands below %q, want number %d", page, len(blocks), heading, n)
	}
	return blocks[n-1]
}

// RecipesOf returns the blocks of commands of a page, by their headings.
func RecipesOf(t testing.TB, page string) map[string][]string {
	t.Helper()
	blocks := map[string][]string{}
	for _, b := range BlocksOf(testkit.Read(t, "../../../.github/docs/"+page)) {
		if b.Info == "sh" {
			blocks[b.Heading] = append(blocks[b.Heading], b.Text)
		}
	}
	return blocks
}

// A block is a fenced block of a page.
type Block struct {
	Heading string // the last one above it
	Info    string // what follows the opening fence
	Text    string
}

func BlocksOf(page string) []Block {
	var blocks []Block
	heading := ""
	for i, part := range strings.Split(page, "```") {
		if isBlock := i%2 == 1; isBlock {
			info, text, _ := strings.Cut(part, "\n")
			blocks = append(blocks, Block{heading, info, text})
			continue
		}
		for line := range strings.Lines(part) {
			if strings.HasPrefix(line, "#") {
				heading = strings.Trim(line, "# \n")
			}
		}
	}
	return blocks
}

// AdviceIn returns the first match of pattern in the output of a command, or that of its group if it has one.
func AdviceIn(t *testing.T, output, pattern string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(output)
	if match == nil {
		t.Fatalf("got\n%swant a match of %s", output, pattern)
	}
	return match[len(match)-1]
}

// CommandsIn returns the lines of a recipe, of which there have to be that many.
func CommandsIn(t *testing.T, block string, want int) []string {
	t.Helper()
	commands := slices.Collect(strings.Lines(block))
	if len(commands) != want {
		t.Fatalf("got the recipe\n%swant %d commands", block, want)
	}
	return commands
}
