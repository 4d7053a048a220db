package snapshot

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
)

// manyFiles is from how many files on it is quicker to have the whole file system written to the disk.
const manyFiles = 500

// fileOf returns the name of a file in the copy.
func fileOf(id uint64) string { return filesDir + "/" + formatID(id) }

func formatID(id uint64) string { return strconv.FormatUint(id, 10) }

func parseID(name string) (uint64, bool) {
	id, err := strconv.ParseUint(name, 10, 64)
	return id, err == nil && name[0] != '0'
}

// idOf returns the file that a step changes, or an error if a copy cannot carry out the step.
func idOf(s dirsync.Step) (uint64, error) {
	id, ok := parseID(s.Name)
	switch {
	case !ok:
		return 0, fmt.Errorf("%.300q is not the name of a file in a copy", s.Name)
	case s.Do != dirsync.Create && s.Do != dirsync.Remove && s.Do != dirsync.Resize && s.Do != dirsync.Write:
		return 0, fmt.Errorf("this node does not know step %d of a copy", s.Do)
	case min(s.Offset, s.Entry.Size) < 0 || max(s.Offset, s.Entry.Size) > maxFileSize/2:
		return 0, fmt.Errorf("no file can have the size %d or the offset %d", s.Entry.Size, s.Offset)
	case len(s.Name)+len(s.Data) > maxStepBytes:
		return 0, errors.New("a step is too large")
	}
	return id, nil
}

// files carries out steps, each of which may have been carried out before.
type files struct {
	root *os.Root
	file *os.File // the last one that was written to, or nil
	id   uint64   // of that file

	compressor dirsync.Compressor
	written    map[uint64]bool // not on the disk yet; at most manyFiles
	disposable bool            // nothing is lost if these files are
}

// sync waits until all that was written is on the disk. Other programs use the disk too, so it asks for their files only if the
// copy has many.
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

// unshare sees to it that no other name shares a file with the copy, since that would see what is written.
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

// copyFile makes a new file with the content and the holes of another one. If durable, it waits until that is on the disk.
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

// apply carries out a step. Why is the reason to give up what that replaces.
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
	if s, err = f.compressor.Decompress(s); err != nil {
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
	if f.file, f.id = file, id; len(f.written) < manyFiles {
		f.written[id] = true
	}
	return nil
}

func resizeStep(id uint64, size int64) dirsync.Step {
	return dirsync.Step{Do: dirsync.Resize, Name: formatID(id), Entry: dirsync.Entry{Size: size}}
}
