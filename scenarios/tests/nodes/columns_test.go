package nodes_test

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestNewColumnsGoToTheEnd compares the headers of lists with those of the latest release, since scripts take
// columns by their numbers.
func TestNewColumnsGoToTheEnd(t *testing.T) {
	rig.Parallel(t)
	released := releasetest.Latest.Binary(t)
	current, err := rig.OrchBinary()
	must(t, err)
	ctx, l := rig.StartLab(t, 1, lab.Config{})
	n := l.Nodes()[0]
	rig.Place(ctx, t, l, n, rig.Sleeper("web", 1), rig.Patience)
	separator := regexp.MustCompile(`  +|,`)
	columns := func(program, line string) []string {
		cmd := exec.CommandContext(ctx, program, strings.Fields(line)...)
		cmd.Env = append(os.Environ(), "ORCH_API="+n.APIAddr())
		out, err := cmd.Output()
		header, _, _ := strings.Cut(string(out), "\n")
		if err != nil || !separator.MatchString(header) {
			t.Errorf("%s %s: got %q, %v; want a header", program, line, out, err)
		}
		return separator.Split(header, -1)
	}
	for _, list := range []string{
		"nodes", "jobs", "ps", "projects", "services", "history web", "stats --no-stream",
		"volume ls", "secret ls", "domain ls", "notify ls", "api-token ls",
	} {
		for _, format := range []string{"table", "wide", "csv"} {
			line := list + " -o " + format
			got := columns(current, line)
			want := columns(released, line)
			if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
				t.Errorf("orch %s: got the columns %q, want %q first", line, got, want)
			}
		}
	}
}
