package scenarios_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// recipePages are the pages of the manual that people follow when machines or data are at stake.
var recipePages = []string{
	"api.md", "install.md", "backup.md", "recovery.md", "volumes.md", "moving-data.md", "replication.md", "restore.md",
}

// recipe returns a block of commands from a page of the manual: the nth below that heading, counted from 1. Its arguments have to be
// literals, so that TestEachRecipeIsRun finds the call.
func recipe(t testing.TB, page, heading string, n int) string {
	t.Helper()
	blocks := recipesOf(t, page)[heading]
	if n < 1 || n > len(blocks) {
		t.Fatalf("%s has %d blocks of commands below %q, want number %d", page, len(blocks), heading, n)
	}
	return blocks[n-1]
}

// recipesOf returns the blocks of commands of a page, by their headings.
func recipesOf(t testing.TB, page string) map[string][]string {
	t.Helper()
	blocks := map[string][]string{}
	for _, b := range blocksOf(testkit.Read(t, "../.github/docs/"+page)) {
		if b.info == "sh" {
			blocks[b.heading] = append(blocks[b.heading], b.text)
		}
	}
	return blocks
}

// A block is a fenced block of a page.
type block struct {
	heading string // the last one above it
	info    string // what follows the opening fence
	text    string
}

func blocksOf(page string) []block {
	var blocks []block
	heading := ""
	for i, part := range strings.Split(page, "```") {
		if isBlock := i%2 == 1; isBlock {
			info, text, _ := strings.Cut(part, "\n")
			blocks = append(blocks, block{heading, info, text})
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

// TestNoRecipePrunes fails for an example that prunes with Docker. No filter spares all of orch's
// data, because adopted volumes lack its labels.
func TestNoRecipePrunes(t *testing.T) {
	pages, err := filepath.Glob("../.github/docs/*.md")
	must(t, err)

	prune := regexp.MustCompile(`docker \w+ prune.*`)
	for _, page := range append(pages, "../README.md") {
		for _, b := range blocksOf(testkit.Read(t, page)) {
			if got := prune.FindString(b.text); got != "" {
				t.Errorf("%s, %q: got %q, want no prune", page, b.heading, got)
			}
		}
	}
}

// TestEachRecipeIsRun fails for a block of commands that no test takes from its page.
func TestEachRecipeIsRun(t *testing.T) {
	files, err := filepath.Glob("*_test.go")
	must(t, err)
	var source strings.Builder
	for _, file := range files {
		source.WriteString(testkit.Read(t, file))
	}
	for _, page := range recipePages {
		for heading, blocks := range recipesOf(t, page) {
			for i, block := range blocks {
				call := fmt.Sprintf("recipe(t, %q, %q, %d)", page, heading, i+1)
				if !strings.Contains(source.String(), call) {
					t.Errorf("no test calls %s:\n%s", call, block)
				}
			}
		}
	}
}
