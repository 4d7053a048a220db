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

// Values for the arguments that state whether a tree is quiescent.
const (
	writersRunning = false
	writersStopped = true
)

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

// visitOne calls visit for the name base in dir, and then for everything below it.
func visitOne(dir *directory, base string, quiescent bool, visit visitor) error {
	st, err := dir.stat(base)
	if err != nil {
		return err
	}
	if st.omitted() {
		return nil
	}

	if err := visit(dir, base, path.Join(dir.name, base), st); err != nil {
		return err
	}
	if !st.canDescend() {
		return nil
	}

	subdir, err := dir.enter(base, st.id)
	if err != nil {
		return err
	}
	defer subdir.close()
	children, err := subdir.list()
	if err != nil {
		return err
	}

	for _, child := range children {
		err := visitOne(subdir, child, quiescent, visit)
		if err != nil && !isExpectedChange(err, quiescent) {
			return err
		}
	}
	return nil
}

// isExpectedChange reports whether err only means that a running program has changed a file.
// In a quiescent tree, no change is expected.
func isExpectedChange(err error, quiescent bool) bool {
	if err == nil || quiescent {
		return false
	}
	return isMoved(err)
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
	parent, err := root.Open(path.Dir(name))
	if err != nil {
		return Entry{}, err
	}
	defer parent.Close()

	dir := &directory{file: parent, name: path.Dir(name)}
	base := path.Base(name)
	st, err := dir.stat(base)
	if err != nil {
		return Entry{}, err
	}

	entry, err := dir.entry(base, st)
	entry.ID = 0
	entry.Link = ""
	return entry, err
}

// Fingerprint returns a hash of the paths, inode numbers and ctimes of a tree, which differs after any change below its root. It reads no
// file contents.
func Fingerprint(root *os.Root) (string, error) {
	sum := newFingerprint()
	err := walk(root, writersStopped, func(_ *directory, _, name string, st fileStat) error {
		sum.add(name, st)
		return nil
	})
	return sum.String(), err
}

// A fingerprint computes the result of [Fingerprint] during a walk.
type fingerprint struct{ digest *xxhash.Digest }

func newFingerprint() fingerprint { return fingerprint{xxhash.New()} }

func (f fingerprint) add(name string, st fileStat) {
	if name == "." {
		st.ctime = 0 // renaming the root changes its ctime, but not the tree
	}

	// The device number is left out, since it can change at a reboot.
	record := []byte(name + "\x00")
	record = binary.AppendUvarint(record, st.inode)
	record = binary.AppendVarint(record, st.ctime)
	_, _ = f.digest.Write(record) // cannot fail
}

func (f fingerprint) String() string { return fmt.Sprintf("%016x", f.digest.Sum64()) }
