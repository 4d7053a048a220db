package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// manyFiles is the number of written files from which one syncfs(2) is quicker than an fsync(2) for each.
const manyFiles = 500

// dataPath returns the path, within the copy's directory, of the file with this ID.
func dataPath(id uint64) string { return filesDir + "/" + formatID(id) }

func formatID(id uint64) string { return strconv.FormatUint(id, 10) }

func parseID(name string) (uint64, bool) {
	id, err := strconv.ParseUint(name, 10, 64)
	return id, err == nil && name[0] != '0'
}

// validateStep checks that a copy can apply a step, and returns the ID of the file that the step changes.
func validateStep(step dirsync.Step) (uint64, error) {
	id, ok := parseID(step.Name)
	if !ok {
		return 0, fmt.Errorf("invalid file name %.300q in a copy", step.Name)
	}
	if !isSupported(step.Do) {
		return 0, fmt.Errorf("this node does not support copy operation %d", step.Do)
	}
	if !isValidOffset(step.Offset) || !isValidOffset(step.Entry.Size) {
		return 0, fmt.Errorf("invalid file size %d or offset %d", step.Entry.Size, step.Offset)
	}
	if len(step.Name)+len(step.Data) > maxStepBytes {
		return 0, errors.New("a copy operation is too large")
	}
	return id, nil
}

// isSupported reports whether a copy can apply steps with this operation.
func isSupported(operation dirsync.Do) bool {
	switch operation {
	case dirsync.Create, dirsync.Remove, dirsync.Resize, dirsync.Write:
		return true
	default:
		return false
	}
}

func isValidOffset(offset int64) bool { return 0 <= offset && offset <= maxFileSize/2 }

// files applies steps to the files of a copy. Steps are idempotent, so a delta can be replayed after a crash.
type files struct {
	root *os.Root
	file *os.File // the file that was last written to, kept open; or nil
	id   uint64   // the ID of that file

	compressor dirsync.Compressor
	written    map[uint64]bool // the IDs of written files that are not synced yet; at most manyFiles
	disposable bool            // the files belong to a clone, so unsharing one need not be durable
}

// sync makes all written files durable. It syncs the whole file system only if there are many, since that also waits for the data of
// other programs.
func (f *files) sync() error {
	if len(f.written) == manyFiles { // the set stops growing at this size
		if err := dirsync.SyncFS(f.root); err != nil {
			return err
		}
	} else {
		for id := range f.written {
			err := syncFile(f.root, dataPath(id))
			if err != nil && !errors.Is(err, os.ErrNotExist) {
				return err
			}
		}
	}

	clear(f.written)
	return syncFile(f.root, filesDir)
}

func (f *files) close() error {
	if f.file == nil {
		return nil
	}
	err := f.file.Close()
	f.file = nil
	f.id = 0
	return err
}

// unshare replaces a file that has other hard links with a private copy, so that writes to it do not reach a view or a clone.
func (f *files) unshare(name string) error { return f.unshareWithin(context.Background(), name) }

// unshareWithin is like unshare, but gives up in the middle of a large file when ctx ends.
func (f *files) unshareWithin(ctx context.Context, name string) error {
	info, err := f.root.Lstat(name)
	if err != nil {
		return ignoreNotExist(err)
	}
	if dirsync.LinkCount(info) == 1 {
		return nil
	}

	// Copy the file to a temporary name, and rename the copy over the original.
	if err := erase.File(erase.Scratch, f.root, unshareFile); err != nil {
		return err
	}
	src, err := f.root.Open(name)
	if err != nil {
		return err
	}
	defer src.Close()
	unregister := context.AfterFunc(ctx, func() { _ = src.Close() })
	defer unregister()

	durable := !f.disposable
	if err := copyOpenFile(f.root, unshareFile, src, durable); err != nil {
		return errors.Join(err, erase.File(erase.Scratch, f.root, unshareFile))
	}
	return erase.Do(erase.Scratch, name, func() error { return f.root.Rename(unshareFile, name) })
}

// withoutSync is the durable argument of copyFile for callers that sync the whole file system afterwards.
const withoutSync = false

// copyFile copies a file to a new one, and preserves holes. If durable is set, it syncs the new file.
func copyFile(dstRoot *os.Root, dstName string, srcRoot *os.Root, srcName string, durable bool) error {
	src, err := srcRoot.Open(srcName)
	if err != nil {
		return err
	}
	defer src.Close()
	return copyOpenFile(dstRoot, dstName, src, durable)
}

func copyOpenFile(dstRoot *os.Root, dstName string, src *os.File, durable bool) error {
	dst, err := dstRoot.OpenFile(dstName, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}

	if err := dirsync.CopySparse(dst, src); err != nil {
		return errors.Join(err, dst.Close())
	}
	if durable {
		return errors.Join(dst.Sync(), dst.Close())
	}
	return dst.Close()
}

// apply applies one step. why is the reason to destroy the data that the step replaces.
func (f *files) apply(why erase.Reason, step dirsync.Step) error {
	id, err := validateStep(step)
	if err != nil {
		return err
	}
	if step.Do == dirsync.Remove {
		return f.remove(why, id)
	}

	truncatesAll := step.Do == dirsync.Resize && step.Entry.Size == 0
	if step.Do == dirsync.Create || truncatesAll {
		// Replace the file with a new, empty one.
		if err := f.remove(why, id); err != nil {
			return err
		}
		return f.open(id)
	}
	return f.modify(why, id, step)
}

// remove closes the open file, and deletes the file with this ID.
func (f *files) remove(why erase.Reason, id uint64) error {
	if err := f.close(); err != nil {
		return err
	}
	return erase.File(why, f.root, dataPath(id))
}

// modify applies a Resize or Write step to a file in place.
func (f *files) modify(why erase.Reason, id uint64, compressed dirsync.Step) error {
	if err := f.open(id); err != nil {
		return err
	}
	step, err := f.compressor.Decompress(compressed)
	if err != nil {
		return unreadableError(deltaFile, err)
	}

	return erase.Do(why, step.Name, func() error {
		if step.Do == dirsync.Resize {
			return f.file.Truncate(step.Entry.Size)
		}
		_, err := f.file.WriteAt(step.Data, step.Offset)
		return err
	})
}

// open makes the file with this ID the one that is open for writing. It creates or unshares the file as needed.
func (f *files) open(id uint64) error {
	if f.file != nil && f.id == id {
		return nil
	}
	if err := f.close(); err != nil {
		return err
	}

	if err := f.unshare(dataPath(id)); err != nil {
		return err
	}
	file, err := f.root.OpenFile(dataPath(id), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	f.file = file
	f.id = id

	// With manyFiles the whole file system is synced, so further IDs are not needed.
	if len(f.written) < manyFiles {
		f.written[id] = true
	}
	return nil
}

func resizeStep(id uint64, size int64) dirsync.Step {
	return dirsync.Step{Do: dirsync.Resize, Name: formatID(id), Entry: dirsync.Entry{Size: size}}
}
