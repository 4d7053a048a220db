package dirsync

import (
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

// statAt returns the fileStat of the name base in the directory f, or of f itself if base is empty. It does not set the field id. With
// cached, the server of a network file system is not contacted.
func statAt(f *os.File, base string, cached bool) (fileStat, error) {
	flags, sync := unix.AT_SYMLINK_NOFOLLOW|unix.AT_NO_AUTOMOUNT|unix.AT_EMPTY_PATH, unix.AT_STATX_SYNC_AS_STAT
	if cached {
		sync = unix.AT_STATX_DONT_SYNC
	}
	var x unix.Statx_t
	err := unix.Statx(int(f.Fd()), base, flags|sync, unix.STATX_BASIC_STATS, &x)
	if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) { // before Linux 4.11, or under an old seccomp filter
		x, err = oldStat(f, base, flags)
	}
	if errors.Is(err, unix.EINTR) {
		return statAt(f, base, cached)
	}
	if err != nil {
		return fileStat{}, err
	}
	st := fileStat{
		Entry:  Entry{Mode: modeOf(x.Mode), UID: x.Uid, GID: x.Gid, Modified: EncodeTime(time.Unix(x.Mtime.Sec, int64(x.Mtime.Nsec)))},
		device: unix.Mkdev(x.Dev_major, x.Dev_minor), inode: x.Ino, linked: x.Nlink > 1,
		ctime: x.Ctime.Sec*1e9 + int64(x.Ctime.Nsec), allocated: int64(x.Blocks) * 512,
		mount: x.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0, mountKnown: x.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT != 0,
	}
	if st.Mode.IsRegular() {
		st.Size = int64(x.Size)
	}
	if st.Mode&fs.ModeDevice != 0 {
		st.Device = unix.Mkdev(x.Rdev_major, x.Rdev_minor)
	}
	return st, nil
}

// oldStat emulates statx(2) with fstatat(2).
func oldStat(f *os.File, base string, flags int) (unix.Statx_t, error) {
	var st unix.Stat_t
	err := unix.Fstatat(int(f.Fd()), base, &st, flags)
	stamp := func(t unix.Timespec) unix.StatxTimestamp {
		sec, nsec := t.Unix()
		return unix.StatxTimestamp{Sec: sec, Nsec: uint32(nsec)}
	}
	return unix.Statx_t{
		Mode: uint16(st.Mode), Uid: st.Uid, Gid: st.Gid, Ino: st.Ino, Size: uint64(st.Size), Blocks: uint64(st.Blocks),
		Mtime: stamp(st.Mtim), Ctime: stamp(st.Ctim), Nlink: uint32(st.Nlink),
		Dev_major: unix.Major(st.Dev), Dev_minor: unix.Minor(st.Dev), Rdev_major: unix.Major(st.Rdev), Rdev_minor: unix.Minor(st.Rdev),
	}, err
}

// fileTypes maps Linux's file type numbers to the mode bits of package fs.
var fileTypes = [16]fs.FileMode{
	unix.DT_DIR: fs.ModeDir, unix.DT_LNK: fs.ModeSymlink, unix.DT_FIFO: fs.ModeNamedPipe, unix.DT_SOCK: fs.ModeSocket,
	unix.DT_BLK: fs.ModeDevice, unix.DT_CHR: fs.ModeDevice | fs.ModeCharDevice,
}

func modeOf(raw uint16) fs.FileMode {
	mode := fileTypes[raw>>12] | fs.FileMode(raw)&fs.ModePerm
	for i, bit := range [...]fs.FileMode{fs.ModeSticky, fs.ModeSetgid, fs.ModeSetuid} {
		if raw&(unix.S_ISVTX<<i) != 0 {
			mode |= bit
		}
	}
	return mode
}

// Links returns the number of hard links to a file.
func Links(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Nlink) }

// reliableCtime lists the file systems that update a file's ctime on the first write through mmap to a clean page.
var reliableCtime = []int64{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC}

// CtimeUnreliable reports whether programs can write to files of the tree without changing their ctime, as through mmap on ZFS, NFS and
// tmpfs. A round during which the programs are frozen then has to read all files.
func (s *Source) CtimeUnreliable() bool {
	f, err := s.root.Open(".")
	if err != nil {
		return true
	}
	defer f.Close()
	var on unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &on) != nil || !slices.Contains(reliableCtime, on.Type)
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

// CopySparse copies the file from to the empty file to, and preserves holes.
func CopySparse(to, from *os.File) error {
	info, err := from.Stat()
	if err == nil {
		err = to.Truncate(info.Size())
	}
	for at := int64(0); err == nil && at < info.Size(); {
		var begin int64
		begin, err = from.Seek(at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return nil // there are only holes left
		}
		if err == nil {
			at, err = from.Seek(begin, unix.SEEK_HOLE)
		}
		for _, f := range []*os.File{from, to} {
			if err == nil {
				_, err = f.Seek(begin, io.SeekStart)
			}
		}
		if err == nil {
			_, err = io.CopyN(to, from, at-begin) // the file system may use a reflink
		}
	}
	return err
}

// localXattrs are the extended attributes that are specific to a machine, and so are not synced.
var localXattrs = []string{"security.selinux", "system.nfs4_acl"}

// readXattrs returns the extended attributes of a file or directory in the form of [Entry.Extended].
func readXattrs(f *os.File) (string, error) {
	all, err := xattrsOf(f)
	if err != nil || len(all) == 0 {
		return "", err
	}
	b, err := json.Marshal(all)
	return string(b), err
}

func xattrsOf(f *os.File) (map[string][]byte, error) {
	n, err := unix.Flistxattr(int(f.Fd()), nil)
	if n == 0 || errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	names := make([]byte, 64<<10) // the most that the kernel returns
	if err == nil {
		n, err = unix.Flistxattr(int(f.Fd()), names)
	}
	if err != nil {
		return nil, fmt.Errorf("list extended attributes: %w", err)
	}
	all := map[string][]byte{}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names[:n]), "\x00"), "\x00") {
		if name == "" || name == localXattrs[0] || name == localXattrs[1] {
			continue
		}
		value := make([]byte, 64<<10) // the largest value that the kernel returns
		n, err := unix.Fgetxattr(int(f.Fd()), name, value)
		if err != nil {
			return nil, fmt.Errorf("read extended attribute %s: %w", name, err)
		}
		all[name] = value[:n]
	}
	return all, nil
}

// setXattrs gives the file or directory base in dir exactly the extended attributes of e. It leaves localXattrs alone.
func setXattrs(dir *os.File, base string, e Entry) error {
	if !e.Mode.IsRegular() && !e.Mode.IsDir() {
		return nil
	}
	fd, err := unix.Openat(int(dir.Fd()), base, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), base)
	defer f.Close()
	has, err := xattrsOf(f)
	if err != nil {
		return err
	}
	want := map[string][]byte{}
	if e.Extended != "" {
		if err := json.Unmarshal([]byte(e.Extended), &want); err != nil {
			return err
		}
	}
	for name := range has {
		if _, ok := want[name]; !ok {
			if err := unix.Fremovexattr(fd, name); err != nil {
				return fmt.Errorf("remove extended attribute %s: %w", name, err)
			}
		}
	}
	for name, value := range want {
		if string(has[name]) == string(value) && has[name] != nil {
			continue
		}
		if err := unix.Fsetxattr(fd, name, value, 0); err != nil {
			return fmt.Errorf("set extended attribute %s: %w", name, err)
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

// link creates as in the directory to, as a hard link to the file base in the directory from.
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
