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
	hasHardLinks  bool  // the inode has several names
	mount         bool  // the name is a mount point
	mountKnown    bool  // the kernel has reported whether it is a mount point, as Linux does since 5.8
}

// omitted reports whether the name is left out of a sync: it is a socket, or a single file that is mounted there.
func (st fileStat) omitted() bool {
	isSocket := st.Mode&fs.ModeSocket != 0
	isMountedFile := st.mount && !st.Mode.IsDir()
	return isSocket || isMountedFile
}

// canDescend reports whether the name is a directory whose contents are synced.
func (st fileStat) canDescend() bool { return st.Mode.IsDir() && !st.mount }

// statFile returns the fileStat of an open file. It does not set the field id.
func statFile(file *os.File) (fileStat, error) {
	const cached = false
	return statAt(file, "", cached)
}

// idOf returns the file ID of an inode. On the device of the tree's root, that is the inode number.
func idOf(rootDevice, device, inode uint64) uint64 {
	if device == rootDevice {
		return inode
	}

	// Each btrfs subvolume is a device with its own inode numbers, so hash both numbers.
	var key [16]byte
	binary.LittleEndian.PutUint64(key[:8], device)
	binary.LittleEndian.PutUint64(key[8:], inode)

	const hashedIDBit = 1 << 62
	hash := xxhash.Sum64(key[:]) >> 2 // leaves the two top bits for flags
	return hash | hashedIDBit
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
	file, err := root.Open(".")
	if err != nil {
		return nil, err
	}
	st, err := statFile(file)
	if err != nil {
		_ = file.Close()
		return nil, err
	}

	// Use the path of the descriptor, since the root may have been renamed.
	fdPath := "/proc/self/fd/" + strconv.Itoa(int(file.Fd()))
	mounts, err := mountinfo.PointsBelow(fdPath)
	needsMountList := !st.mountKnown // older kernels do not report mount points in stat
	if err != nil && needsMountList {
		_ = file.Close()
		return nil, err
	}
	return &directory{file: file, name: ".", rootDevice: st.device, mounts: mounts}, nil
}

func (d *directory) close() { _ = d.file.Close() }

func (d *directory) pathError(op, base string, err error) error {
	return &fs.PathError{Op: op, Path: path.Join(d.name, base), Err: err}
}

// list returns the names in the directory, sorted. It can be called only once.
func (d *directory) list() ([]string, error) {
	names, err := d.file.Readdirnames(-1)
	slices.Sort(names)
	return names, err
}

// stat returns the fileStat of a name in the directory.
func (d *directory) stat(base string) (fileStat, error) {
	inMountList := d.isListedMount(base)
	st, err := statAt(d.file, base, inMountList) // does not wait for the server of a mount
	if err != nil {
		if inMountList && !errors.Is(err, fs.ErrNotExist) {
			// The mount's server is down, or the mount admits only its owner.
			return fileStat{Mode: fs.ModeDir | 0o755, mount: true}, nil
		}
		return st, d.pathError("stat", base, err)
	}

	if base != "." && st.isMountPoint(inMountList) {
		// Keep only the mode and the owner, so that activity in the mount does not count as a change of the tree.
		return fileStat{Mode: st.Mode, UID: st.UID, GID: st.GID, mount: true}, nil
	}

	st.id = idOf(d.rootDevice, st.device, st.inode)
	st.mount = false // the root is synced even if it is a mount point
	return st, nil
}

// isListedMount reports whether mountinfo lists a name in the directory as a mount point.
func (d *directory) isListedMount(base string) bool {
	if len(d.mounts) == 0 || base == "." {
		return false
	}
	_, found := slices.BinarySearch(d.mounts, path.Join(d.name, base))
	return found
}

// isMountPoint reports whether the name is a mount point. The list from mountinfo is only a fallback, because it
// includes mounts that other mounts cover.
func (st fileStat) isMountPoint(inMountList bool) bool {
	if st.mount {
		return true
	}
	return inMountList && !st.mountKnown
}

// mayContain reports whether a name may exist in the directory. It is false only if the name is known not to.
func (d *directory) mayContain(base string) bool {
	_, err := d.stat(base)
	return !errors.Is(err, fs.ErrNotExist)
}

// open opens a name in the directory for reading. It fails with errMoved unless the name still refers to the file with this ID.
func (d *directory) open(base string, id uint64) (*os.File, error) {
	const flags = unix.O_RDONLY | unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_CLOEXEC
	fd, err := unix.Openat(int(d.file.Fd()), base, flags, 0)
	if errors.Is(err, unix.EINTR) {
		return d.open(base, id)
	}
	if err != nil {
		return nil, d.pathError("open", base, err)
	}

	file := os.NewFile(uintptr(fd), path.Join(d.name, base))
	if err := d.checkIdentity(file, base, id); err != nil {
		_ = file.Close()
		return nil, d.pathError("open", base, err)
	}
	return file, nil
}

// checkIdentity fails with errMoved if an opened file does not have the expected ID, or has become a mount point.
func (d *directory) checkIdentity(file *os.File, base string, id uint64) error {
	st, err := statFile(file)
	if err != nil {
		return err
	}
	if idOf(d.rootDevice, st.device, st.inode) != id {
		return errMoved
	}
	if st.mount && base != "." { // only the root may be a mount point
		return errMoved
	}
	return nil
}

// enter opens a subdirectory, with the same check as open. The caller must close it.
func (d *directory) enter(base string, id uint64) (*directory, error) {
	f, err := d.open(base, id)
	if err != nil {
		return nil, err
	}
	return &directory{file: f, name: f.Name(), rootDevice: d.rootDevice, mounts: d.mounts}, nil
}

// entry builds the [Entry] of a name from its fileStat. It adds the file ID, link target and extended attributes.
func (d *directory) entry(base string, st fileStat) (Entry, error) {
	entry := st.Entry
	if st.hasHardLinks && entry.isSpecial() {
		// Hard links to special files are recognized by an ID in Extended, see SpecialLinks.
		entry.Extended = strconv.FormatUint(st.id, 10)
	}
	if st.mount {
		return entry, nil
	}

	var err error
	switch {
	case entry.Mode&fs.ModeSymlink != 0:
		entry.Link, err = d.readLink(base)
	case entry.Mode.IsRegular():
		entry.ID = st.id
		entry.Extended, err = d.xattrs(base, st.id)
	case entry.Mode.IsDir():
		entry.Extended, err = d.xattrs(base, st.id)
	}
	return entry, err
}

// readLink returns the target of a symbolic link in the directory.
func (d *directory) readLink(base string) (string, error) {
	buf := make([]byte, 4096) // PATH_MAX
	n, err := unix.Readlinkat(int(d.file.Fd()), base, buf)
	if err != nil {
		return "", d.pathError("readlink", base, err)
	}
	return string(buf[:n]), nil
}

// xattrs returns the extended attributes of a name in the directory, in the form of [Entry.Extended].
func (d *directory) xattrs(base string, id uint64) (string, error) {
	file, err := d.open(base, id)
	if err != nil {
		return "", err
	}
	defer file.Close()

	encoded, err := readXattrs(file)
	if err != nil {
		return "", fmt.Errorf("%s: %w", file.Name(), err)
	}
	return encoded, nil
}
