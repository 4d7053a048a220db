package packages

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// root is the directory of the repository.
const root = "../../../.."

// run runs a program in a directory of the host, and returns its standard output without the space around it.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// need skips the test unless the host has these programs and the source is a git checkout. In CI a skip fails.
func need(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	if err := exec.Command("git", "rev-parse", "HEAD").Run(); err != nil {
		t.Skipf("this is no git checkout: %v", err)
	}
}

// source returns the version in the source, and the first 7 digits of its commit.
func source(t *testing.T) (version, commit string) {
	t.Helper()
	m := regexp.MustCompile(`var version = "(.+)"`).FindStringSubmatch(testkit.Read(t, root+"/cmd/orch/version.go"))
	if m == nil {
		t.Fatal("version.go has no version")
	}
	return m[1], run(t, root, "git", "rev-parse", "HEAD")[:7]
}

// makeDist runs make dist for this platform, with further variables, and returns the directory of the results.
func makeDist(t *testing.T, variables ...string) string {
	t.Helper()
	dir := t.TempDir()
	run(t, root, "make", append([]string{"dist", "DIST=" + dir, "PLATFORMS=linux/" + runtime.GOARCH}, variables...)...)
	return dir
}

// fileName returns the name that make dist gives a file for this platform.
func fileName(version, format string) string {
	return "orch_" + version + "_linux_" + runtime.GOARCH + "." + format
}

// goInstall runs go install in a clone that has the files of the working tree, removes the clone, and returns the program. It
// is built with cgo, as on every machine that has a C compiler.
func goInstall(t *testing.T) string {
	t.Helper()
	clone, bin := t.TempDir(), t.TempDir()
	run(t, root, "git", "clone", "--quiet", "--shared", "--no-checkout", ".", clone)
	for name := range strings.Lines(run(t, root, "git", "ls-files", "--cached", "--others", "--exclude-standard")) {
		name = strings.TrimSpace(name)
		content, err := os.ReadFile(filepath.Join(root, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // it is deleted, but that is not committed yet
		}
		testkit.Must(t, err)
		testkit.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(clone, name)), 0o700))
		testkit.Must(t, os.WriteFile(filepath.Join(clone, name), content, 0o600))
	}
	run(t, clone, "env", "CGO_ENABLED=1", "GOBIN="+bin, "go", "install", "-buildvcs=true", "./cmd/orch")
	testkit.Must(t, os.RemoveAll(clone))
	return filepath.Join(bin, "orch")
}
