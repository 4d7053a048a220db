// Package erase is the one place where the contents of a volume, of a copy or of a history are deleted or overwritten.
//
// Whoever wants that has to give a [Reason], and there are only those of this package. Data for which none holds are set aside
// under another name. The linter forbids the packages that handle volumes to remove files in any other way.
package erase

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/exitae337/orchestergo/peer/volume/mounts"
)

// A Reason says why data may go. The zero Reason allows nothing.
type Reason struct{ why string }

// The reasons that need no proof beyond what the caller does.
var (
	// Named is for data whose removal a person has asked for.
	Named = Reason{"a person named these data"}
	// Replicated is for a copy that follows its home, once the history has what it replaces.
	Replicated = Reason{"the copy follows its home"}
	// Pruned is for earlier moments that the stated rule of the history gives up.
	Pruned = Reason{"the history thins"}
	// Unfinished is for what has arrived of a transfer that never became whole.
	Unfinished = Reason{"the transfer was never finished"}
	// Scratch is for what holds no data of its own: notes, temporary files, and further links to files that stay.
	Scratch = Reason{"it has no data of its own"}
)

// Identical returns the reason to give up data of which another machine has the same, given how many of their files a comparison has found to
// differ there. Its checksums must just have been read from both disks: a mark or a record is no proof.
func Identical(differing int) Reason {
	if differing != 0 {
		return Reason{}
	}
	return Reason{"another machine has the same"}
}

// Valid reports whether the reason allows anything.
func (r Reason) Valid() bool { return r.why != "" }

// String returns the reason as a clause.
func (r Reason) String() string { return r.why }

// The errors with which data stay as they are.
var (
	ErrNoReason = errors.New("there is no reason to give up these data")
	ErrMounted  = errors.New("another file system is mounted there")
)

// Do calls destroy, which deletes or overwrites the data called what, if the reason holds.
func Do(why Reason, what string, destroy func() error) error {
	if !why.Valid() {
		return fmt.Errorf("%s: %w", what, ErrNoReason)
	}
	return destroy()
}

// File removes a file or an empty directory. It is no error if there is none.
func File(why Reason, root *os.Root, name string) error {
	return Do(why, name, func() error {
		if err := root.Remove(name); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}

// Tree removes name and all below it. It removes nothing if a file system is mounted there. It is no error if there is no such name.
func Tree(why Reason, root *os.Root, name string) error {
	if info, err := root.Lstat(name); err != nil || !info.IsDir() {
		return File(why, root, name)
	}
	return Dir(why, filepath.Join(root.Name(), name), func() error { return root.RemoveAll(name) })
}

// Dir is [Do] for a directory that something else removes, such as a container engine. It fails if a file system is mounted in dir.
func Dir(why Reason, dir string, destroy func() error) error {
	return Do(why, dir, func() error {
		points, err := mounts.In(dir)
		if err != nil {
			return err
		}
		if len(points) > 0 {
			return fmt.Errorf("%s: %w", filepath.Join(dir, points[0]), ErrMounted)
		}
		return destroy()
	})
}
