package dirsync

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// statAt returns the fileStat of the named entry in directory f, or of f itself if the name is empty. It leaves the id field unset. If
// cached is true, the server of a network file system is not contacted.
func statAt(f *os.File, base string, cached bool) (fileStat, error) {
	const flags = unix.AT_SYMLINK_NOFOLLOW | unix.AT_NO_AUTOMOUNT | unix.AT_EMPTY_PATH
	syncFlag := unix.AT_STATX_SYNC_AS_STAT
	if cached {
		syncFlag = unix.AT_STATX_DONT_SYNC
	}

	var raw unix.Statx_t
	err := unix.Statx(int(f.Fd()), base, flags|syncFlag, unix.STATX_BASIC_STATS, &raw)
	if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) {
		// statx is not available before Linux 4.11, or under an old seccomp filter.
		raw, err = emulateStatx(f, base, flags)
	}
	if errors.Is(err, unix.EINTR) {
		return statAt(f, base, cached)
	}
	if err != nil {
		return fileStat{}, err
	}
	return fromStatx(&raw), nil
}

// fromStatx converts the result of statx(2) to a fileStat.
func fromStatx(raw *unix.Statx_t) fileStat {
	mtime := time.Unix(raw.Mtime.Sec, int64(raw.Mtime.Nsec))
	entry := Entry{Mode: modeOf(raw.Mode), UID: raw.Uid, GID: raw.Gid, Modified: EncodeTime(mtime)}
	if entry.Mode.IsRegular() {
		entry.Size = int64(raw.Size)
	}
	if entry.Mode&fs.ModeDevice != 0 {
		entry.Device = unix.Mkdev(raw.Rdev_major, raw.Rdev_minor)
	}

	return fileStat{
		Entry:        entry,
		device:       unix.Mkdev(raw.Dev_major, raw.Dev_minor),
		inode:        raw.Ino,
		hasHardLinks: raw.Nlink > 1,
		ctime:        raw.Ctime.Sec*1e9 + int64(raw.Ctime.Nsec),
		allocated:    int64(raw.Blocks) * 512, // statx counts in units of 512 bytes
		mount:        raw.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0,
		mountKnown:   raw.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT != 0,
	}
}

// emulateStatx implements statx(2) with fstatat(2).
func emulateStatx(f *os.File, base string, flags int) (unix.Statx_t, error) {
	var st unix.Stat_t
	if err := unix.Fstatat(int(f.Fd()), base, &st, flags); err != nil {
		return unix.Statx_t{}, err
	}

	return unix.Statx_t{
		Mode:       uint16(st.Mode),
		Uid:        st.Uid,
		Gid:        st.Gid,
		Ino:        st.Ino,
		Size:       uint64(st.Size),
		Blocks:     uint64(st.Blocks),
		Mtime:      statxTimestamp(st.Mtim),
		Ctime:      statxTimestamp(st.Ctim),
		Nlink:      uint32(st.Nlink),
		Dev_major:  unix.Major(st.Dev),
		Dev_minor:  unix.Minor(st.Dev),
		Rdev_major: unix.Major(st.Rdev),
		Rdev_minor: unix.Minor(st.Rdev),
	}, nil
}

func statxTimestamp(t unix.Timespec) unix.StatxTimestamp {
	sec, nsec := t.Unix()
	return unix.StatxTimestamp{Sec: sec, Nsec: uint32(nsec)}
}

// fileTypes maps Linux's file type numbers to the mode bits of package fs.
var fileTypes = [16]fs.FileMode{
	unix.DT_DIR: fs.ModeDir, unix.DT_LNK: fs.ModeSymlink, unix.DT_FIFO: fs.ModeNamedPipe, unix.DT_SOCK: fs.ModeSocket,
	unix.DT_BLK: fs.ModeDevice, unix.DT_CHR: fs.ModeDevice | fs.ModeCharDevice,
}

// modeOf converts a Linux file mode to an fs.FileMode.
func modeOf(raw uint16) fs.FileMode {
	fileType := fileTypes[raw>>12] // the top four bits
	mode := fileType | fs.FileMode(raw).Perm()
	if raw&unix.S_ISVTX != 0 {
		mode |= fs.ModeSticky
	}
	if raw&unix.S_ISGID != 0 {
		mode |= fs.ModeSetgid
	}
	if raw&unix.S_ISUID != 0 {
		mode |= fs.ModeSetuid
	}
	return mode
}

// LinkCount returns the number of hard links to a file.
func LinkCount(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Nlink) }

// reliableCtime lists the file systems that update a file's ctime on the first write through mmap to a clean page.
var reliableCtime = []int64{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC}

// CtimeUnreliable reports whether programs can write to files of the tree without changing their ctime, as through mmap on ZFS, NFS and
// tmpfs. A round during which the programs are frozen then has to read all files.
func (s *Source) CtimeUnreliable() bool {
	dir, err := s.root.Open(".")
	if err != nil {
		return true // assume the worst
	}
	defer dir.Close()

	var fsInfo unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &fsInfo); err != nil {
		return true
	}
	return !slices.Contains(reliableCtime, fsInfo.Type)
}

// flush writes the dirty pages of a file to the disk and waits for that.
func flush(f *os.File) error {
	const flags = unix.SYNC_FILE_RANGE_WAIT_BEFORE | unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER
	err := unix.SyncFileRange(int(f.Fd()), 0, 0, flags)
	if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EINVAL) {
		return f.Sync()
	}
	return err
}

// nextData returns the offset of the first data at or after offset, or math.MaxInt64 if only a hole follows.
func nextData(f *os.File, offset int64) int64 {
	next, err := unix.Seek(int(f.Fd()), offset, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return math.MaxInt64
	}
	return max(next, offset)
}

// CopySparse copies src to dst, preserving holes. dst must be empty.
func CopySparse(dst, src *os.File) error {
	info, err := src.Stat()
	if err != nil {
		return err
	}
	if err := dst.Truncate(info.Size()); err != nil {
		return err
	}
	if mayHideHoles(src, info) {
		return copyNonZero(dst, src)
	}

	var offset int64
	for offset < info.Size() {
		dataStart, err := src.Seek(offset, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return nil // there are only holes left
		}
		if err != nil {
			return err
		}
		dataEnd, err := src.Seek(dataStart, unix.SEEK_HOLE)
		if err != nil {
			return err
		}

		if err := copyRange(dst, src, dataStart, dataEnd); err != nil {
			return err
		}
		offset = dataEnd
	}
	return nil
}

// mayHideHoles reports whether a file has holes, and is on a file system that may report them as data, as fuse-overlayfs and NFS 3 do.
// The file's size alone would also match compressed files, for which a reflink is better than reading.
func mayHideHoles(f *os.File, info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || stat.Blocks*512 >= info.Size() {
		return false
	}

	var disk unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &disk) != nil {
		return false
	}
	return disk.Type == unix.FUSE_SUPER_MAGIC || disk.Type == unix.NFS_SUPER_MAGIC
}

// copyNonZero copies the blocks of src that have more than zeros to the same position in dst.
func copyNonZero(dst, src *os.File) error {
	buf, zeros := make([]byte, blockSize), make([]byte, blockSize)
	for offset := nextData(src, 0); offset != math.MaxInt64; offset = nextData(src, offset+blockSize) {
		n, readErr := src.ReadAt(buf, offset)
		if !bytes.Equal(buf[:n], zeros[:n]) {
			if _, err := dst.WriteAt(buf[:n], offset); err != nil {
				return err
			}
		}

		if errors.Is(readErr, io.EOF) {
			break
		}
		if readErr != nil {
			return readErr
		}
	}
	return nil
}

// copyRange copies a range of bytes to the same position in another file.
func copyRange(to, from *os.File, start, end int64) error {
	if _, err := from.Seek(start, io.SeekStart); err != nil {
		return err
	}
	if _, err := to.Seek(start, io.SeekStart); err != nil {
		return err
	}
	_, err := io.CopyN(to, from, end-start) // the file system may use a reflink
	return err
}

// readXattrs returns the extended attributes of a file or directory in the form of [Entry.Extended].
func readXattrs(f *os.File) (string, error) {
	all, err := xattrsOf(f)
	if err != nil || len(all) == 0 {
		return "", err
	}
	b, err := json.Marshal(all)
	return string(b), err
}

// xattrsOf returns the extended attributes of a file by name, except for localXattrs.
func xattrsOf(file *os.File) (map[string][]byte, error) {
	fd := int(file.Fd())
	names, err := listXattrs(fd)
	if err != nil {
		return nil, fmt.Errorf("cannot list extended attributes: %w", err)
	}
	if len(names) == 0 {
		return nil, nil
	}

	xattrs := map[string][]byte{}
	for _, name := range names {
		if name == "" || slices.Contains(localXattrs, name) {
			continue
		}

		value := make([]byte, maxXattrBytes)
		n, err := unix.Fgetxattr(fd, name, value)
		if err != nil {
			return nil, fmt.Errorf("cannot read extended attribute %s: %w", name, err)
		}
		xattrs[name] = value[:n]
	}
	return xattrs, nil
}

// maxXattrBytes is the most that the kernel returns as the list of a file's attributes, or as one value.
const maxXattrBytes = 64 << 10

// listXattrs returns the names of a file's extended attributes, or none if the file system does not support them.
func listXattrs(fd int) ([]string, error) {
	// Query the size first, so that a file without attributes needs no buffer.
	size, err := unix.Flistxattr(fd, nil)
	if size == 0 || errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	buf := make([]byte, maxXattrBytes)
	n, err := unix.Flistxattr(fd, buf)
	if err != nil {
		return nil, err
	}
	list := strings.TrimSuffix(string(buf[:n]), "\x00")
	return strings.Split(list, "\x00"), nil
}

// setXattrs replaces the extended attributes of the named entry in dir with those of e. It leaves localXattrs alone.
func setXattrs(dir *os.File, base string, e Entry) error {
	if e.isSpecial() {
		return nil
	}

	fd, err := unix.Openat(int(dir.Fd()), base, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	file := os.NewFile(uintptr(fd), base)
	defer file.Close()

	current, err := xattrsOf(file)
	if err != nil {
		return err
	}
	wanted := map[string][]byte{}
	if e.Extended != "" {
		if err := json.Unmarshal([]byte(e.Extended), &wanted); err != nil {
			return err
		}
	}
	return updateXattrs(fd, current, wanted)
}

// updateXattrs removes the extended attributes that are not wanted, and sets those that are missing or differ.
func updateXattrs(fd int, current, wanted map[string][]byte) error {
	for name := range current {
		if _, ok := wanted[name]; ok {
			continue
		}
		if err := unix.Fremovexattr(fd, name); err != nil {
			return fmt.Errorf("cannot remove extended attribute %s: %w", name, err)
		}
	}

	for name, value := range wanted {
		currentValue, ok := current[name]
		if ok && bytes.Equal(currentValue, value) {
			continue
		}
		if err := unix.Fsetxattr(fd, name, value, 0); err != nil {
			return fmt.Errorf("cannot set extended attribute %s: %w", name, err)
		}
	}
	return nil
}

// makeSpecial creates a named pipe or a device file.
func makeSpecial(dir *os.File, base string, e Entry) error {
	kind := uint32(unix.S_IFIFO)
	switch {
	case e.Mode&fs.ModeCharDevice != 0:
		kind = unix.S_IFCHR
	case e.Mode&fs.ModeDevice != 0:
		kind = unix.S_IFBLK
	}
	return unix.Mknodat(int(dir.Fd()), base, kind|0o600, int(e.Device))
}

// link creates a hard link, like linkat(2). The first directory and name identify the existing file, and the second pair the new link.
func link(from *os.File, base string, to *os.File, as string) error {
	err := unix.Linkat(int(from.Fd()), base, int(to.Fd()), as, 0)
	if err != nil {
		return &os.LinkError{Op: "link", Old: base, New: as, Err: err}
	}
	return nil
}

// SyncFS flushes the whole file system of root to its disk, with syncfs(2).
func SyncFS(root *os.Root) error {
	f, err := root.Open(".")
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Syncfs(int(f.Fd()))
}

// exchange swaps the names of two directories atomically, with renameat2(2).
func exchange(root *os.Root, a, b string) error {
	f, err := root.Open(".")
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Renameat2(int(f.Fd()), a, int(f.Fd()), b, unix.RENAME_EXCHANGE)
}
