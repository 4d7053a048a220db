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
	ReplicaDir = "orch-copy"  // has a copy, as package store keeps it; the volume is empty then, so that nobody changes a copy by mistake
	PartialDir = "orch-part"  // has a tree that is to take the place of the volume, and is not whole yet
	SpareDir   = "orch-spare" // has the tree of a volume whose files have become a copy
)

// Parent is the directory above that of a volume.
type Parent struct {
	*os.Root
	Data string // the name of the volume's own directory
}

// Open opens the place of the volume whose data are in dir. The caller must close it.
func Open(dir string) (*Parent, error) {
	if err := dirsync.RecoverSwap(dir); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(filepath.Dir(dir))
	if err != nil {
		return nil, err
	}
	return &Parent{root, filepath.Base(dir)}, nil
}

// Sibling returns the name of something that belongs to the volume and lies beside its data. The engine has a directory for
// each volume. One that stands for a directory of the node has neighbours.
func (p *Parent) Sibling(name string) string {
	if p.Data == "_data" {
		return name
	}
	return "." + p.Data + "." + name
}

// Content says whose data a volume has.
type Content int

// The contents.
const (
	Empty       Content = iota
	Transferred         // that orch has put there or sent away, and nobody has changed since. That is no proof that they exist elsewhere
	Foreign             // of somebody
)

// Content says whose data the volume has.
func (p *Parent) Content() (Content, error) {
	data, err := p.OpenRoot(p.Data)
	if err != nil {
		return Empty, err
	}
	defer data.Close()
	f, err := data.Open(".")
	if err != nil {
		return Empty, err
	}
	defer f.Close()
	if _, err := f.Readdirnames(1); errors.Is(err, io.EOF) {
		return Empty, nil
	} else if err != nil {
		return Empty, err
	}
	marks, err := p.ReadFile(p.Sibling(string(transferredFile)))
	if errors.Is(err, fs.ErrNotExist) {
		return Foreign, nil
	}
	if err != nil {
		return Empty, err
	}
	if mark, err := p.fingerprint(p.Data); err != nil || !strings.Contains(string(marks), mark) {
		return Foreign, err
	}
	return Transferred, nil
}

func (p *Parent) fingerprint(dir string) (string, error) {
	root, err := p.OpenRoot(dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	return dirsync.Fingerprint(root)
}

// MarkTransferred notes that the tree dir has come from another node or gone to one, for as long as nobody changes it. If that is so of the volume,
// this stays noted too, since dir may be about to take its place.
func (p *Parent) MarkTransferred(dir string) error {
	marks, err := p.fingerprint(dir)
	if err != nil {
		return err
	}
	if was, err := p.Content(); err == nil && was == Transferred {
		before, err := p.fingerprint(p.Data)
		if err != nil {
			return err
		}
		marks += "\n" + before
	}
	name := p.Sibling(string(transferredFile))
	if err := p.WriteFile(name+".new", []byte(marks), 0o600); err != nil {
		return err
	}
	return p.Rename(name+".new", name)
}

// MarkForeign notes that the data of the volume are somebody's own.
func (p *Parent) MarkForeign() error { return p.RemoveMeta(transferredFile) }

// Install puts the tree whole in the place of an empty volume, in one step, when all of it is on the disk. The name whole is an empty
// directory then. Until a task changes the data, they count as those of another node.
func (p *Parent) Install(whole string) error {
	if err := errors.Join(p.MarkTransferred(whole), dirsync.SyncFS(p.Root)); err != nil {
		return err
	}
	if !p.IsEmpty(p.Data) {
		return fmt.Errorf("%s: %w", filepath.Join(p.Name(), p.Data), erase.ErrNoReason)
	}
	return p.Swap(p, whole)
}

// Swap gives the volume the tree dir of a place on the same disk, and that the tree of the volume, in one step.
func (p *Parent) Swap(other *Parent, dir string) error {
	return InCommonRoot(filepath.Join(other.Name(), dir), filepath.Join(p.Name(), p.Data), func(above *os.Root, a, b string) error {
		if err := dirsync.Swap(above, a, b); err != nil {
			return err
		}
		return dirsync.SyncFS(p.Root)
	})
}

// InCommonRoot calls do with two absolute paths as names below the nearest directory that has both.
func InCommonRoot(a, b string, do func(above *os.Root, a, b string) error) error {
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
func (p *Parent) IsEmpty(dir string) bool {
	f, err := p.Open(dir)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	_, err = f.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// UnchangedSince reports whether nothing in the volume was modified after a time, as far as its files say.
func (p *Parent) UnchangedSince(t time.Time) bool {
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

// CheckReplaceable returns why no other tree can take the place of the volume, and what to do about it, or nil.
func (p *Parent) CheckReplaceable() error {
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
