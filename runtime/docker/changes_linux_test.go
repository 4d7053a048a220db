package docker

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
)

// nextFileTime returns a time that is later than the times of all existing files, and no later than those of future changes.
func nextFileTime(t *testing.T) time.Time {
	since := time.Now()
	for {
		var coarse unix.Timespec // the clock by which the kernel stamps files
		testkit.Must(t, unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &coarse))
		if time.Unix(coarse.Unix()).After(since) {
			return since
		}
	}
}

func TestFindChangeByFileTimes(t *testing.T) {
	long := time.Now().Add(-time.Hour)
	write := func(name string) error { return os.WriteFile(name, []byte("new"), 0o600) }

	for name, tt := range map[string]struct {
		change func() error
		want   string
	}{
		"nothing":      {func() error { return nil }, ""},
		"a read":       {func() error { _, err := os.ReadFile("lib/db"); return err }, ""},
		"chmod":        {func() error { return errors.Join(os.Chmod("lib", 0o750), os.Chmod("lib/db", 0o640)) }, ""},
		"chown":        {func() error { return os.Chown("lib/db", os.Getuid(), os.Getgid()) }, ""},
		"a log":        {func() error { return write("log/app.log") }, ""},
		"a write":      {func() error { return write("lib/db") }, "/var/lib/db"},
		"a new file":   {func() error { return write("lib/wal") }, "/var/lib/wal"},
		"a new link":   {func() error { return os.Symlink("db", "lib/link") }, "/var/lib/link"},
		"a deletion":   {func() error { return os.Remove("lib/db") }, "/var/lib"},
		"a rename":     {func() error { return os.Rename("lib/db", "lib/old") }, "/var/lib"},
		"an old mtime": {func() error { return errors.Join(write("lib/new"), os.Chtimes("lib/new", long, long)) }, "/var/lib/new"},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			if birthTime(root).IsZero() {
				t.Skip("the file system has no creation times")
			}
			t.Chdir(root)

			future := time.Now().Add(time.Hour)
			testkit.Must(t, errors.Join(os.Mkdir("lib", 0o700), os.Mkdir("log", 0o700), write("lib/db"), write("lib/future")))
			testkit.Must(t, os.Chtimes("lib/future", future, future))
			since := nextFileTime(t)
			testkit.Must(t, tt.change())

			if got, err := findChange(t.Context(), root, "/var", since); got != tt.want || err != nil {
				t.Errorf("got %q and the error %v, want %q", got, err, tt.want)
			}
		})
	}
}

func TestFindChangeOfOneFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	if _, err := findChange(t.Context(), file, "/app.db", time.Now()); err == nil {
		t.Error("got no error for a missing file, want one")
	}

	since := nextFileTime(t)
	testkit.Write(t, file, "new")
	if got, err := findChange(t.Context(), file, "/app.db", since); got != "/app.db" || err != nil {
		t.Errorf("got %q and the error %v, want /app.db", got, err)
	}
}

func TestVolumeDirHasPrivateParents(t *testing.T) {
	root := t.TempDir()
	testkit.Must(t, makeVolumeDir(filepath.Join(root, "home/shop/data")))

	for _, parent := range []string{"home", "home/shop"} {
		info, err := os.Stat(filepath.Join(root, parent))
		testkit.Must(t, err)
		if got := info.Mode().Perm(); got != 0o700 {
			t.Errorf("got the mode %o for %s, want 700", got, parent)
		}
	}
}
