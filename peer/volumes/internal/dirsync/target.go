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
	t.file = nil
	t.name = ""
	return err
}

// Apply executes one step. It refuses paths that lead out of the tree.
func (t *Target) Apply(step Step) error {
	if !step.hasLocalPaths() {
		return fmt.Errorf("invalid path %.300q", step.Name+step.From)
	}

	// Consecutive writes share an open file. Any other step closes it.
	if step.Do == Write {
		return erase.Do(erase.Unfinished, step.Name, func() error { return t.write(step) })
	}
	if err := t.closeFile(); err != nil {
		return err
	}

	name := path.Join(Dir, step.Name)
	parked := path.Join(parkDir, strconv.FormatUint(step.Entry.ID, 10))
	switch step.Do {
	case Remove:
		return erase.File(erase.Unfinished, t.root, name)
	case Park:
		return t.root.Rename(name, parked)
	case Unpark:
		return t.root.Rename(parked, name)
	case DropParked:
		return erase.File(erase.Unfinished, t.root, parked)
	case Create:
		return t.create(name, step.Entry)
	case Hardlink:
		return t.root.Link(path.Join(Dir, step.From), name)
	case Resize:
		return erase.Do(erase.Unfinished, step.Name, func() error { return t.resize(name, step.Entry.Size) })
	case SetAttributes:
		return t.setAttributes(name, step.Entry)
	}
	return fmt.Errorf("this node does not support copy operation %d", step.Do)
}

// hasLocalPaths reports whether all paths that the step uses are inside the tree.
func (s Step) hasLocalPaths() bool {
	switch s.Do {
	case DropParked: // uses no path
		return true
	case Hardlink:
		return filepath.IsLocal(s.Name) && filepath.IsLocal(s.From)
	default:
		return filepath.IsLocal(s.Name)
	}
}

// Link creates name in the target as a hard link to the file base in dir, which must be on the same file system.
func (t *Target) Link(dir *os.File, base, name string) error {
	if !filepath.IsLocal(name) {
		return fmt.Errorf("invalid path %.300q", name)
	}
	return t.withParentDir(path.Join(Dir, name), func(to *os.File, as string) error { return link(dir, base, to, as) })
}

// write executes a Write step, and keeps the file open for the next one.
func (t *Target) write(step Step) error {
	if t.name != step.Name {
		if err := t.closeFile(); err != nil {
			return err
		}
		file, err := t.open(path.Join(Dir, step.Name))
		if err != nil {
			return err
		}
		t.file = file
		t.name = step.Name
	}

	_, err := t.file.WriteAt(step.Data, step.Offset)
	return err
}

// open opens a regular file for writing.
func (t *Target) open(name string) (*os.File, error) {
	const regularFile fs.FileMode = 0
	if err := t.checkType(name, regularFile); err != nil {
		return nil, err
	}
	return t.root.OpenFile(name, os.O_WRONLY, 0)
}

// checkType fails unless name has the file type of mode. Opening a pipe in place of a file would block, and a device would be written to.
func (t *Target) checkType(name string, mode fs.FileMode) error {
	info, err := t.root.Lstat(name)
	if err == nil && info.Mode().Type() != mode.Type() {
		err = fmt.Errorf("%.300q has the wrong file type for the copy operation", name)
	}
	return err
}

// create creates name with the file type of the entry. A regular file is created empty.
func (t *Target) create(name string, entry Entry) error {
	switch {
	case entry.Mode.IsDir():
		return t.root.Mkdir(name, 0o700)
	case entry.Mode&fs.ModeSymlink != 0:
		return t.root.Symlink(entry.Link, name)
	case entry.Mode.IsRegular():
		file, err := t.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		return file.Close()
	default:
		return t.withParentDir(name, func(dir *os.File, base string) error {
			return makeSpecial(dir, base, entry)
		})
	}
}

func (t *Target) resize(name string, size int64) error {
	f, err := t.open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(size), f.Close())
}

// setAttributes gives name the owner, mode, extended attributes and mtime of the entry.
func (t *Target) setAttributes(name string, entry Entry) error {
	if err := t.checkType(name, entry.Mode); err != nil {
		return err
	}

	// Set the owner first, since chown clears setuid bits and some extended attributes.
	ownerErr := t.setOwnerAndMode(name, entry)
	otherErr := t.withParentDir(name, func(dir *os.File, base string) error {
		if err := setXattrs(dir, base, entry); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return SetTime(dir, base, entry)
	})
	return errors.Join(ownerErr, otherErr)
}

func (t *Target) setOwnerAndMode(name string, entry Entry) error {
	if err := t.root.Lchown(name, int(entry.UID), int(entry.GID)); err != nil {
		return err
	}
	if entry.Mode&fs.ModeSymlink != 0 {
		return nil // chmod would follow the link
	}
	return t.root.Chmod(name, entry.Mode)
}

// withParentDir calls do with the open parent directory of name, and its base name.
func (t *Target) withParentDir(name string, do func(dir *os.File, base string) error) error {
	dir, err := t.root.Open(path.Dir(name))
	if err != nil {
		return err
	}
	defer dir.Close()
	return do(dir, path.Base(name))
}
