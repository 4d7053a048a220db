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
	return errors.Join(Save(path, content), old.wipe())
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
		return errors.Join(os.Remove(path), old.wipe())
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

// wipe writes zeros over the content and closes the file, unless it still has a name: a backup may share it.
func (c content) wipe() error {
	if c.File == nil {
		return nil
	}
	info, err := c.Stat()
	if err != nil {
		return errors.Join(err, c.Close())
	}
	if links, ok := info.Sys().(*syscall.Stat_t); !ok || links.Nlink > 0 {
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
