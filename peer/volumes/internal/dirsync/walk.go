package dirsync

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path"
	"syscall"

	"github.com/cespare/xxhash/v2"

	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// errMoved says that a name refers to another file than when it was scanned, or that the file changed while it was read.
var errMoved = errors.New("the file was moved or replaced")

// visitor is called by walk for each path. base is the name within dir, and name is the path from the root.
type visitor func(dir *directory, base, name string, st fileStat) error

// walk calls visit for each path of a tree that is synced, a directory before its contents. Unless quiescent is set, programs may write
// to the tree, and names that vanish are skipped.
func walk(root *os.Root, quiescent bool, visit visitor) error {
	top, err := openTop(root)
	if err != nil {
		return err
	}
	defer top.close()
	return visitOne(top, ".", quiescent, visit)
}

func visitOne(dir *directory, base string, quiescent bool, visit visitor) error {
	st, err := dir.stat(base)
	if err != nil || st.omitted() {
		return err
	}
	if err := visit(dir, base, path.Join(dir.name, base), st); err != nil || !st.Mode.IsDir() || st.mount {
		return err
	}
	below, err := dir.enter(base, st.id)
	if err != nil {
		return err
	}
	defer below.close()
	names, err := below.list()
	if err != nil {
		return err
	}
	for _, base := range names {
		if err := visitOne(below, base, quiescent, visit); err != nil && (quiescent || !isMoved(err)) {
			return err
		}
	}
	return nil
}

// isMoved reports whether err means that a name has vanished or refers to something else now. That is normal while programs write.
func isMoved(err error) bool {
	for _, e := range []error{errMoved, syscall.ENOENT, syscall.ENOTDIR, syscall.ELOOP, syscall.EISDIR, syscall.EINVAL, syscall.ENXIO} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// FreeBytes returns how many bytes are free on the file system of root, or 0 if that cannot be found out.
func FreeBytes(root *os.Root) int64 {
	room, err := disk.RoomAt(root.Name())
	if err != nil {
		return 0
	}
	return room.Free
}

// Attributes returns the [Entry] of the path name below root, without ID and Link. Nobody may write to the file meanwhile.
func Attributes(root *os.Root, name string) (Entry, error) {
	f, err := root.Open(path.Dir(name))
	if err != nil {
		return Entry{}, err
	}
	defer f.Close()
	dir := &directory{file: f, name: path.Dir(name)}
	st, err := dir.stat(path.Base(name))
	if err != nil {
		return Entry{}, err
	}
	e, err := dir.entry(path.Base(name), st)
	e.ID, e.Link = 0, ""
	return e, err
}

// Fingerprint returns a hash of the paths, inode numbers and ctimes of a tree, which differs after any change below its root. It reads no
// file contents.
func Fingerprint(root *os.Root) (string, error) {
	sum := xxhash.New()
	err := walk(root, true, func(_ *directory, _, name string, st fileStat) error {
		if name == "." {
			st.ctime = 0 // renaming the root changes its ctime, but not the tree
		}
		// The device number is left out, since it can change at a reboot.
		b := binary.AppendVarint(binary.AppendUvarint([]byte(name+"\x00"), st.inode), st.ctime)
		_, err := sum.Write(b)
		return err
	})
	return fmt.Sprintf("%016x", sum.Sum64()), err
}
