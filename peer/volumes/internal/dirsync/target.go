package dirsync

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
)

// The subdirectories of a [Target].
const (
	Dir     = "tree"   // holds the synced tree
	parkDir = "parked" // holds files while they are being renamed, see Park
)

// Target is the receiving side of a sync into a plain directory tree. The tree is incomplete until Close, which is why steps may delete
// and overwrite in it. It is not safe for concurrent use.
type Target struct {
	root *os.Root
	file *os.File // the file that was last written to, kept open; or nil
	name string   // the path of that file
}

// OpenTarget opens the target in the directory root. If there is none, it creates an empty one.
func OpenTarget(root *os.Root) (*Target, error) {
	if err := erase.Tree(erase.Unfinished, root, parkDir); err != nil {
		return nil, err
	}
	for _, dir := range []string{parkDir, Dir} {
		if err := root.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	return &Target{root: root}, nil
}

// SparseState reads all files of the target and returns what it has, as [ScanSparse] does.
func (t *Target) SparseState() (State, error) {
	root, err := t.root.OpenRoot(Dir)
	if err != nil {
		return State{}, err
	}
	defer root.Close()
	return ScanSparse(root)
}

// Close closes the last file and removes the parked ones. It must be called before the tree is used.
func (t *Target) Close() error {
	err := t.closeFile()
	return errors.Join(err, erase.Tree(erase.Unfinished, t.root, parkDir))
}

func (t *Target) closeFile() error {
	if t.file == nil {
		return nil
	}
	err := t.file.Close()
	t.file, t.name = nil, ""
	return err
}

// Apply executes one step. It refuses paths that lead out of the tree.
func (t *Target) Apply(s Step) error {
	if s.Do != DropParked && !filepath.IsLocal(s.Name) || s.Do == Hardlink && !filepath.IsLocal(s.From) {
		return fmt.Errorf("invalid path %.300q", s.Name+s.From)
	}
	if s.Do == Write {
		return erase.Do(erase.Unfinished, s.Name, func() error { return t.write(s) })
	}
	if err := t.closeFile(); err != nil {
		return err
	}
	name := path.Join(Dir, s.Name)
	parked := path.Join(parkDir, strconv.FormatUint(s.Entry.ID, 10))
	switch s.Do {
	case Remove:
		return erase.File(erase.Unfinished, t.root, name)
	case Park:
		return t.root.Rename(name, parked)
	case Unpark:
		return t.root.Rename(parked, name)
	case DropParked:
		return erase.File(erase.Unfinished, t.root, parked)
	case Create:
		return t.make(name, s.Entry)
	case Hardlink:
		return t.root.Link(path.Join(Dir, s.From), name)
	case Resize:
		return erase.Do(erase.Unfinished, s.Name, func() error { return t.resize(name, s.Entry.Size) })
	case SetAttributes:
		return t.set(name, s.Entry)
	}
	return fmt.Errorf("this node does not support copy operation %d", s.Do)
}

// Link creates name in the target as a hard link to the file base in dir, which must be on the same file system.
func (t *Target) Link(dir *os.File, base, name string) error {
	if !filepath.IsLocal(name) {
		return fmt.Errorf("invalid path %.300q", name)
	}
	return t.in(path.Join(Dir, name), func(to *os.File, as string) error { return link(dir, base, to, as) })
}

func (t *Target) write(s Step) (err error) {
	if t.name != s.Name {
		if err := t.closeFile(); err != nil {
			return err
		}
		t.file, err = t.open(path.Join(Dir, s.Name))
		if err != nil {
			return err
		}
		t.name = s.Name
	}
	_, err = t.file.WriteAt(s.Data, s.Offset)
	return err
}

// open opens a regular file for writing.
func (t *Target) open(name string) (*os.File, error) {
	if err := t.expect(name, 0); err != nil {
		return nil, err
	}
	return t.root.OpenFile(name, os.O_WRONLY, 0)
}

// expect fails unless name has the file type of mode. Opening a pipe in place of a file would block, and a device would be written to.
func (t *Target) expect(name string, mode fs.FileMode) error {
	info, err := t.root.Lstat(name)
	if err == nil && info.Mode().Type() != mode.Type() {
		err = fmt.Errorf("%.300q has the wrong file type for the copy operation", name)
	}
	return err
}

func (t *Target) make(name string, e Entry) error {
	switch {
	case e.Mode.IsDir():
		return t.root.Mkdir(name, 0o700)
	case e.Mode&fs.ModeSymlink != 0:
		return t.root.Symlink(e.Link, name)
	case e.Mode.IsRegular():
		f, err := t.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		return f.Close()
	}
	return t.in(name, func(dir *os.File, base string) error { return makeSpecial(dir, base, e) })
}

func (t *Target) resize(name string, size int64) error {
	f, err := t.open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(size), f.Close())
}

// set gives name the attributes of e. The owner comes first, since chown clears setuid bits and some extended attributes.
func (t *Target) set(name string, e Entry) error {
	if err := t.expect(name, e.Mode); err != nil {
		return err
	}
	err := t.root.Lchown(name, int(e.UID), int(e.GID))
	if err == nil && e.Mode&fs.ModeSymlink == 0 {
		err = t.root.Chmod(name, e.Mode)
	}
	return errors.Join(err, t.in(name, func(dir *os.File, base string) error {
		if err := setXattrs(dir, base, e); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return SetTime(dir, base, e)
	}))
}

// in calls do with the open parent directory of name, and its base name.
func (t *Target) in(name string, do func(dir *os.File, base string) error) error {
	dir, err := t.root.Open(path.Dir(name))
	if err != nil {
		return err
	}
	defer dir.Close()
	return do(dir, path.Base(name))
}
