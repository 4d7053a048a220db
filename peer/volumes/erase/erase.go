// Package erase is the only place where the contents of a volume, of a copy or of its snapshots are deleted or overwritten.
//
// Every caller has to give a [Reason], and only this package defines reasons. Data to which none applies must be set aside under another
// name instead. The linter forbids the other packages below peer/volumes to call os.Remove and its relatives.
package erase

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// A Reason says why data may be destroyed. The zero Reason allows nothing.
type Reason struct{ why string }

// The reasons that need no evidence: the caller knows from its situation that they apply.
var (
	// UserRequested is for data that a user has explicitly asked to remove. Package trash keeps it for a day first, if it can.
	UserRequested = Reason{"requested by a user"}
	// Expired is for deleted data that package trash has kept long enough, or whose disk space is needed.
	Expired = Reason{"deleted by a user, and no longer kept"}
	// Replicated is for data of a copy that an update from its primary replaces, after the history has saved them.
	Replicated = Reason{"replaced by an update from the primary"}
	// Superseded is for data that a move has left behind, once package ancestry has proved that the data which replaces it is a later state.
	Superseded = Reason{"a later state of the same data replaces it"}
	// Pruned is for old snapshots that the retention policy gives up.
	Pruned = Reason{"expired under the retention policy"}
	// Unfinished is for the partial data of a transfer that never completed.
	Unfinished = Reason{"the transfer was never finished"}
	// Scratch is for files that hold no data of their own: metadata, temporary files, and extra hard links to files that stay.
	Scratch = Reason{"it has no data of its own"}
)

// Identical returns the reason to destroy data of which another machine has an identical copy. The argument is the number of differences
// that a comparison found; unless it is 0, the result allows nothing. The comparison must just have read both disks: a stored fingerprint
// or a record is no proof.
func Identical(differing int) Reason {
	if differing != 0 {
		return Reason{}
	}
	return Reason{"another node has an identical copy"}
}

// Valid reports whether the reason allows data to be destroyed.
func (r Reason) Valid() bool { return r.why != "" }

// String returns the reason as a clause.
func (r Reason) String() string { return r.why }

// The errors with which the functions of this package refuse to destroy data.
var (
	ErrNoReason = errors.New("refusing to delete data without a reason")
	ErrMounted  = errors.New("another file system is mounted there")
)

// Do calls destroy, which deletes or overwrites data, if the reason is valid. Otherwise it returns [ErrNoReason], prefixed with what.
func Do(why Reason, what string, destroy func() error) error {
	if !why.Valid() {
		return fmt.Errorf("%s: %w", what, ErrNoReason)
	}
	return destroy()
}

// File removes a file or an empty directory. It is no error if name does not exist.
func File(why Reason, root *os.Root, name string) error {
	return Do(why, name, func() error {
		err := root.Remove(name)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// Tree removes name and everything below it. It removes nothing if a file system is mounted in there. It is no error if name does not
// exist.
func Tree(why Reason, root *os.Root, name string) error {
	if info, err := root.Lstat(name); err != nil || !info.IsDir() {
		return File(why, root, name)
	}
	return Dir(why, filepath.Join(root.Name(), name), func() error { return root.RemoveAll(name) })
}

// Dir calls destroy to remove a directory, for example through the container engine. Like [Do], it requires a valid
// reason. It fails with [ErrMounted] if a file system is mounted at or below dir.
func Dir(why Reason, dir string, destroy func() error) error {
	return Do(why, dir, func() error {
		points, err := mountinfo.PointsIn(dir)
		if err != nil {
			return err
		}
		if len(points) > 0 {
			return fmt.Errorf("%s: %w", filepath.Join(dir, points[0]), ErrMounted)
		}
		return destroy()
	})
}
