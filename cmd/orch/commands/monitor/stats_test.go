package monitor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

func TestStatsOutput(t *testing.T) {
	var got strings.Builder
	for _, line := range []string{
		"stats", "stats -o wide", "stats -o csv", "stats -o json", "stats -q", "stats --format {{.Task}}={{.MemoryPercent}}", "stats -w",
		"stats -w --no-stream", "stats Web",
	} {
		got.WriteString(clitest.InTime(t, &clitest.Fake{}, clitest.Setup{Args: strings.Fields(line), Interrupt: 1500 * time.Millisecond}).Transcript())
	}
	clitest.CheckGolden(t, "stats", got.String())
}

func TestStatsOnATerminal(t *testing.T) {
	for line, want := range map[string]struct{ screens, warnings int }{
		"stats": {3, 3}, "stats --no-stream": {0, 1}, "stats -o json": {0, 1}, "stats -w -o csv": {0, 1},
	} {
		got := clitest.InTime(t, &clitest.Fake{}, clitest.Setup{Args: strings.Fields(line), Terminal: true, Interrupt: 2500 * time.Millisecond})
		if strings.Count(got.Out, "\x1b[2J") != want.screens || strings.Count(got.Err, "node n3 is away") != want.warnings {
			t.Errorf("got\n%swant %+v", got.Transcript(), want)
		}
	}
}

func TestStatsSelects(t *testing.T) {
	got := clitest.Orch(&clitest.Fake{}, "stats", "web", "db.0", "-f", "node=n1", "-f", "node=n2")
	if want := "stats {[web db.0]  n1 false}, stats {[web db.0]  n2 false}"; got.Calls != want {
		t.Errorf("got the calls %q, want %q", got.Calls, want)
	}
}
