package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// Adopt creates a complete copy with the snapshot time at in the directory root, from the tree of a volume on the same file system.
// Nobody may write to the volume. Before each change to the disk Adopt calls checkAborted, and stops if that returns an error.
//
// The copy's files are hard links to those of the volume, and get their checksums from the first [Store.SparseState]. Only files in
// another btrfs subvolume are copied. Mounts below the volume are left out. The volume's tree stays as it is, and the caller removes it
// afterwards.
//
// root must be empty, or hold what an earlier Adopt has left. If that is a complete copy with the same time, Adopt does nothing, since
// the caller may already have removed a part of the tree.
func Adopt(root *os.Root, volume *os.Root, at time.Time, checkAborted func() error) error {
	current, err := readTime(root, indexFile)
	if err != nil {
		return err
	}
	if !current.IsZero() {
		if current.Equal(at) {
			return syncFile(root, ".") // the earlier call may have crashed before its sync
		}
		return fmt.Errorf("directory %s already contains a volume copy with snapshot %s", root.Name(), current.Format(time.RFC3339))
	}

	store, err := Open(root, checkAborted)
	if err != nil {
		return err
	}

	// Remove what an earlier attempt has left.
	err = store.runSteps(
		store.remove(erase.Unfinished, preparedFile),
		store.remove(erase.Unfinished, committedFile),
		store.remove(erase.Unfinished, filesDir),
		func() error { return root.Mkdir(filesDir, 0o700) },
	)
	if err != nil {
		return err
	}
	return store.adoptVolume(volume, at)
}

// adoptVolume links the files of a volume into an empty copy, and writes an index with the snapshot time at.
func (s *Store) adoptVolume(volume *os.Root, at time.Time) error {
	mounted, err := mountinfo.PointsBelow(volume.Name())
	if err != nil {
		return err
	}
	files, err := s.root.Open(filesDir)
	if err != nil {
		return err
	}
	defer files.Close()
	rootEntry, err := dirsync.Attributes(volume, ".")
	if err != nil {
		return err
	}

	a := &adoption{
		store:       s,
		files:       files,
		mountPoints: mounted,
		entries:     map[string]dirsync.Entry{".": rootEntry},
		ids:         map[inode]uint64{},
		usedIDs:     map[uint64]bool{0: true}, // 0 is not a valid file ID
	}
	idx := &index{}
	return s.runSteps(
		func() error { return a.walk(volume, ".") },
		func() error { return dirsync.SyncFS(s.root) },
		func() error { return idx.fill(at, a.entries) },
		func() error { return s.replaceIndex(idx, at) },
	)
}

type inode struct{ device, number uint64 }

type adoption struct {
	store       *Store
	files       *os.File // the copy's filesDir
	mountPoints []string
	entries     map[string]dirsync.Entry
	ids         map[inode]uint64
	usedIDs     map[uint64]bool // the file IDs that are in use
}

// walk adds the contents of a volume's directory to the new copy, recursively. dirPath is the path of dir in the
// volume. Mount points are skipped.
func (a *adoption) walk(dir *os.Root, dirPath string) error {
	dirFile, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer dirFile.Close()
	children, err := dirFile.Readdirnames(-1)
	if err != nil {
		return err
	}

	for _, child := range children {
		name := path.Join(dirPath, child)
		if slices.Contains(a.mountPoints, name) {
			continue
		}
		if err := a.store.checkAborted(); err != nil {
			return err
		}
		if err := a.adoptEntry(dir, dirFile, name); err != nil {
			return err
		}
	}
	return nil
}

// adoptEntry adds one entry of dir to the new copy, unless it is a socket. name is the entry's path in the volume, and
// dirFile is dir as an open file.
func (a *adoption) adoptEntry(dir *os.Root, dirFile *os.File, name string) error {
	base := path.Base(name)
	info, err := dir.Lstat(base)
	if err != nil {
		return err
	}
	if info.Mode()&fs.ModeSocket != 0 {
		return nil
	}

	entry, err := dirsync.Attributes(dir, base)
	if err != nil {
		return err
	}
	switch {
	case info.Mode().IsRegular():
		entry.ID, err = a.link(dir, dirFile, base, info)
	case info.Mode()&fs.ModeSymlink != 0:
		entry.Link, err = dir.Readlink(base)
	case info.IsDir():
		err = a.walkSubdir(dir, name)
	}
	if err != nil {
		return err
	}

	a.entries[name] = entry
	return nil
}

// walkSubdir adopts the contents of a subdirectory of parent. name is the subdirectory's path in the volume.
func (a *adoption) walkSubdir(parent *os.Root, name string) error {
	dir, err := parent.OpenRoot(path.Base(name))
	if err != nil {
		return err
	}
	err = a.walk(dir, name)
	return errors.Join(err, dir.Close())
}

// link hard-links a regular file into the copy, or copies it if that is impossible, and returns its ID. A file with several names is
// linked once.
func (a *adoption) link(dir *os.Root, dirFile *os.File, base string, info fs.FileInfo) (uint64, error) {
	stat := info.Sys().(*syscall.Stat_t)
	key := inode{device: uint64(stat.Dev), number: stat.Ino} //nolint:unconvert // the type differs among systems
	if id, ok := a.ids[key]; ok {
		return id, nil
	}

	id := a.assignID(key)
	err := unix.Linkat(int(dirFile.Fd()), base, int(a.files.Fd()), formatID(id), 0)
	if errors.Is(err, unix.EXDEV) || errors.Is(err, unix.EMLINK) {
		return id, copyFile(a.store.root, dataPath(id), dir, base, withoutSync)
	}
	if err != nil {
		return 0, &os.LinkError{Op: "link", Old: path.Join(dir.Name(), base), New: dataPath(id), Err: err}
	}
	return id, nil
}

// assignID gives an inode an unused file ID: its inode number, if that is still free.
func (a *adoption) assignID(key inode) uint64 {
	const collisionStep = 1<<40 + 1

	id := key.number
	for a.usedIDs[id] {
		id += collisionStep
	}
	a.ids[key] = id
	a.usedIDs[id] = true
	return id
}
