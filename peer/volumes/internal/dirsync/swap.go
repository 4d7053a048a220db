package dirsync

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
)

// The suffixes of the hidden names that exist next to two directories while they are swapped by renames.
const (
	swapMarker = ".orch-swap"    // next to each directory: a symbolic link to the other one
	swapSpare  = ".orch-swapped" // next to the second directory: its temporary name during the swap
)

// swapping is held during a swap by renames, so that [RecoverSwap] does not mistake it for one that a crash has interrupted.
var swapping sync.Mutex

func hiddenSibling(dir, suffix string) string {
	return filepath.Join(filepath.Dir(dir), "."+filepath.Base(dir)+suffix)
}

// Swap exchanges the names of two directories atomically. Where the file system cannot do that, such as ZFS before 2.2, it uses three
// renames. A crash between them leaves one name missing until [RecoverSwap] is called.
func Swap(root *os.Root, a, b string) error {
	err := exchange(root, a, b)
	if !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return swapByRenames(root, a, b)
}

func swapByRenames(root *os.Root, a, b string) error {
	swapping.Lock()
	defer swapping.Unlock()
	top, err := filepath.EvalSymlinks(root.Name())
	if err != nil {
		return err
	}
	a, b = filepath.Join(top, a), filepath.Join(top, b)
	if err := errors.Join(recoverSwap(a), recoverSwap(b)); err != nil {
		return err
	}
	for _, step := range swapSteps(a, b) {
		if err = step(); err != nil {
			break
		}
	}
	return errors.Join(err, recoverSwap(a))
}

// swapSteps returns the steps that swap two directories by renames, without the final removal of the markers. Each step is durable when
// it returns.
func swapSteps(a, b string) []func() error {
	spare := hiddenSibling(b, swapSpare)
	return []func() error{
		func() error { return writeSwapMarker(a, b) },
		func() error { return writeSwapMarker(b, a) },
		func() error { return renameDir(b, spare) },
		func() error { return renameDir(a, b) },
		func() error { return renameDir(spare, a) },
	}
}

func writeSwapMarker(dir, other string) error {
	to, err := filepath.Rel(filepath.Dir(dir), other) // the disk may be mounted elsewhere after a crash
	if err == nil {
		err = os.Symlink(to, hiddenSibling(dir, swapMarker))
	}
	if err != nil {
		return err
	}
	return syncParent(dir)
}

// renameDir renames a directory durably. Unlike os.Rename, it replaces an empty directory. It fails if to is not empty.
func renameDir(from, to string) error {
	if err := syscall.Rename(from, to); err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return errors.Join(syncParent(from), syncParent(to))
}

func syncParent(name string) error {
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// RecoverSwap completes or undoes a [Swap] of dir that a crash has interrupted, so that both names exist again. It must be called before
// a directory that may have been swapped is used or declared lost. It deletes no data, and costs two system calls if there was no such
// crash.
func RecoverSwap(dir string) error {
	for range 8 { // filepath.EvalSymlinks fails for a link that leads to the missing name
		to, err := os.Readlink(dir)
		if err != nil {
			break
		}
		if !filepath.IsAbs(to) {
			to = filepath.Dir(dir) + "/" + to
		}
		dir = filepath.Clean(to)
	}
	if _, err := os.Lstat(hiddenSibling(dir, swapMarker)); err != nil {
		return nil // no marker; any other error shows when the directory is used
	}
	swapping.Lock()
	defer swapping.Unlock()
	return recoverSwap(dir)
}

func recoverSwap(dir string) error {
	to, err := os.Readlink(hiddenSibling(dir, swapMarker))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	above, err := filepath.EvalSymlinks(filepath.Dir(dir)) // the marker may begin with ".."
	if err != nil {
		return err
	}
	other := filepath.Join(above, to)
	if err := errors.Join(restoreSpare(dir, other), restoreSpare(other, dir)); err != nil {
		return err
	}
	return errors.Join(removeSwapMarker(other), removeSwapMarker(dir))
}

// restoreSpare renames the directory that an interrupted swap has left under the temporary name of b, if any, to whichever of a and b is
// free. The engine may have created an empty directory there meanwhile, which is replaced.
func restoreSpare(a, b string) error {
	spare := hiddenSibling(b, swapSpare)
	if !exists(spare) {
		return nil
	}
	names := []string{b, a}
	if exists(b) && !exists(a) {
		names = []string{a, b}
	}
	if renameDir(spare, names[0]) == nil {
		return nil
	}
	if err := renameDir(spare, names[1]); err != nil {
		return fmt.Errorf("a crash left the previous data of %s in %s; move the data elsewhere: %w", b, spare, err)
	}
	return nil
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

func removeSwapMarker(dir string) error {
	above, err := os.OpenRoot(filepath.Dir(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer above.Close()
	return erase.File(erase.Scratch, above, filepath.Base(hiddenSibling(dir, swapMarker)))
}
