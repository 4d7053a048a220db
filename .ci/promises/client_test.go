package promises_test

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// added is how apidiff reports a method of an interface that the release did not have. Programs that use
// the client only call these interfaces.
const added = ": added"

// TestGoClientStays compares the exported names of the packages that programs use as a Go client.
func TestGoClientStays(t *testing.T) {
	testkit.Integration(t)
	tools, err := filepath.Abs(filepath.Join(root, ".ci/tools/go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	apidiff := func(t *testing.T, dir string, args ...string) string {
		t.Helper()
		cmd := exec.Command("go", append([]string{"tool", "-modfile=" + tools, "apidiff"}, args...)...)
		cmd.Dir = dir
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("apidiff %s: %v\n%s", strings.Join(args, " "), err, stderr.Bytes())
		}
		return string(out)
	}

	var breaks []string
	tree := releasetest.Latest.Source(t)
	for _, pkg := range []string{"./api", "./api/rest"} {
		then := filepath.Join(t.TempDir(), "api.export")
		apidiff(t, tree, "-w", then, pkg)
		for line := range strings.Lines(apidiff(t, root, "-incompatible", then, pkg)) {
			change := strings.TrimPrefix(strings.TrimSpace(line), "- ")
			if !strings.HasSuffix(change, added) {
				breaks = append(breaks, pkg+": "+change)
			}
		}
	}
	wantOnlyAnnounced(t, breaks)
}
