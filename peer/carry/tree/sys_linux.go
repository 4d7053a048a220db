package tree

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// identify returns the number of an inode, what it says of a name, and when it was last changed.
func identify(info fs.FileInfo) (id uint64, e Entry, changed int64) {
	st := info.Sys().(*syscall.Stat_t)
	e = Entry{Mode: info.Mode(), UID: st.Uid, GID: st.Gid, Modified: info.ModTime().UnixNano()}
	if info.Mode().IsRegular() {
		e.Size = st.Size
	}
	if info.Mode()&fs.ModeDevice != 0 {
		e.Device = st.Rdev
	}
	return st.Ino, e, st.Ctim.Nano()
}

// Links returns how many names a file has.
func Links(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Nlink) }

// mappable are the file systems that change the ctime of a file when the first write goes to a mapped page that was on
// the disk.
var mappable = []int64{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC}

// blind reports whether programs may have written to files without a trace in their inodes.
func (s *Source) blind() bool {
	f, err := s.root.Open(".")
	if err != nil {
		return true
	}
	defer f.Close()
	var on unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &on) != nil || !slices.Contains(mappable, on.Type)
}

// flush writes the changed pages of a file to the disk.
func flush(f *os.File) error {
	err := unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE|unix.SYNC_FILE_RANGE_WAIT_AFTER)
	if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EINVAL) {
		return f.Sync()
	}
	return err
}

// hole reports whether a part of a file takes no room on the disk, and so reads as zeros.
func hole(f *os.File, offset, size int64) bool {
	next, err := unix.Seek(int(f.Fd()), offset, unix.SEEK_DATA)
	return errors.Is(err, unix.ENXIO) || err == nil && next >= offset+size
}

// Copy copies a file to an empty one, and leaves out the holes.
func Copy(to, from *os.File) error {
	info, err := from.Stat()
	if err == nil {
		err = to.Truncate(info.Size())
	}
	for at := int64(0); err == nil && at < info.Size(); {
		var begin int64
		if begin, err = from.Seek(at, unix.SEEK_DATA); errors.Is(err, unix.ENXIO) {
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
			_, err = io.CopyN(to, from, at-begin) // the file system may share the data
		}
	}
	return err
}

// unsent are extended attributes that belong to the machine.
var unsent = []string{"security.selinux", "system.nfs4_acl"}

// extended returns the extended attributes of a file or directory.
func extended(dir *os.Root, base string, mode fs.FileMode) (string, error) {
	if !mode.IsRegular() && !mode.IsDir() {
		return "", nil
	}
	f, err := dir.OpenFile(base, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	all, err := attributesOf(f)
	if err != nil || len(all) == 0 {
		return "", err
	}
	b, err := json.Marshal(all)
	return string(b), err
}

func attributesOf(f *os.File) (map[string][]byte, error) {
	n, err := unix.Flistxattr(int(f.Fd()), nil)
	if n == 0 || errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	names := make([]byte, 64<<10) // the most that the kernel returns
	if err == nil {
		n, err = unix.Flistxattr(int(f.Fd()), names)
	}
	if err != nil {
		return nil, fmt.Errorf("list its extended attributes: %w", err)
	}
	all := map[string][]byte{}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names[:n]), "\x00"), "\x00") {
		if name == "" || name == unsent[0] || name == unsent[1] {
			continue
		}
		value := make([]byte, 64<<10) // likewise
		n, err := unix.Fgetxattr(int(f.Fd()), name, value)
		if err != nil {
			return nil, fmt.Errorf("read its extended attribute %s: %w", name, err)
		}
		all[name] = value[:n]
	}
	return all, nil
}

// extend gives a file or directory the extended attributes of e, and no others.
func extend(dir *os.File, base string, e Entry) error {
	if !e.Mode.IsRegular() && !e.Mode.IsDir() {
		return nil
	}
	fd, err := unix.Openat(int(dir.Fd()), base, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), base)
	defer f.Close()
	has, err := attributesOf(f)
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
				return fmt.Errorf("remove its extended attribute %s: %w", name, err)
			}
		}
	}
	for name, value := range want {
		if string(has[name]) == string(value) && has[name] != nil {
			continue
		}
		if err := unix.Fsetxattr(fd, name, value, 0); err != nil {
			return fmt.Errorf("give it the extended attribute %s: %w", name, err)
		}
	}
	return nil
}

// makeSpecial makes a pipe or a device.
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

// setTime sets when a name was modified, and not where it leads.
func setTime(dir *os.File, base string, modified int64) error {
	at := unix.NsecToTimespec(modified)
	return unix.UtimesNanoAt(int(dir.Fd()), base, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
}

// link makes as in the directory to another link to a file in from.
func link(from *os.File, base string, to *os.File, as string) error {
	err := unix.Linkat(int(from.Fd()), base, int(to.Fd()), as, 0)
	if err != nil {
		return &os.LinkError{Op: "link", Old: base, New: as, Err: err}
	}
	return nil
}

// Sync writes all that was written to the file system of root to its disk.
func Sync(root *os.Root) error {
	f, err := root.Open(".")
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Syncfs(int(f.Fd()))
}

// Swap gives each of two directories the name of the other one, at once.
func Swap(root *os.Root, a, b string) error {
	f, err := root.Open(".")
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Renameat2(int(f.Fd()), a, int(f.Fd()), b, unix.RENAME_EXCHANGE)
}
