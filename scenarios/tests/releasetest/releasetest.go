// Package releasetest lists the releases of orch, and builds their binaries from the git history for the compatibility tests.
package releasetest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// A Release is a version of orch that users have.
type Release struct {
	Version string
	Commit  string
	Format  int // the newest format of jobs that it reads
}

// The releases.
var (
	V01 = Release{Version: "0.1.0", Commit: "a3dea1c", Format: 1}
	V02 = Release{Version: "0.2.0", Commit: "3bdc99b", Format: 2}
	V03 = Release{Version: "0.3.0", Commit: "585abb0", Format: 3}
	V04 = Release{Version: "0.4.0", Commit: "27d839ad", Format: 4}
	V05 = Release{Version: "0.5.0", Commit: "86117bd6", Format: 5}
	V06 = Release{Version: "0.6.0", Commit: "60228d83", Format: 5}
	V07 = Release{Version: "0.7.0", Commit: "4109cc81", Format: 6}
	V08 = Release{Version: "0.8.0", Commit: "0d0d43e7", Format: 6}
	V09 = Release{Version: "0.9.0", Commit: "abf7f5d4", Format: 6}
	V10 = Release{Version: "0.10.0", Commit: "52ad432a", Format: 7}
)

// All lists the releases, oldest first.
var All = []Release{V01, V02, V03, V04, V05, V06, V07, V08, V09, V10}

// Latest is the most recent release.
var Latest = All[len(All)-1]

// Since returns first and all later releases.
func Since(first Release) []Release {
	for i, r := range All {
		if r == first {
			return All[i:]
		}
	}
	return nil
}

// Between returns the releases after first and before [Latest]. A test that is too slow to run for every release in CI runs these in make
// test-stores.
func Between(first Release) []Release {
	later := Since(first)[1:]
	return slices.DeleteFunc(slices.Clone(later), func(r Release) bool { return r == Latest })
}

// Adapt returns job in a form that a node of the release accepts from this build's client. Before format 7, the pace of updates could
// not be left at 0.
func (r Release) Adapt(job api.Job) api.Job {
	if r.Format < api.FormatSeven {
		job.MaxParallel = job.Parallelism()
	}
	return job
}

// ErrNoHistory means that the checkout does not have the commit of a release.
var ErrNoHistory = errors.New("the history of this checkout does not reach back to release")

// Binary returns the path of the release's binary. It skips the test if the checkout does not have the release's commit.
func (r Release) Binary(t testing.TB) string {
	t.Helper()
	testkit.Integration(t)
	path, err := r.Build()
	skipOrFail(t, err)
	return path
}

// Source unpacks the release's source tree into a temporary directory, and returns that directory. It skips the test as Binary does.
func (r Release) Source(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	skipOrFail(t, r.unpack(dir))
	return dir
}

// File returns the content of a file in the release's source tree. It skips the test as Binary does.
func (r Release) File(t testing.TB, path string) []byte {
	t.Helper()
	content, err := r.git("show", r.Commit+":"+path)
	skipOrFail(t, err)
	return content
}

func skipOrFail(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, ErrNoHistory) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// building keeps parallel tests from building the same release twice.
var building sync.Mutex

// Build returns the path of the release's binary, and builds it if necessary. A release never changes, so its binary is kept in the
// checkout's .cache directory.
func (r Release) Build() (string, error) {
	top, err := r.checkout()
	if err != nil {
		return "", err
	}
	binary := filepath.Join(top, ".cache", "releases", "orch-"+r.Commit)
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}

	// Only a missing binary waits for the lock, since the caller's deadline may be running.
	building.Lock()
	defer building.Unlock()
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}

	source, err := os.MkdirTemp("", "release-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(source)
	if err := r.unpack(source); err != nil {
		return "", err
	}

	// The binary gets its name last, so that no other process runs a partly written file.
	partial := fmt.Sprintf("%s.%d", binary, os.Getpid())
	compile := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", partial, "./cmd/orch")
	compile.Dir = source
	compile.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := compile.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build release %s: %w\n%s", r.Version, err, out)
	}
	return binary, os.Rename(partial, binary)
}

// unpack writes the release's source tree to dir.
func (r Release) unpack(dir string) error {
	tree, err := r.git("archive", "--format=tar", r.Commit)
	if err != nil {
		return err
	}

	tar := exec.Command("tar", "-x", "-C", dir)
	tar.Stdin = bytes.NewReader(tree)
	if out, err := tar.CombinedOutput(); err != nil {
		return fmt.Errorf("unpack release %s: %w\n%s", r.Version, err, out)
	}
	return nil
}

// git runs a git command at the top of the checkout, and returns its output.
func (r Release) git(args ...string) ([]byte, error) {
	top, err := r.checkout()
	if err != nil {
		return nil, err
	}

	out, err := exec.Command("git", append([]string{"-C", top}, args...)...).Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return out, nil
}

// checkout returns the top directory of the git checkout, or ErrNoHistory if that does not have the release's commit.
func (r Release) checkout() (string, error) {
	out, err := exec.Command("git", "rev-parse", "--show-toplevel", "--verify", r.Commit+"^{commit}").Output()
	if err != nil {
		return "", fmt.Errorf("%w %s: %w", ErrNoHistory, r.Commit, err)
	}
	top, _, _ := strings.Cut(string(out), "\n")
	return top, nil
}
