package commands_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// A line of orch compose may run several commands, each with many writes.
func TestComposeNamesItsContextOnce(t *testing.T) {
	home := "HOME=" + t.TempDir()
	compose := "--context prod compose -p shop -f " + clitest.Save(t, "services: {web: {image: v1}, db: {image: v1}}")
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		dial := c.Nodes[0].Agent.ServeAPI()
		for _, step := range []struct {
			line    string
			notices int
		}{
			{"context create prod first:7070", 0}, {compose + " --dry-run up -d", 0}, {compose + " up -d", 1}, {compose + " ps", 0},
			{compose + " restart", 1}, {compose + " down", 1},
		} {
			var errs strings.Builder
			call := commands.Call{Args: strings.Fields(step.line), Environ: []string{home}, Stderr: &errs, Dial: dial}
			code := commands.Run(t.Context(), call)
			if got := strings.Count(errs.String(), "Using context \"prod\" (first:7070)\n"); code != 0 || got != step.notices {
				t.Errorf("%s: got exit code %d and\n%swant 0, and %d notices", step.line, code, errs.String(), step.notices)
			}
		}
	})
}
