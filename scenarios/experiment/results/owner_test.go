package results_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// otherUser returns an owner other than root if this process is root. Other users can give files only to themselves.
func otherUser() *results.Owner {
	if os.Geteuid() == 0 {
		return &results.Owner{UID: 4321, GID: 4321}
	}
	return &results.Owner{UID: os.Geteuid(), GID: os.Getegid()}
}

func wantOwner(t *testing.T, want int, paths ...string) {
	t.Helper()
	for _, path := range paths {
		info, err := os.Lstat(path)
		testkit.Must(t, err)
		if got := int(info.Sys().(*syscall.Stat_t).Uid); got != want {
			t.Errorf("%s belongs to user %d, want %d", path, got, want)
		}
	}
}

func TestOwnerGetsWhatIsCreated(t *testing.T) {
	r, _ := sample(t, hostile)
	r.Owner = otherUser()
	parent := t.TempDir()
	dir := filepath.Join(parent, "result")

	// The experiment may be killed after any of these steps.
	for _, step := range []func() error{
		func() error { return r.Create(dir) },
		func() error { return r.Add(dir, repairedIn("", 1)) },
		func() error { return r.WriteReports(dir) },
	} {
		testkit.Must(t, step())
		files, _ := filepath.Glob(filepath.Join(dir, "*"))
		wantOwner(t, r.Owner.UID, append(files, dir)...)
	}
	wantOwner(t, os.Geteuid(), parent)
	testkit.Must(t, r.Owner.Err)
}

func TestOwnerGetsNothingThatExisted(t *testing.T) {
	r, dir := resultOf(t, "", repairedIn("", 1))
	figure := filepath.Join(dir, "figure.svg")
	testkit.Must(t, os.Remove(figure))

	r.Owner = otherUser()
	testkit.Must(t, r.WriteReports(dir))
	wantOwner(t, r.Owner.UID, figure)
	wantOwner(t, os.Geteuid(), dir, filepath.Join(dir, "runs.csv"), filepath.Join(dir, "about.json"))

	other := filepath.Join(t.TempDir(), "other")
	testkit.Write(t, other, "kept")
	testkit.Must(t, os.Remove(figure))
	testkit.Must(t, os.Symlink(other, figure))
	if err := r.WriteReports(dir); err == nil || !strings.Contains(err.Error(), "figure.svg is a symbolic link") {
		t.Errorf("got %v, want an error about the link", err)
	}
	wantFile(t, filepath.Dir(other), "other", "kept")
	wantOwner(t, os.Geteuid(), other, figure)
}
