package promises_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// added is how apidiff reports a method of an interface that the release did not have. Programs that use
// the client only call these interfaces.
const added = ": added"

// volumeNotComparable is the one break that cannot be mended: programs could compare values of api.Volume with == in a3dea1c, and the
// releases after it promise a field that forbids that.
const volumeNotComparable = "Volume: old is comparable, new is not"

// TestGoClientStays compares the exported names of the packages that programs use as a Go client.
func TestGoClientStays(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the releases")
	}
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
	eachRelease(t, func(t *testing.T, r release, file func(string) []byte) {
		file("go.mod") // skips the test without the history
		tree := t.TempDir()
		unpack(t, r.commit, tree)
		for _, pkg := range []string{"./api", "./api/rest"} {
			then := filepath.Join(t.TempDir(), "api.export")
			apidiff(t, tree, "-w", then, pkg)
			for line := range strings.Lines(apidiff(t, root, "-incompatible", then, pkg)) {
				change := strings.TrimPrefix(strings.TrimSpace(line), "- ")
				if !strings.HasSuffix(change, added) && change != volumeNotComparable {
					t.Errorf("package %s: %s", pkg, change)
				}
			}
		}
	})
}

// unpack writes the tree of a release to dir.
func unpack(t *testing.T, release, dir string) {
	t.Helper()
	archive := exec.Command("git", "archive", "--format=tar", release)
	archive.Dir = root
	tree, err := archive.Output()
	if err != nil {
		t.Fatal(err)
	}
	tar := exec.Command("tar", "-x", "-C", dir)
	tar.Stdin = bytes.NewReader(tree)
	if out, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", release, err, out)
	}
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
		t.Fatal(err)
	}
}
