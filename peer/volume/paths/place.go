// Package paths knows where the files of a named volume lie, whose data they are, and who may change them.
//
// Beside the directory with the data, packages carry and copies have directories of their own. They go when the engine deletes
// the volume.
package paths

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/mounts"
)

// The directories beside a volume.
const (
	CopyDir  = "orch-copy"  // has a copy, as package store keeps it; the volume is empty then, so that nobody changes a copy by mistake
	PartDir  = "orch-part"  // has a tree that is to take the place of the volume, and is not whole yet
	SpareDir = "orch-spare" // has the tree of a volume whose files have become a copy
)

// Place is the directory above that of a volume.
type Place struct {
	*os.Root
	Data string // the name of the volume's own directory
}

// Open opens the place of the volume whose data are in dir. The caller must close it.
func Open(dir string) (*Place, error) {
	if err := dirsync.RecoverSwap(dir); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(filepath.Dir(dir))
	if err != nil {
		return nil, err
	}
	return &Place{root, filepath.Base(dir)}, nil
}

// Beside returns the name of something that belongs to the volume and lies beside its data. The engine has a directory for
// each volume. One that stands for a directory of the node has neighbours.
func (p *Place) Beside(name string) string {
	if p.Data == "_data" {
		return name
	}
	return "." + p.Data + "." + name
}

// Content says whose data a volume has.
type Content int

// The contents.
const (
	None    Content = iota
	Left            // that orch has put there or sent away, and nobody has changed since. That is no proof that they exist elsewhere
	Foreign         // of somebody
)

// Has says whose data the volume has.
func (p *Place) Has() (Content, error) {
	data, err := p.OpenRoot(p.Data)
	if err != nil {
		return None, err
	}
	defer data.Close()
	f, err := data.Open(".")
	if err != nil {
		return None, err
	}
	defer f.Close()
	if _, err := f.Readdirnames(1); errors.Is(err, io.EOF) {
		return None, nil
	} else if err != nil {
		return None, err
	}
	marks, err := p.ReadFile(p.Beside(string(left)))
	if errors.Is(err, fs.ErrNotExist) {
		return Foreign, nil
	}
	if err != nil {
		return None, err
	}
	if mark, err := p.mark(p.Data); err != nil || !strings.Contains(string(marks), mark) {
		return Foreign, err
	}
	return Left, nil
}

func (p *Place) mark(dir string) (string, error) {
	root, err := p.OpenRoot(dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	return dirsync.Mark(root)
}

// Leave notes that the tree dir has come from another node or gone to one, for as long as nobody changes it. If that is so of the volume,
// this stays noted too, since dir may be about to take its place.
func (p *Place) Leave(dir string) error {
	marks, err := p.mark(dir)
	if err != nil {
		return err
	}
	if was, err := p.Has(); err == nil && was == Left {
		before, err := p.mark(p.Data)
		if err != nil {
			return err
		}
		marks += "\n" + before
	}
	name := p.Beside(string(left))
	if err := p.WriteFile(name+".new", []byte(marks), 0o600); err != nil {
		return err
	}
	return p.Rename(name+".new", name)
}

// Keep notes that the data of the volume are somebody's own.
func (p *Place) Keep() error { return p.Forget(left) }

// Put puts the tree whole in the place of an empty volume, in one step, when all of it is on the disk. The name whole is an empty
// directory then. Until a task changes the data, they count as those of another node.
func (p *Place) Put(whole string) error {
	if err := errors.Join(p.Leave(whole), dirsync.Sync(p.Root)); err != nil {
		return err
	}
	if !p.IsEmpty(p.Data) {
		return fmt.Errorf("%s: %w", filepath.Join(p.Name(), p.Data), erase.ErrNoReason)
	}
	return p.Swap(p, whole)
}

// Swap gives the volume the tree dir of a place on the same disk, and that the tree of the volume, in one step.
func (p *Place) Swap(other *Place, dir string) error {
	return Between(filepath.Join(other.Name(), dir), filepath.Join(p.Name(), p.Data), func(above *os.Root, a, b string) error {
		if err := dirsync.Swap(above, a, b); err != nil {
			return err
		}
		return dirsync.Sync(p.Root)
	})
}

// Between calls do with two absolute paths as names below the nearest directory that has both.
func Between(a, b string, do func(above *os.Root, a, b string) error) error {
	dir := filepath.Dir(a)
	for dir != "/" && !strings.HasPrefix(b, dir+"/") {
		dir = filepath.Dir(dir)
	}
	above, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer above.Close()
	return do(above, strings.TrimLeft(a[len(dir):], "/"), strings.TrimLeft(b[len(dir):], "/"))
}

// IsEmpty reports whether a directory is known to have nothing in it, or not to exist.
func (p *Place) IsEmpty(dir string) bool {
	f, err := p.Open(dir)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	_, err = f.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// UnchangedSince reports whether nothing in the volume was modified after a time, as far as its files say.
func (p *Place) UnchangedSince(t time.Time) bool {
	return filepath.WalkDir(filepath.Join(p.Name(), p.Data), func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil && info.ModTime().After(t) {
			err = errors.New("it was modified")
		}
		return err
	}) == nil
}

// Replaceable returns why no other tree can take the place of the volume, and what to do about it, or nil.
func (p *Place) Replaceable() error {
	dir := filepath.Join(p.Name(), p.Data)
	points, err := mounts.In(dir)
	switch {
	case err != nil || len(points) == 0:
		return err
	case points[0] == ".":
		return fmt.Errorf("%s is a mount point there: let the volume stand for a directory below it, such as %s", dir, filepath.Join(dir, "data"))
	}
	return fmt.Errorf("another file system is mounted at %s there: unmount it first", filepath.Join(dir, points[0]))
}
