package paths

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io/fs"
	"os"
	"reflect"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
)

// A MetaFile is the name of a small metadata file that orch keeps next to the data directory of a volume.
type MetaFile string

// The metadata files.
const (
	TimelineFile    MetaFile = "orch-timeline" // the snapshot times from which a primary's data descend
	LineageFile     MetaFile = "orch-lineage"  // the moves that the data has been through
	LegacySentFile  MetaFile = "orch-sent"     // the last snapshot time that a primary of release 585abb0 has sent
	PromotionFile   MetaFile = "orch-taken"    // the checksums of a primary's files at the time of its promotion
	CopyStateFile   MetaFile = "orch-follows"  // which primary a copy follows, and the ancestry of its data
	AsideFile       MetaFile = "orch-aside"    // the name of the volume to which data are being set aside
	transferredFile MetaFile = "orch-left"     // fingerprints of the data as orch has received or sent them, one per line
)

// LoadMeta decodes a metadata file into v, with gob. If the file is missing or damaged, ok is false and there is no error.
func (p *Parent) LoadMeta(file MetaFile, v any) (ok bool, err error) {
	data, err := p.ReadFile(p.Sibling(string(file)))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	ok = decodeGob(data, v) == nil
	return ok, nil
}

// decodeGob decodes data that may be damaged into v.
func decodeGob(data []byte, v any) error {
	// Package gob would allocate a map as large as damaged data claims. A first pass that discards the value checks the
	// counts without that allocation.
	var discard reflect.Value
	if err := gob.NewDecoder(bytes.NewReader(data)).DecodeValue(discard); err != nil {
		return err
	}
	return gob.NewDecoder(bytes.NewReader(data)).Decode(v)
}

// SaveMeta replaces a metadata file atomically and durably with the gob encoding of v.
func (p *Parent) SaveMeta(file MetaFile, v any) error {
	name := p.Sibling(string(file))
	tempName := name + ".new"
	temp, err := p.OpenFile(tempName, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}

	encodeErr := gob.NewEncoder(temp).Encode(v)
	if err := errors.Join(encodeErr, temp.Sync(), temp.Close()); err != nil {
		cleanupErr := erase.File(erase.Scratch, p.Root, tempName)
		return errors.Join(err, cleanupErr)
	}
	if err := p.Rename(tempName, name); err != nil {
		return err
	}

	// Sync the directory, to make the rename durable.
	dir, err := p.Open(".")
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// RemoveMeta removes metadata files. It is no error if one does not exist.
func (p *Parent) RemoveMeta(files ...MetaFile) (err error) {
	for _, n := range files {
		err = errors.Join(err, erase.File(erase.Scratch, p.Root, p.Sibling(string(n))))
	}
	return err
}

// RemoveSiblings removes everything that orch keeps next to the volume's data directory, including a copy. The data directory stays.
func (p *Parent) RemoveSiblings(why erase.Reason) (err error) {
	for _, dir := range []string{CopyDir, PartialDir, SpareDir} {
		err = errors.Join(err, erase.Tree(why, p.Root, p.Sibling(dir)))
	}
	return errors.Join(err,
		p.RemoveMeta(TimelineFile, LineageFile, LegacySentFile, PromotionFile, CopyStateFile, AsideFile, transferredFile))
}
