package scenarios_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestNoDataRaces has agents that are built with the race detector place, scale and remove a job,
// and replace the tasks of a host that dies and comes back. Such agents are slow, so they get the
// timing of a network.
func TestNoDataRaces(t *testing.T) {
	parallelLong(t)
	notShort(t)
	if _, err := exec.LookPath("gcc"); err != nil {
		t.Skipf("the race detector needs a C compiler: %v", err)
	}
	raced := filepath.Join(t.TempDir(), "orch")
	compile := exec.Command("go", "build", "-race", "-trimpath", "-ldflags=-s -w", "-o", raced, "../cmd/orch")
	compile.Env = append(os.Environ(), "CGO_ENABLED=1")
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("build orch with the race detector: %v\n%s", err, out)
	}

	_, lab := newLab(t, lab.Config{Profile: "lan", BinaryOf: func(string) string { return raced }})
	ctx := deadline(t, 3*patience)
	t.Cleanup(func() { // before the lab removes the logs
		for _, n := range lab.Nodes() {
			if _, rest, found := strings.Cut(testkit.Read(t, n.LogFile()), "WARNING: DATA RACE"); found {
				report, _, _ := strings.Cut(rest, "==========")
				t.Errorf("the agent of %s has a data race:%s", n.Name, report)
			}
		}
	})
	must(t, lab.Start(ctx, 3))
	place(ctx, t, lab, lab.Nodes()[0], sleeper("web", 4), patience)
	out, err := lab.Orch(ctx, "scale", "web=6", "--api", lab.Nodes()[1].APIAddr())
	if err != nil || out.Code != 0 {
		t.Fatalf("orch scale = %+v, %v, want exit code 0", out, err)
	}
	settle(ctx, t, lab, "web", 6, patience)

	victim := fullest(ctx, t, lab, "web")
	must(t, lab.KillHost(ctx, victim))
	settle(ctx, t, lab, "web", 6, patience)
	bringBack(ctx, t, lab, victim)
	settle(ctx, t, lab, "web", 6, patience)

	remove(ctx, t, victim, "web")
	eventually(ctx, t, "web is gone", patience, func(ctx context.Context) error { return lab.CheckGone(ctx, "web") })
}
