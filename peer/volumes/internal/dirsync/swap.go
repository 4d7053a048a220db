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
	swapMarker     = ".orch-swap"    // next to each directory: a symbolic link to the other one
	swapTempSuffix = ".orch-swapped" // next to the second directory: its temporary name during the swap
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

// swapByRenames exchanges two directories below root with three renames.
func swapByRenames(root *os.Root, a, b string) error {
	swapping.Lock()
	defer swapping.Unlock()

	rootPath, err := filepath.EvalSymlinks(root.Name())
	if err != nil {
		return err
	}
	pathA := filepath.Join(rootPath, a)
	pathB := filepath.Join(rootPath, b)

	// Clean up after an earlier swap that was interrupted.
	if err := errors.Join(recoverSwap(pathA), recoverSwap(pathB)); err != nil {
		return err
	}

	// recoverSwap removes the markers afterwards. If a step has failed, it also restores the missing name.
	swapErr := runSteps(swapSteps(pathA, pathB))
	cleanupErr := recoverSwap(pathA)
	return errors.Join(swapErr, cleanupErr)
}

// runSteps runs the steps in order until one fails.
func runSteps(steps []func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// swapSteps returns the steps that swap two directories by renames, without the final removal of the markers. Each step is durable when
// it returns.
func swapSteps(a, b string) []func() error {
	spare := hiddenSibling(b, swapTempSuffix)
	return []func() error{
		func() error { return writeSwapMarker(a, b) },
		func() error { return writeSwapMarker(b, a) },
		func() error { return RenameDir(b, spare) },
		func() error { return RenameDir(a, b) },
		func() error { return RenameDir(spare, a) },
	}
}

// writeSwapMarker durably creates a symbolic link next to dir that points to the other directory of a swap.
func writeSwapMarker(dir, other string) error {
	// The link is relative, since the disk may be mounted elsewhere after a crash.
	target, err := filepath.Rel(filepath.Dir(dir), other)
	if err != nil {
		return err
	}
	if err := os.Symlink(target, hiddenSibling(dir, swapMarker)); err != nil {
		return err
	}
	return SyncParent(dir)
}

// RenameDir renames a directory durably. Unlike os.Rename, it replaces an empty directory. It fails if to is not empty.
func RenameDir(from, to string) error {
	if err := syscall.Rename(from, to); err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return errors.Join(SyncParent(from), SyncParent(to))
}

// SyncParent makes the creation, renaming or removal of name durable.
func SyncParent(name string) error {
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
	resolved := followLinks(dir)
	if _, err := os.Lstat(hiddenSibling(resolved, swapMarker)); err != nil {
		return nil // no marker; any other error shows when the directory is used
	}

	swapping.Lock()
	defer swapping.Unlock()
	return recoverSwap(resolved)
}

// followLinks follows a chain of symbolic links. Unlike filepath.EvalSymlinks, it works if the final name is missing.
func followLinks(name string) string {
	const maxLinks = 8
	current := name
	for range maxLinks {
		target, err := os.Readlink(current)
		if err != nil { // not a link
			break
		}

		if filepath.IsAbs(target) {
			current = filepath.Clean(target)
		} else {
			current = filepath.Join(filepath.Dir(current), target)
		}
	}
	return current
}

// recoverSwap cleans up after a swap of dir with another directory, which may have been interrupted. A marker link next to
// dir names the other directory. The caller must hold the swapping mutex.
func recoverSwap(dir string) error {
	relativeOther, err := os.Readlink(hiddenSibling(dir, swapMarker))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	parent, err := filepath.EvalSymlinks(filepath.Dir(dir)) // the relative path may begin with ".."
	if err != nil {
		return err
	}
	other := filepath.Join(parent, relativeOther)

	// Either directory may be the one that was moved to a temporary name.
	if err := errors.Join(restoreFromTempName(dir, other), restoreFromTempName(other, dir)); err != nil {
		return err
	}
	return errors.Join(removeSwapMarker(other), removeSwapMarker(dir))
}

// restoreFromTempName recovers from an interrupted swap of the directories a and b. If b was left under its temporary
// name, it is renamed to whichever of the two paths is free. An empty directory counts as free, since Docker may have
// created it after the crash.
func restoreFromTempName(a, b string) error {
	spare := hiddenSibling(b, swapTempSuffix)
	if !exists(spare) {
		return nil
	}

	var err error
	if exists(b) && !exists(a) {
		err = renameWithFallback(spare, a, b) // complete the swap
	} else {
		err = renameWithFallback(spare, b, a) // undo the swap
	}
	if err != nil {
		return fmt.Errorf("a crash left the previous data of directory %s in %s (move that data elsewhere to continue): %w", b, spare, err)
	}
	return nil
}

// renameWithFallback renames a directory to the preferred name, or to the fallback if that fails.
func renameWithFallback(dir, preferred, fallback string) error {
	if err := RenameDir(dir, preferred); err != nil {
		return RenameDir(dir, fallback)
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
