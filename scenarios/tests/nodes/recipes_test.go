package nodes_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// recipePages are the pages of the manual that people follow when machines or data are at stake.
var recipePages = []string{"api.md", "install.md", "backup.md", "recovery.md", "volumes.md", "nodes.md"}

// TestNoRecipePrunes fails for an example that prunes with Docker. No filter spares all of orch's
// data, because adopted volumes lack its labels.
func TestNoRecipePrunes(t *testing.T) {
	pages, err := filepath.Glob("../../../.github/docs/*.md")
	must(t, err)

	prune := regexp.MustCompile(`docker \w+ prune.*`)
	for _, page := range append(pages, "../../../README.md") {
		for _, b := range rig.BlocksOf(testkit.Read(t, page)) {
			if got := prune.FindString(b.Text); got != "" {
				t.Errorf("%s, %q: got %q, want no prune", page, b.Heading, got)
			}
		}
	}
}

// TestEachRecipeIsRun fails for a block of commands that no test takes from its page.
func TestEachRecipeIsRun(t *testing.T) {
	files, err := filepath.Glob("../*/*_test.go")
	must(t, err)
	var source strings.Builder
	for _, file := range files {
		source.WriteString(testkit.Read(t, file))
	}
	for _, page := range recipePages {
		for heading, blocks := range rig.RecipesOf(t, page) {
			for i, block := range blocks {
				call := fmt.Sprintf("rig.Recipe(t, %q, %q, %d)", page, heading, i+1)
				if !strings.Contains(source.String(), call) {
					t.Errorf("no test calls %s:\n%s", call, block)
				}
			}
		}
	}
}
