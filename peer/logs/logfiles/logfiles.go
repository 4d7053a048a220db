// Package logfiles keeps a log in numbered files of a bounded size, and drops the oldest. It stores the events and the request log.
//
// Each line has a checksum, a time and a text. Readers leave out damaged lines, so a crash costs only what was being written. Several
// processes can append to one log, as an old agent and its successor do.
package logfiles

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// A Dir is the directory of one log. Calls of Append must not overlap; the other methods are safe for concurrent use.
type Dir struct {
	Path      string
	Pattern   string // makes the name of a file from its number, such as "%08d.events"
	FileBytes int64  // the limit of one file, unless a single Append has more
	MaxBytes  int64  // the limit of all files
	Sync      bool   // Append waits until the lines are on the disk

	files []File // as of the last Append
}

// A File is one file of a log. Only the last one grows.
type File struct {
	Number int
	Size   int64
}

// PathOf returns the path of the file with that number.
func (d *Dir) PathOf(number int) string { return filepath.Join(d.Path, fmt.Sprintf(d.Pattern, number)) }

// List returns the files by number, which is also the order of their lines. The directory need not exist.
func (d *Dir) List() (all []File, err error) {
	entries, err := os.ReadDir(d.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		var f File
		if _, err := fmt.Sscanf(e.Name(), d.Pattern, &f.Number); err != nil || !e.Type().IsRegular() {
			continue
		}
		if info, err := e.Info(); err == nil { // otherwise it was just removed
			f.Size = info.Size()
			all = append(all, f)
		}
	}
	slices.SortFunc(all, func(a, b File) int { return cmp.Compare(a.Number, b.Number) })
	return all, err
}

// Append writes lines that [AppendLine] has made to the last file. If the disk is full, it writes none. The directory has to exist.
func (d *Dir) Append(lines []byte) error {
	lock, err := os.Open(d.Path)
	if err != nil {
		return err
	}
	defer lock.Close()
	_ = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX) // where directories have no locks, as on NFS, a log without one is better than none
	last, err := d.makeRoom(int64(len(lines)))
	if err != nil {
		return err
	}
	f, err := os.OpenFile(d.PathOf(last.Number), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	n, err := f.Write(lines)
	if disk.IsFull(err) && f.Truncate(last.Size) == nil { // otherwise the next try would repeat some lines
		n = 0
	}
	last.Size += int64(n)
	if d.Sync {
		err = errors.Join(err, f.Sync())
	}
	return errors.Join(err, f.Close())
}

// makeRoom returns the file for the next size bytes, and removes the oldest files if all would be too large.
func (d *Dir) makeRoom(size int64) (_ *File, err error) {
	if !d.isCurrent() {
		d.files, err = d.List()
		if err != nil {
			return nil, err
		}
	}
	total := size
	for _, f := range d.files {
		total += f.Size
	}
	for len(d.files) > 1 && total > d.MaxBytes {
		if err := os.Remove(d.PathOf(d.files[0].Number)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		total -= d.files[0].Size
		d.files = d.files[1:]
	}
	if len(d.files) == 0 {
		d.files = []File{{Number: 1}}
	}
	if last := d.files[len(d.files)-1]; last.Size > 0 && last.Size+size > d.FileBytes {
		d.files = append(d.files, File{Number: last.Number + 1})
	}
	return &d.files[len(d.files)-1], nil
}

// isCurrent reports whether the log still ends where the last Append has left it.
func (d *Dir) isCurrent() bool {
	if len(d.files) == 0 {
		return false
	}
	last := d.files[len(d.files)-1]
	if info, err := os.Stat(d.PathOf(last.Number)); err != nil || info.Size() != last.Size {
		return false
	}
	_, err := os.Stat(d.PathOf(last.Number + 1))
	return errors.Is(err, fs.ErrNotExist)
}
