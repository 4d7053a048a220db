package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// observer reads a replica that another goroutine may update meanwhile. It needs no lock: files change only while a committed delta is
// applied, and then only in the blocks that the delta names.
type observer struct {
	root     *os.Root
	version  stateVersion
	index    *index   // the index as of version; nil if none is open
	inFlight *pending // the committed delta that is being applied, or nil
}

// stateVersion changes whenever a replica begins or finishes applying a delta, or gets another index.
type stateVersion struct {
	committed, names int64 // the snapshot times in committedFile and indexFile, in ns since 1970
	isCommitted      bool
	base             string
}

func versionOf(root *os.Root) (s stateVersion, err error) {
	committed, err := readTime(root, committedFile) // first, since it is renamed to indexFile
	if err != nil {
		return s, err
	}
	names, err := readTime(root, indexFile)
	if err != nil {
		return s, err
	}
	var h indexMeta
	if err := unlessMissing(readJSON(root, indexFile, &h)); err != nil && !errors.Is(err, ErrDamaged) {
		return s, err
	}
	return stateVersion{committed.UnixNano(), names.UnixNano(), !committed.IsZero(), h.Base}, nil
}

func (o *observer) close() {
	if o.index != nil {
		o.index.close()
	}
	o.index, o.inFlight = nil, nil
}

func (o *observer) open() (err error) {
	o.index, err = openIndex(o.root, indexFile)
	if errors.Is(err, fs.ErrNotExist) {
		if invalidated, _ := exists(o.root, damagedIndexFile); invalidated {
			return fmt.Errorf("%w: its file index is unreadable, and the primary has not sent a new index yet", ErrDamaged)
		}
		return ErrIncomplete
	}
	if err == nil && o.version.isCommitted {
		o.inFlight, err = readPending(o.root, o.index)
	}
	if err != nil {
		o.close()
	}
	return err
}

// readConsistent calls read with o.index open, and repeats that until the replica has not changed during the call.
func (o *observer) readConsistent(read func() error) error {
	now, err := versionOf(o.root)
	for err == nil {
		if now != o.version || o.index == nil {
			o.close()
			o.version = now
			err = o.open()
		}
		if err == nil {
			err = read()
		}
		failure := err
		now, err = versionOf(o.root)
		if err == nil && now == o.version {
			return failure
		}
	}
	return err
}

// confirm is like damage.confirm, but ignores the blocks that a delta in flight is changing.
func (o *observer) confirm(suspect damage) (bad damage, err error) {
	err = o.readConsistent(func() error {
		bad, err = suspect.confirm(o.root, o.index)
		if err != nil || o.inFlight == nil {
			return err
		}
		for id, f := range o.inFlight.files {
			blocks := bad[id]
			delete(bad, id)
			for _, one := range blocks {
				for b := one.From; b < one.To; b++ {
					if !f.touches(b) {
						bad.add(id, b)
					}
				}
			}
		}
		return nil
	})
	return bad, err
}

// quickCheck returns the files that are missing, have the wrong size, or have confirmed damage notes. It reads the whole index, but of
// the files only the blocks in damage notes.
func (o *observer) quickCheck() (damage, error) {
	suspect, _, err := readDamage(o.root)
	if err != nil {
		return nil, err
	}
	if err := o.readConsistent(func() error { return nil }); err != nil {
		return nil, err
	}
	err = o.index.eachFile(func(id uint64, f file) error {
		has, err := sizeOf(o.root, fileOf(id))
		if has != f.size {
			suspect.join(damage{id: nil})
		}
		return err
	})
	if err == nil {
		err = o.index.verify()
	}
	if err != nil {
		return nil, err
	}
	return o.confirm(suspect)
}

// Check returns the sorted paths of a replica's files that are missing, have the wrong size, or were found damaged and are not repaired
// yet. It changes nothing, reads only the blocks that were found damaged, and may be called while the replica is updated. The error is
// ErrDamaged if the index cannot be read. A replica that has no index yet, or is [Store.Detached], has no damage.
func Check(root *os.Root) (damaged []string, err error) {
	if detached, err := exists(root, DetachedTree); err != nil || detached {
		return nil, err
	}
	o := observer{root: root}
	defer o.close()
	bad, err := o.quickCheck()
	if errors.Is(err, ErrIncomplete) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return o.index.namesOf(bad)
}
