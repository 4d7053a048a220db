package results

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// An Owner is the user for whom root writes a result. The user gets what is created, and whatever existed before keeps its owner.
// A nil Owner is the user of this process.
type Owner struct {
	UID, GID int

	// Err is the first failure to change an owner, as on a file system without owners. The result is written regardless.
	Err error
}

// mkdir creates a directory, which must not exist.
func (o *Owner) mkdir(path string) error {
	if err := os.Mkdir(path, 0o755); err != nil || o == nil {
		return err
	}

	dir, err := os.OpenFile(filepath.Clean(path), os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	o.give(dir)
	return dir.Close()
}

// write creates a file if necessary, and calls content to write to it. The mode is os.O_TRUNC or os.O_APPEND.
func (o *Owner) write(path string, mode int, content func(io.Writer) error) error {
	f, err := o.open(path, os.O_WRONLY|mode)
	if err != nil {
		return err
	}
	if err := errors.Join(content(f), f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func (o *Owner) open(path string, flags int) (*os.File, error) {
	if o == nil {
		return os.OpenFile(path, flags|os.O_CREATE, 0o666)
	}

	f, err := os.OpenFile(path, flags|os.O_CREATE|os.O_EXCL, 0o644)
	if err == nil {
		o.give(f)
	}
	if !errors.Is(err, fs.ErrExist) {
		return f, err
	}

	// A link in the user's directory could lead root to any file.
	f, err = os.OpenFile(path, flags|syscall.O_NOFOLLOW, 0)
	if errors.Is(err, syscall.ELOOP) {
		return nil, fmt.Errorf("%s is a symbolic link, which orch does not follow under sudo: remove it, or run without sudo", path)
	}
	return f, err
}

// give changes the owner through the open file, because its name may by now lead elsewhere.
func (o *Owner) give(f *os.File) {
	err := f.Chown(o.UID, o.GID)
	o.Err = cmp.Or(o.Err, err)
}
