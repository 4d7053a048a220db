package dirsync

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path"
	"syscall"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"
)

// errMoved says that a name stands for another file by now.
var errMoved = errors.New("the name stands for another file by now")

// visitor is told of a name. Base is the name in dir.
type visitor func(dir *directory, base, name string, st fileStat) error

// walk calls visit for each name in a tree that a copy has: first for directories, and then for what is in them. Unless
// still, programs may write to the tree, and names that vanish are left out.
func walk(root *os.Root, still bool, visit visitor) error {
	top, err := openTop(root)
	if err != nil {
		return err
	}
	defer top.close()
	return visitOne(top, ".", still, visit)
}

func visitOne(dir *directory, base string, still bool, visit visitor) error {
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
		if err := visitOne(below, base, still, visit); err != nil && (still || !isMoved(err)) {
			return err
		}
	}
	return nil
}

// isMoved reports whether a name has gone or is something else now. This is usual while programs write.
func isMoved(err error) bool {
	for _, e := range []error{errMoved, syscall.ENOENT, syscall.ENOTDIR, syscall.ELOOP, syscall.EISDIR, syscall.EINVAL, syscall.ENXIO} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// FreeBytes returns how many bytes the disk of root has free.
func FreeBytes(root *os.Root) int64 {
	var disk unix.Statfs_t
	if unix.Statfs(root.Name(), &disk) != nil {
		return 0
	}
	return int64(disk.Bavail * uint64(disk.Bsize))
}

// Attributes returns what the tree at root has of a file, to which nobody writes, apart from its content and ID.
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

// Fingerprint returns a text that is another one after any change below the root of the tree. It does not read the files.
func Fingerprint(root *os.Root) (string, error) {
	sum := xxhash.New()
	err := walk(root, true, func(_ *directory, _, name string, st fileStat) error {
		if name == "." {
			st.ctime = 0 // the tree can get another name
		}
		b := binary.AppendVarint(binary.AppendUvarint([]byte(name+"\x00"), st.inode), st.ctime) // devices get other numbers at a boot
		_, err := sum.Write(b)
		return err
	})
	return fmt.Sprintf("%016x", sum.Sum64()), err
}
