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

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/mounts"
)

// Adopt makes a whole copy in the directory root out of the tree of a volume on the same file system, to which nobody writes. The
// copy shows the moment at. Before each change of the disk Adopt calls alive, and stops there if that returns an error.
//
// The files of the copy are links to those of the volume, and get their checksums from the first [Store.State]. Only files in
// another subvolume of btrfs are copied. What is mounted below the volume is left out. The tree stays as it is, and the caller
// removes it afterwards.
//
// Root must be empty, or have what Adopt has left. If that is a whole copy of the same moment, Adopt does nothing: a part of the
// tree may have gone by now.
func Adopt(root *os.Root, volume *os.Root, at time.Time, alive func() error) error {
	if shown, err := readTime(root, indexFile); err != nil {
		return err
	} else if shown.Equal(at) && !at.IsZero() {
		return syncFile(root, ".")
	} else if !shown.IsZero() {
		return fmt.Errorf("%s has a copy already, which shows %s", root.Name(), shown.Format(time.RFC3339))
	}
	s, err := Open(root, alive)
	if err != nil {
		return err
	}
	err = s.inOrder(s.remove(erase.Unfinished, preparedFile), s.remove(erase.Unfinished, committedFile), s.remove(erase.Unfinished, filesDir),
		func() error { return root.Mkdir(filesDir, 0o700) })
	if err != nil {
		return err
	}
	a := &adoption{store: s, names: map[string]dirsync.Entry{}, ids: map[inode]uint64{}, taken: map[uint64]bool{0: true}}
	if a.mounted, err = mounts.Below(volume.Name()); err != nil {
		return err
	}
	if a.files, err = root.Open(filesDir); err != nil {
		return err
	}
	defer a.files.Close()
	if a.names["."], err = dirsync.Attributes(volume, "."); err != nil {
		return err
	}
	x := &index{}
	return s.inOrder(
		func() error { return a.walk(volume, ".") },
		func() error { return dirsync.SyncFS(root) },
		func() error { return x.fill(at, a.names) },
		func() error { return s.replaceNames(x, at) },
	)
}

type inode struct{ device, number uint64 }

type adoption struct {
	store   *Store
	files   *os.File // the directory
	mounted []string
	names   map[string]dirsync.Entry
	ids     map[inode]uint64
	taken   map[uint64]bool // IDs
}

// walk takes what is in a directory, which has that name in the volume.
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

// take takes a name in dir, which is open as f.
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
		if below, err = dir.OpenRoot(base); err == nil {
			err = errors.Join(a.walk(below, name), below.Close())
		}
	}
	a.names[name] = e
	return err
}

// link gives the copy a regular file, unless it has that, and returns the ID.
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
