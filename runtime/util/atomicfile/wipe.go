package atomicfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Overwrite is like Save, and writes zeros over the old content on the disk.
func Overwrite(path string, content []byte) error {
	old, err := openRegular(path)
	if err != nil {
		return err
	}
	return errors.Join(Save(path, content), old.wipe(0))
}

// Wipe removes the file at path, or the directory with all that is in it, and writes zeros over the content of the files on the disk. It
// is no error if path does not exist. After a power cut, a file may be back, filled with zeros.
func Wipe(path string) error {
	err := filepath.WalkDir(path, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		old, err := openRegular(path)
		if err != nil {
			return err
		}
		return old.remove()
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, os.RemoveAll(path))
}

// WipeTemporary wipes the files that writers in a directory have left behind in a crash. Nobody may write there
// meanwhile.
func WipeTemporary(dir string) error {
	left, err := filepath.Glob(filepath.Join(dir, temporary+"*"))
	for _, path := range left {
		err = errors.Join(err, Wipe(path))
	}
	return err
}

// content is an open file that is about to be removed or replaced, so that its old content can be overwritten afterwards.
type content struct{ *os.File }

// openRegular opens the file at path. If there is none, or it is no regular file, the result has nothing to wipe.
func openRegular(path string) (content, error) {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
		return content{}, nil
	}
	if err != nil {
		return content{}, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	return content{f}, err
}

// fuseMagic is the type that statfs reports for FUSE file systems on Linux.
const fuseMagic = 0x65735546

// remove removes the file and wipes it.
func (c content) remove() error {
	if c.File == nil {
		return nil
	}

	// A FUSE file system such as fuse-overlayfs keeps a removed file under a hidden name until it is closed. That name is no backup.
	var disk syscall.Statfs_t
	var file syscall.Stat_t
	isFUSE := syscall.Fstatfs(int(c.Fd()), &disk) == nil && disk.Type == fuseMagic
	hasOneName := syscall.Fstat(int(c.Fd()), &file) == nil && file.Nlink == 1

	err := os.Remove(c.Name())
	if err == nil && isFUSE && hasOneName {
		return c.wipe(1)
	}
	return errors.Join(err, c.wipe(0))
}

// wipe writes zeros over the content and closes the file, unless it has more names than the hidden ones: a backup may share it.
func (c content) wipe(hiddenNames int) error {
	if c.File == nil {
		return nil
	}
	info, err := c.Stat()
	if err != nil {
		return errors.Join(err, c.Close())
	}
	if links, ok := info.Sys().(*syscall.Stat_t); !ok || int(links.Nlink) > hiddenNames {
		return c.Close()
	}
	_, err = io.CopyN(c, zeros{}, info.Size())
	return errors.Join(err, c.Sync(), c.Close())
}

// zeros reads as zeros without an end.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}
