package snapshot

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// manyFiles is the number of written files from which one syncfs(2) is quicker than an fsync(2) for each.
const manyFiles = 500

// fileOf returns the path, within the replica's directory, of the file with this ID.
func fileOf(id uint64) string { return filesDir + "/" + formatID(id) }

func formatID(id uint64) string { return strconv.FormatUint(id, 10) }

func parseID(name string) (uint64, bool) {
	id, err := strconv.ParseUint(name, 10, 64)
	return id, err == nil && name[0] != '0'
}

// idOf returns the ID of the file that a step changes, or an error if the step is not valid for a replica.
func idOf(s dirsync.Step) (uint64, error) {
	id, ok := parseID(s.Name)
	switch {
	case !ok:
		return 0, fmt.Errorf("invalid file name %.300q in a copy", s.Name)
	case s.Do != dirsync.Create && s.Do != dirsync.Remove && s.Do != dirsync.Resize && s.Do != dirsync.Write:
		return 0, fmt.Errorf("this node does not support copy operation %d", s.Do)
	case min(s.Offset, s.Entry.Size) < 0 || max(s.Offset, s.Entry.Size) > maxFileSize/2:
		return 0, fmt.Errorf("invalid file size %d or offset %d", s.Entry.Size, s.Offset)
	case len(s.Name)+len(s.Data) > maxStepBytes:
		return 0, errors.New("a copy operation is too large")
	}
	return id, nil
}

// files applies steps to the files of a replica. Steps are idempotent, so a delta can be replayed after a crash.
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
	if len(f.written) == manyFiles {
		if err := dirsync.SyncFS(f.root); err != nil {
			return err
		}
		clear(f.written)
	}
	for id := range f.written {
		if err := unlessMissing(syncFile(f.root, fileOf(id))); err != nil {
			return err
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
	f.file, f.id = nil, 0
	return err
}

// unshare replaces a file that has other hard links with a private copy, so that writes to it do not reach a view or a clone.
func (f *files) unshare(name string) error {
	info, err := f.root.Lstat(name)
	if err != nil || dirsync.Links(info) == 1 {
		return unlessMissing(err)
	}
	if err := erase.File(erase.Scratch, f.root, unshareFile); err != nil {
		return err
	}
	if err := copyFile(f.root, unshareFile, f.root, name, !f.disposable); err != nil {
		return errors.Join(err, erase.File(erase.Scratch, f.root, unshareFile))
	}
	return erase.Do(erase.Scratch, name, func() error { return f.root.Rename(unshareFile, name) })
}

// copyFile copies the file name in from to the new file as in to, and preserves holes. With durable, it syncs the new file.
func copyFile(to *os.Root, as string, from *os.Root, name string, durable bool) error {
	in, err := from.Open(name)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := to.OpenFile(as, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err = dirsync.CopySparse(out, in); err == nil && durable {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}

// apply applies one step. why is the reason to destroy the data that the step replaces.
func (f *files) apply(why erase.Reason, s dirsync.Step) error {
	id, err := idOf(s)
	if err != nil {
		return err
	}
	anew := s.Do == dirsync.Remove || s.Do == dirsync.Create || s.Do == dirsync.Resize && s.Entry.Size == 0
	if f.id != id || anew {
		if err := f.close(); err != nil {
			return err
		}
	}
	if anew {
		if err := erase.File(why, f.root, fileOf(id)); err != nil || s.Do == dirsync.Remove {
			return err
		}
	}
	if err := f.open(id); err != nil || anew {
		return err
	}
	s, err = f.compressor.Decompress(s)
	if err != nil {
		return unreadable(deltaFile, err)
	}
	return erase.Do(why, s.Name, func() error {
		if s.Do == dirsync.Resize {
			return f.file.Truncate(s.Entry.Size)
		}
		_, err := f.file.WriteAt(s.Data, s.Offset)
		return err
	})
}

func (f *files) open(id uint64) error {
	if f.file != nil {
		return nil
	}
	if err := f.unshare(fileOf(id)); err != nil {
		return err
	}
	file, err := f.root.OpenFile(fileOf(id), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	f.file, f.id = file, id
	if len(f.written) < manyFiles {
		f.written[id] = true
	}
	return nil
}

func resizeStep(id uint64, size int64) dirsync.Step {
	return dirsync.Step{Do: dirsync.Resize, Name: formatID(id), Entry: dirsync.Entry{Size: size}}
}
