// Package place knows where the files of a named volume lie, whose data they are, and who may change them.
//
// Beside the directory with the data, packages carry and copies have directories of their own. They go when the engine deletes
// the volume.
package place

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// leftFile has a [tree.Mark] of the volume in a line, if another node has all of its data.
const leftFile = "orch-left"

// Place is the directory above that of a volume.
type Place struct {
	*os.Root
	Data string // the name of the volume's own directory
}

// Open opens the place of the volume whose data are in dir. The caller must close it.
func Open(dir string) (*Place, error) {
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
	Left            // of which another node has got all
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
	left, err := p.ReadFile(p.Beside(leftFile))
	if errors.Is(err, fs.ErrNotExist) {
		return Foreign, nil
	}
	if err != nil {
		return None, err
	}
	if mark, err := p.mark(p.Data); err != nil || !strings.Contains(string(left), mark) {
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
	return tree.Mark(root)
}

// Leave notes that another node has all data of the tree dir, for as long as nobody changes it. If that is so of the volume,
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
	name := p.Beside(leftFile)
	if err := p.WriteFile(name+".new", []byte(marks), 0o600); err != nil {
		return err
	}
	return p.Rename(name+".new", name)
}

// Keep notes that no other node has the data of the volume.
func (p *Place) Keep() error {
	if err := p.Remove(p.Beside(leftFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Put puts the tree whole in the place of the volume, in one step, when all of it is on the disk. The name whole has what the
// volume had, if that was anything. Until a task changes the data, they count as those of another node.
func (p *Place) Put(whole string) error {
	if err := errors.Join(p.Leave(whole), tree.Sync(p.Root)); err != nil {
		return err
	}
	err := p.Rename(whole, p.Data) // works if the volume is empty
	if err != nil {
		err = tree.Swap(p.Root, whole, p.Data)
	}
	if err != nil {
		return err
	}
	return tree.Sync(p.Root)
}
