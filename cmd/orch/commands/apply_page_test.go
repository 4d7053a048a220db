package commands_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// TestJobsPage runs the commands at the start of jobs.md. Each line of output on the page has to be among those of its command.
func TestJobsPage(t *testing.T) {
	page, _, _ := strings.Cut(testkit.Read(t, "../../../.github/docs/jobs.md"), "## Work inside a task")
	blocks := regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(page, -1)
	if example := testkit.Read(t, "../../../scenarios/examples/web.yaml"); len(blocks) < 2 || blocks[0][2] != example {
		t.Fatalf("got the blocks %q, want the example file and commands", blocks)
	}

	duration := regexp.MustCompile(` \(\d+ ms\)|\b\d+s\b`)
	normalize := func(line string) string {
		return strings.Join(strings.Fields(duration.ReplaceAllString(line, "")), " ")
	}

	withJobFile(t, peertest.Options{Nodes: 3}, func(t *testing.T, r *applyRig) {
		var path string
		var result clitest.Result
		for _, block := range blocks {
			if block[1] == "yaml" {
				path = clitest.Save(t, block[2])
				continue
			}

			for line := range strings.Lines(block[2]) {
				line, _, _ = strings.Cut(line, " # ")
				if command, ok := strings.CutPrefix(strings.TrimPrefix(line, "$ "), "orch "); ok {
					result = r.orch(strings.ReplaceAll(command, "web.yaml", path), exit.Done)
				} else if line != "…\n" && !strings.Contains(normalize(result.Err+result.Out), normalize(line)) {
					t.Errorf("got\n%swant the line %q", result.Transcript(), line)
				}
			}
		}
		r.orch("inspect web", exit.NotFound)
	})
}
