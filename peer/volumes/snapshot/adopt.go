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

// Adopt creates a complete replica with the snapshot time at in the directory root, from the tree of a volume on the same file system.
// Nobody may write to the volume. Before each change to the disk Adopt calls alive, and stops if that returns an error.
//
// The replica's files are hard links to those of the volume, and get their checksums from the first [Store.SparseState]. Only files in
// another btrfs subvolume are copied. Mounts below the volume are left out. The volume's tree stays as it is, and the caller removes it
// afterwards.
//
// root must be empty, or hold what an earlier Adopt has left. If that is a complete replica with the same time, Adopt does nothing, since
// the caller may already have removed a part of the tree.
func Adopt(root *os.Root, volume *os.Root, at time.Time, alive func() error) error {
	if current, err := readTime(root, indexFile); err != nil {
		return err
	} else if current.Equal(at) && !at.IsZero() {
		return syncFile(root, ".")
	} else if !current.IsZero() {
		return fmt.Errorf("%s already has a copy from %s", root.Name(), current.Format(time.RFC3339))
	}
	s, err := Open(root, alive)
	if err != nil {
		return err
	}
	err = s.inOrder(s.remove(erase.Unfinished, preparedFile), s.remove(erase.Unfinished, committedFile),
		s.remove(erase.Unfinished, filesDir),
		func() error { return root.Mkdir(filesDir, 0o700) })
	if err != nil {
		return err
	}
	a := &adoption{store: s, names: map[string]dirsync.Entry{}, ids: map[inode]uint64{}, taken: map[uint64]bool{0: true}}
	a.mounted, err = mountinfo.PointsBelow(volume.Name())
	if err != nil {
		return err
	}
	a.files, err = root.Open(filesDir)
	if err != nil {
		return err
	}
	defer a.files.Close()
	a.names["."], err = dirsync.Attributes(volume, ".")
	if err != nil {
		return err
	}
	x := &index{}
	return s.inOrder(
		func() error { return a.walk(volume, ".") },
		func() error { return dirsync.SyncFS(root) },
		func() error { return x.fill(at, a.names) },
		func() error { return s.replaceIndex(x, at) },
	)
}

type inode struct{ device, number uint64 }

type adoption struct {
	store   *Store
	files   *os.File // the replica's filesDir
	mounted []string
	names   map[string]dirsync.Entry
	ids     map[inode]uint64
	taken   map[uint64]bool // the file IDs that are in use
}

// walk adopts the contents of dir, whose path in the volume is at.
func (a *adoption) walk(dir *os.Root, at string) error {
	f, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer f.Close()
	names, err := f.Readdirnames(-1)
	for i := 0; i < len(names) && err == nil; i++ {
		if name := path.Join(at, names[i]); !slices.Contains(a.mounted, name) {
			err = a.store.inOrder(func() error { return a.take(dir, f, name) })
		}
	}
	return err
}

// take adopts one entry of dir, whose path in the volume is name. f is the same directory as an open file.
func (a *adoption) take(dir *os.Root, f *os.File, name string) error {
	base := path.Base(name)
	info, err := dir.Lstat(base)
	if err != nil || info.Mode()&fs.ModeSocket != 0 {
		return err
	}
	e, err := dirsync.Attributes(dir, base)
	if err != nil {
		return err
	}
	switch {
	case info.Mode().IsRegular():
		e.ID, err = a.link(dir, f, base, info)
	case info.Mode()&fs.ModeSymlink != 0:
		e.Link, err = dir.Readlink(base)
	case info.IsDir():
		var below *os.Root
		below, err = dir.OpenRoot(base)
		if err == nil {
			err = errors.Join(a.walk(below, name), below.Close())
		}
	}
	a.names[name] = e
	return err
}

// link hard-links a regular file into the replica, or copies it if that is impossible, and returns its ID. A file with several names is
// linked once.
func (a *adoption) link(dir *os.Root, f *os.File, base string, info fs.FileInfo) (uint64, error) {
	st := info.Sys().(*syscall.Stat_t)
	key := inode{uint64(st.Dev), st.Ino} //nolint:unconvert // the type differs among systems
	if id, ok := a.ids[key]; ok {
		return id, nil
	}
	id := st.Ino
	for a.taken[id] {
		id += 1<<40 + 1
	}
	a.ids[key], a.taken[id] = id, true
	err := unix.Linkat(int(f.Fd()), base, int(a.files.Fd()), formatID(id), 0)
	if errors.Is(err, unix.EXDEV) || errors.Is(err, unix.EMLINK) {
		return id, copyFile(a.store.root, fileOf(id), dir, base, false)
	}
	if err != nil {
		return 0, &os.LinkError{Op: "link", Old: path.Join(dir.Name(), base), New: fileOf(id), Err: err}
	}
	return id, nil
}
