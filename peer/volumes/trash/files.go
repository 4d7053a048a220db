package trash

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// This file changes directories in ways that survive a power cut.

// makeDir creates a directory that only its owner can enter, with any missing parents.
func makeDir(dir string) error {
	if mayExist(dir) {
		return nil
	}
	if err := makeDir(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return dirsync.SyncParent(dir)
}

// eraseTree removes a file or a directory with its content, if it exists.
func eraseTree(why erase.Reason, path string) error {
	if !mayExist(path) {
		return nil
	}
	parent, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer parent.Close()

	if err := erase.Tree(why, parent, filepath.Base(path)); err != nil {
		return err
	}
	return dirsync.SyncParent(path)
}

// onSameDisk reports whether two paths exist on one file system.
func onSameDisk(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Dev == second.Dev
}
