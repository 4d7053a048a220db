package dirsync

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// fileStat is the result of stat(2) for one name, in the form that this package needs.
type fileStat struct {
	Entry         // all fields but ID, Link and Extended are set
	id            uint64
	device, inode uint64
	ctime         int64 // in ns since 1970
	allocated     int64 // bytes allocated on the disk
	linked        bool  // the inode has several names
	mount         bool  // the name is a mount point
	mountKnown    bool  // the kernel has reported whether it is a mount point, as Linux does since 5.8
}

// omitted reports whether the name is left out of a sync: it is a socket, or a single file that is mounted there.
func (st fileStat) omitted() bool {
	return st.Mode&fs.ModeSocket != 0 || st.mount && !st.Mode.IsDir()
}

// idOf returns the file ID of an inode in a tree whose root is on the device top. That is the inode number, or on another device a hash
// of device and inode: each btrfs subvolume is a device with inode numbers of its own.
func idOf(top, device, inode uint64) uint64 {
	if device == top {
		return inode
	}
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], device)
	binary.LittleEndian.PutUint64(b[8:], inode)
	return xxhash.Sum64(b[:])>>2 | 1<<62
}

// directory is an open directory in a tree. Its methods neither follow symbolic links nor cross mount points.
type directory struct {
	file       *os.File
	name       string   // the path relative to the root of the tree
	rootDevice uint64   // the device of the root of the tree
	mounts     []string // the mount points below the root, sorted
}

// openTop opens the root directory of a tree. The caller must close it.
func openTop(root *os.Root) (*directory, error) {
	f, err := root.Open(".")
	if err != nil {
		return nil, err
	}
	d := &directory{file: f, name: "."}
	st, err := statAt(f, "", false)
	d.rootDevice = st.device
	if err == nil {
		d.mounts, err = mountinfo.PointsBelow("/proc/self/fd/" + strconv.Itoa(int(f.Fd()))) // root may have been renamed
	}
	if err != nil && !st.mountKnown {
		d.close()
		return nil, err
	}
	return d, nil
}

func (d *directory) close() { _ = d.file.Close() }

func (d *directory) fail(op, base string, err error) error {
	return &fs.PathError{Op: op, Path: path.Join(d.name, base), Err: err}
}

// list returns the names in the directory, sorted. It can be called only once.
func (d *directory) list() ([]string, error) {
	names, err := d.file.Readdirnames(-1)
	slices.Sort(names)
	return names, err
}

// stat returns the fileStat of a name in the directory. For a mount point it has only the type, the owner and the permissions, so that
// nothing that happens in the mounted file system counts as a change of the tree.
func (d *directory) stat(base string) (fileStat, error) {
	listed := false
	if len(d.mounts) > 0 && base != "." {
		_, listed = slices.BinarySearch(d.mounts, path.Join(d.name, base))
	}
	st, err := statAt(d.file, base, listed)
	switch {
	case err != nil && listed && !errors.Is(err, fs.ErrNotExist): // a mount whose server is down, or that admits only its owner
		return fileStat{Entry: Entry{Mode: fs.ModeDir | 0o755}, mount: true}, nil
	case err != nil:
		return st, d.fail("stat", base, err)
	case base != "." && (st.mount || listed && !st.mountKnown): // mountinfo also lists mounts that other mounts cover
		return fileStat{Entry: Entry{Mode: st.Mode, UID: st.UID, GID: st.GID}, mount: true}, nil
	}
	st.id = idOf(d.rootDevice, st.device, st.inode)
	st.mount = false
	return st, nil
}

// has reports whether a name may exist in the directory. It is false only if the name is known not to.
func (d *directory) has(base string) bool {
	_, err := d.stat(base)
	return !errors.Is(err, fs.ErrNotExist)
}

// open opens a name in the directory for reading. It fails with errMoved unless the name still refers to the file with this ID.
func (d *directory) open(base string, id uint64) (*os.File, error) {
	fd, err := unix.Openat(int(d.file.Fd()), base, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.EINTR) {
		return d.open(base, id)
	}
	if err != nil {
		return nil, d.fail("open", base, err)
	}
	f := os.NewFile(uintptr(fd), path.Join(d.name, base))
	st, err := statAt(f, "", false)
	if err == nil && (idOf(d.rootDevice, st.device, st.inode) != id || st.mount && base != ".") {
		err = errMoved
	}
	if err != nil {
		_ = f.Close()
		return nil, d.fail("open", base, err)
	}
	return f, nil
}

// enter opens a subdirectory, with the same check as open. The caller must close it.
func (d *directory) enter(base string, id uint64) (*directory, error) {
	f, err := d.open(base, id)
	if err != nil {
		return nil, err
	}
	return &directory{file: f, name: f.Name(), rootDevice: d.rootDevice, mounts: d.mounts}, nil
}

// entry completes st, the fileStat of the name base, to an [Entry]: it adds the file ID, the link target and the extended attributes.
func (d *directory) entry(base string, st fileStat) (e Entry, err error) {
	e = st.Entry
	if st.linked && e.isSpecial() {
		e.Extended = strconv.FormatUint(st.id, 10)
	}
	switch {
	case st.mount:
	case e.Mode&fs.ModeSymlink != 0:
		buf := make([]byte, 4096) // PATH_MAX
		n, err := unix.Readlinkat(int(d.file.Fd()), base, buf)
		if err != nil {
			return e, d.fail("readlink", base, err)
		}
		e.Link = string(buf[:n])
	case e.Mode.IsRegular() || e.Mode.IsDir():
		if e.Mode.IsRegular() {
			e.ID = st.id
		}
		f, err := d.open(base, st.id)
		if err != nil {
			return e, err
		}
		defer f.Close()
		e.Extended, err = readXattrs(f)
		if err != nil {
			return e, fmt.Errorf("%s: %w", f.Name(), err)
		}
	}
	return e, nil
}
