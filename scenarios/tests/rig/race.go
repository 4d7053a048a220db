package rig

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// raceBinary builds orch with the race detector once, and returns its path.
var raceBinary = sync.OnceValues(func() (string, error) {
	path := filepath.Join(os.Getenv(root), "race", "orch")
	const static = "-ldflags=-s -w -linkmode=external -extldflags=-static" // as releases are
	compile := exec.Command("go", "build", "-race", "-trimpath", static, "-o", path, "../../../cmd/orch")
	compile.Env = append(os.Environ(), "CGO_ENABLED=1")
	if out, err := compile.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build orch with the race detector: %w\n%s", err, out)
	}
	return path, nil
})

// DetectRaces returns an orch with the race detector, and a variable for its environment as NAME=VALUE. The test fails
// if a process with both has a data race.
func DetectRaces(t *testing.T) (binary, env string) {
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
