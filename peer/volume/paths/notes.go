package paths

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io/fs"
	"os"
	"reflect"

	"github.com/exitae337/orchestergo/peer/volume/erase"
)

// A Note is the name of a small file beside a volume.
type Note string

// The notes.
const (
	Timeline  Note = "orch-timeline" // the moments that a home has sent
	Sent      Note = "orch-sent"     // the last of them, as the third release notes it
	Taken     Note = "orch-taken"    // the checksums of the copy that a home began with
	Following Note = "orch-follows"  // whom a copy follows
	Aside     Note = "orch-aside"    // where data are being set aside
	left      Note = "orch-left"     // has a [tree.Mark] of the volume in a line, if orch has put its data there or sent them away
)

// Load reads a note into v. A note that is missing or damaged says nothing: then ok is false.
func (p *Place) Load(n Note, v any) (ok bool, err error) {
	b, err := p.ReadFile(p.Beside(string(n)))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	// Package gob makes a map as large as a damaged note says. Discarding the value first checks the counts, and allocates nothing.
	return gob.NewDecoder(bytes.NewReader(b)).DecodeValue(reflect.Value{}) == nil && gob.NewDecoder(bytes.NewReader(b)).Decode(v) == nil, nil
}

// Save replaces a note in one step. When it returns, the note is on the disk.
func (p *Place) Save(n Note, v any) error {
	name := p.Beside(string(n))
	f, err := p.OpenFile(name+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(gob.NewEncoder(f).Encode(v), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, erase.File(erase.Scratch, p.Root, name+".new"))
	}
	if err := p.Rename(name+".new", name); err != nil {
		return err
	}
	dir, err := p.Open(".")
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Forget removes notes.
func (p *Place) Forget(notes ...Note) (err error) {
	for _, n := range notes {
		err = errors.Join(err, erase.File(erase.Scratch, p.Root, p.Beside(string(n))))
	}
	return err
}

// Clear removes all that orch has beside a volume, for that reason. The volume itself stays.
func (p *Place) Clear(why erase.Reason) (err error) {
	for _, dir := range []string{CopyDir, PartDir, SpareDir} {
		err = errors.Join(err, erase.Tree(why, p.Root, p.Beside(dir)))
	}
	return errors.Join(err, p.Forget(Timeline, Sent, Taken, Following, Aside, left))
}
