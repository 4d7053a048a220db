package scenarios_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// raceBinary builds orch with the race detector once, and returns its path.
var raceBinary = sync.OnceValues(func() (string, error) {
	path := filepath.Join(os.Getenv(root), "race", "orch")
	const static = "-ldflags=-s -w -linkmode=external -extldflags=-static" // as releases are
	compile := exec.Command("go", "build", "-race", "-trimpath", static, "-o", path, "../cmd/orch")
	compile.Env = append(os.Environ(), "CGO_ENABLED=1")
	if out, err := compile.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build orch with the race detector: %w\n%s", err, out)
	}
	return path, nil
})

// detectRaces returns an orch with the race detector, and a variable for its environment as NAME=VALUE. The test fails
// if a process with both has a data race.
func detectRaces(t *testing.T) (binary, env string) {
	t.Helper()
	testkit.Integration(t)
	if _, err := exec.LookPath("gcc"); err != nil {
		t.Skipf("the race detector needs a C compiler: %v", err)
	}
	binary, err := raceBinary()
	must(t, err)
	prefix := filepath.Join(t.TempDir(), "race")
	t.Cleanup(func() {
		reports, err := filepath.Glob(prefix + ".*")
		must(t, err)
		for _, path := range reports {
			t.Errorf("the race detector reports:\n%s", testkit.Read(t, path))
		}
	})
	return binary, "GORACE=log_path=" + prefix
}

// TestNoDataRaces has agents that are built with the race detector place, scale and remove a job,
// and replace the tasks of a host that dies and comes back. Such agents are slow, so they get the
// timing of a network.
func TestNoDataRaces(t *testing.T) {
	parallelLong(t)
	binary, env := detectRaces(t)
	_, lab := newLab(t, lab.Config{Profile: "lan", Env: []string{env}, BinaryOf: func(string) string { return binary }})
	ctx := deadline(t, 3*patience)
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
