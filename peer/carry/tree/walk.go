package tree

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"
)

// errMoved says that a name stands for another file by now.
var errMoved = errors.New("the name stands for another file by now")

// visitor is told of a name. Base is the name in dir.
type visitor func(dir *os.Root, base, name string, info fs.FileInfo) error

// walk calls visit for each name in a tree, but for sockets: first for directories, and then for what is in them. Unless
// still, programs may write to the tree, and names that vanish are left out.
func walk(root *os.Root, still bool, visit visitor) error {
	info, err := root.Lstat(".")
	if err == nil {
		err = visit(root, ".", ".", info)
	}
	if err != nil {
		return err
	}
	return walkBelow(root, ".", still, visit)
}

func walkBelow(dir *os.Root, at string, still bool, visit visitor) error {
	names, err := namesIn(dir)
	if err != nil {
		return err
	}
	for _, base := range names {
		err := visitOne(dir, base, path.Join(at, base), still, visit)
		if err != nil && (still || !moved(err)) {
			return err
		}
	}
	return nil
}

func visitOne(dir *os.Root, base, name string, still bool, visit visitor) error {
	info, err := dir.Lstat(base)
	if err != nil || info.Mode()&fs.ModeSocket != 0 {
		return err
	}
	if err := visit(dir, base, name, info); err != nil || !info.IsDir() {
		return err
	}
	below, err := dir.OpenRoot(base)
	if err != nil {
		if now, fault := dir.Lstat(base); fault != nil || !now.IsDir() { // package os has an error of its own for that
			err = errMoved
		}
		return err
	}
	defer below.Close()
	return walkBelow(below, name, still, visit)
}

func namesIn(dir *os.Root) ([]string, error) {
	f, err := dir.Open(".")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(-1)
	slices.Sort(names)
	return names, err
}

// moved reports whether a name has gone or is something else now. This is usual while programs write.
func moved(err error) bool {
	for _, e := range []error{errMoved, syscall.ENOENT, syscall.ENOTDIR, syscall.ELOOP, syscall.EISDIR, syscall.EINVAL, syscall.ENXIO} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// Free returns how many bytes the disk of root has free.
func Free(root *os.Root) int64 {
	var disk unix.Statfs_t
	if unix.Statfs(root.Name(), &disk) != nil {
		return 0
	}
	return int64(disk.Bavail * uint64(disk.Bsize))
}

// Attributes returns what the tree at root has of a file, to which nobody writes, apart from its content and ID.
func Attributes(root *os.Root, name string) (e Entry, err error) {
	info, err := root.Lstat(name)
	if err != nil {
		return e, err
	}
	_, e, _ = identify(info)
	e.Extended, err = extended(root, name, info.Mode())
	return e, err
}

// Mark returns a text that is another one after any change below the root of the tree. It does not read the files.
func Mark(root *os.Root) (string, error) {
	sum := xxhash.New()
	err := walk(root, true, func(_ *os.Root, _, name string, info fs.FileInfo) error {
		id, _, changed := identify(info)
		if name == "." {
			changed = 0 // the tree can get another name
		}
		b := binary.AppendVarint(binary.AppendUvarint([]byte(name+"\x00"), id), changed)
		_, err := sum.Write(b)
		return err
	})
	return fmt.Sprintf("%016x", sum.Sum64()), err
}
