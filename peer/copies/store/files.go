package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"

	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// files carries out steps, each of which may have been carried out before.
type files struct {
	root *os.Root
	file *os.File // the last one that was written to, or nil
	name string   // of that file

	packer  tree.Packer
	written map[string]bool // not on the disk yet
	loose   bool            // nothing is lost if these files are
}

// sync waits until all that was written is on the disk. Other programs use the disk too, so it does not ask for their files.
func (f *files) sync() error {
	for name := range f.written {
		if err := syncFile(f.root, path.Join(filesDir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	clear(f.written)
	return syncFile(f.root, filesDir)
}

func syncFile(root *os.Root, name string) error {
	f, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (f *files) close() error {
	if f.file == nil {
		return nil
	}
	err := f.file.Close()
	f.file, f.name = nil, ""
	return err
}

// own sees to it that no other name shares a file with the copy, since that would see what is written.
func (f *files) own(name string) error {
	info, err := f.root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || tree.Links(info) == 1 {
		return err
	}
	from, err := f.root.Open(name)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := f.root.Create(ownFile)
	if err != nil {
		return err
	}
	err = tree.Copy(to, from)
	if !f.loose && err == nil {
		err = to.Sync()
	}
	if err = errors.Join(err, to.Close()); err != nil {
		return err
	}
	return f.root.Rename(ownFile, name)
}

func (f *files) do(s tree.Step) error {
	if _, err := strconv.ParseUint(s.Name, 10, 64); err != nil {
		return fmt.Errorf("%.300q is not the name of a file in a copy", s.Name)
	}
	if f.name != s.Name || s.Do == tree.Remove {
		if err := f.close(); err != nil {
			return err
		}
	}
	name := path.Join(filesDir, s.Name)
	if s.Do == tree.Remove {
		return remove(f.root, name)
	}
	if f.file == nil {
		if err := f.own(name); err != nil {
			return err
		}
		file, err := f.root.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		f.file, f.name, f.written[s.Name] = file, s.Name, true
	}
	switch s.Do {
	case tree.Make:
		return f.file.Truncate(0)
	case tree.Resize:
		return f.file.Truncate(s.Entry.Size)
	case tree.Write:
		s, err := f.packer.Unpack(s)
		if err == nil {
			_, err = f.file.WriteAt(s.Data, s.Offset)
		}
		return err
	}
	return fmt.Errorf("this node does not know step %d of a copy", s.Do)
}
