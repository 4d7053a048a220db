package snapshot

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

const bufferSize = 256 << 10

// writeFileSynced replaces a file with what fill writes, and syncs it. After an error the file does not exist.
func writeFileSynced(root *os.Root, name string, fill func(io.Writer) error) error {
	if err := erase.File(erase.Scratch, root, name); err != nil {
		return err
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}

	writeErr := fillAndSync(f, fill)
	closeErr := f.Close()
	if err := errors.Join(writeErr, closeErr); err != nil {
		return errors.Join(err, erase.File(erase.Scratch, root, name))
	}
	return nil
}

// fillAndSync lets fill write to f through a buffer, and makes the data durable.
func fillAndSync(f *os.File, fill func(io.Writer) error) error {
	out := bufio.NewWriterSize(f, 64<<10)
	if err := fill(out); err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return err
	}
	return f.Sync()
}

// writeTable writes an sstable with the keys that fill adds, and meta as JSON. meta is encoded last, so fill may still change it.
func writeTable(out io.Writer, meta any, fill func(*sstable.Writer) error) error {
	w := sstable.NewWriter(out)
	if err := fill(w); err != nil {
		return err
	}
	b, err := json.Marshal(meta)
	if err != nil {
		return err
	}
	return w.Close(b)
}

func createTable(root *os.Root, name string, meta any, fill func(*sstable.Writer) error) error {
	return writeFileSynced(root, name, func(out io.Writer) error { return writeTable(out, meta, fill) })
}

// tables is a stack of sstables together with their open files.
type tables struct {
	sstable.Stack
	files []*os.File
}

// open adds the sstable in a file at the bottom of the stack, and decodes its JSON metadata into meta unless that is nil.
func (t *tables) open(root *os.Root, name string, meta any) error {
	f, err := root.Open(name)
	if err != nil {
		return err
	}
	return t.add(f, name, meta)
}

// add adds the sstable in an open file at the bottom of the stack, and decodes its JSON metadata into meta unless that is
// nil. It takes ownership of f, even if it fails.
func (t *tables) add(f *os.File, name string, meta any) error {
	t.files = append(t.files, f)

	info, err := f.Stat()
	if err != nil {
		return err
	}
	table, err := sstable.Open(f, info.Size())
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	if meta != nil {
		if err := json.Unmarshal(table.Meta, meta); err != nil {
			return unreadableError(name, err)
		}
	}
	t.Stack = append(t.Stack, table)
	return nil
}

func (t *tables) close() {
	for _, f := range t.files {
		_ = f.Close() // it was only read
	}
	t.Stack = nil
	t.files = nil
}

// tableAt returns a stack that has only the table at the given position.
func tableAt(stack sstable.Stack, rank int) sstable.Stack { return stack[rank : rank+1] }

// writeJSON atomically replaces the file name with an empty sstable whose metadata is value, which gives the JSON a checksum. It writes
// to the file temp first.
func writeJSON(root *os.Root, temp, name string, value any) error {
	if err := createTable(root, temp, value, func(*sstable.Writer) error { return nil }); err != nil {
		return err
	}
	return root.Rename(temp, name)
}

func readJSON(root *os.Root, name string, value any) error {
	var t tables
	defer t.close()
	return t.open(root, name, value)
}

// unreadableError returns the error for a file that cannot be decoded: an ErrDamaged, unless a system call
// failed with another error than EIO.
func unreadableError(name string, err error) error {
	var errno syscall.Errno
	if errors.As(err, &errno) && errno != syscall.EIO {
		return err
	}
	return fmt.Errorf("%w: its file %s cannot be read: %s", ErrDamaged, name, err.Error())
}

func syncFile(root *os.Root, name string) error {
	f, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// listDir returns the names in a directory, or none if it does not exist.
func listDir(root *os.Root, name string) ([]string, error) {
	dir, err := root.Open(name)
	if err != nil {
		return nil, ignoreNotExist(err)
	}
	defer dir.Close()
	return dir.Readdirnames(-1)
}

func exists(root *os.Root, name string) (bool, error) {
	_, err := root.Lstat(name)
	return err == nil, ignoreNotExist(err)
}

// isMissing reports whether a file is known not to exist. It returns false after any other error.
func isMissing(root *os.Root, name string) bool {
	_, err := root.Lstat(name)
	return errors.Is(err, fs.ErrNotExist)
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
