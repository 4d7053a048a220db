package nodes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestWorkerNeverOverlaps replaces a process that needs a second to stop. By its own log, each instance has to end before the next begins.
func TestWorkerNeverOverlaps(t *testing.T) {
	rig.Parallel(t)
	log := filepath.Join(t.TempDir(), "log")
	ctx, l := rig.StartLab(t, 3, lab.Config{})
	asked := l.Nodes()[0]
	types := rig.Typist(ctx, t, l, asked)

	program := fmt.Sprintf(`trap 'sleep 1; echo end >>%[1]s; exit 0' TERM; echo begin >>%[1]s; while :; do sleep 0.1; done`, log)
	types(0, "run", "--name", "worker", "--update-monitor", "1s", "--driver", "process", "--", "sh", "-c", program)
	types(0, "update", "worker", "-e", "VERSION=2")
	types(0, "restart", "worker")
	types(0, "node", "drain", rig.TaskAt(ctx, t, asked, "worker.0").NodeName)

	got, err := os.ReadFile(log)
	must(t, err)
	if want := strings.Repeat("begin\nend\n", 3) + "begin\n"; string(got) != want {
		t.Errorf("got the log %q, want %q", got, want)
	}
}
