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

// A MetaFile is the name of a small file beside a volume.
type MetaFile string

// The notes.
const (
	TimelineFile     MetaFile = "orch-timeline" // the moments that a home has sent
	LegacySentFile   MetaFile = "orch-sent"     // the last of them, as the third release notes it
	PromotionFile    MetaFile = "orch-taken"    // the checksums of the copy that a home began with
	ReplicaStateFile MetaFile = "orch-follows"  // whom a copy follows
	AsideFile        MetaFile = "orch-aside"    // where data are being set aside
	transferredFile  MetaFile = "orch-left"     // has a [tree.Mark] of the volume in a line, if orch has put its data there or sent them away
)

// LoadMeta reads a note into v. A note that is missing or damaged says nothing: then ok is false.
func (p *Parent) LoadMeta(n MetaFile, v any) (ok bool, err error) {
	b, err := p.ReadFile(p.Sibling(string(n)))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	// Package gob makes a map as large as a damaged note says. Discarding the value first checks the counts, and allocates nothing.
	return gob.NewDecoder(bytes.NewReader(b)).DecodeValue(reflect.Value{}) == nil && gob.NewDecoder(bytes.NewReader(b)).Decode(v) == nil, nil
}

// SaveMeta replaces a note in one step. When it returns, the note is on the disk.
func (p *Parent) SaveMeta(n MetaFile, v any) error {
	name := p.Sibling(string(n))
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

// RemoveMeta removes notes.
func (p *Parent) RemoveMeta(notes ...MetaFile) (err error) {
	for _, n := range notes {
		err = errors.Join(err, erase.File(erase.Scratch, p.Root, p.Sibling(string(n))))
	}
	return err
}

// RemoveSiblings removes all that orch has beside a volume, for that reason. The volume itself stays.
func (p *Parent) RemoveSiblings(why erase.Reason) (err error) {
	for _, dir := range []string{ReplicaDir, PartialDir, SpareDir} {
		err = errors.Join(err, erase.Tree(why, p.Root, p.Sibling(dir)))
	}
	return errors.Join(err, p.RemoveMeta(TimelineFile, LegacySentFile, PromotionFile, ReplicaStateFile, AsideFile, transferredFile))
}
