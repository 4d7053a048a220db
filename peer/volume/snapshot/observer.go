package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// observer reads a copy that somebody else may bring up to date meanwhile. It takes no lock: files only change while a
// difference is sure, and then only where that says.
type observer struct {
	root     *os.Root
	version  stateVersion
	index    *index   // of the stamp; nil if none is open
	inFlight *pending // the difference that is sure, or nil
}

// stateVersion is another one whenever a copy begins or ends to carry out a difference, or gets another index.
type stateVersion struct {
	committed, names int64 // moments, in ns since 1970
	isCommitted      bool
	base             string
}

func versionOf(root *os.Root) (s stateVersion, err error) {
	sure, err := readTime(root, committedFile) // first, since it becomes the names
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
	return stateVersion{sure.UnixNano(), names.UnixNano(), !sure.IsZero(), h.Base}, nil
}

func (o *observer) close() {
	if o.index != nil {
		o.index.close()
	}
	o.index, o.inFlight = nil, nil
}

func (o *observer) open() (err error) {
	if o.index, err = openIndex(o.root, indexFile); errors.Is(err, fs.ErrNotExist) {
		if aside, _ := exists(o.root, damagedIndexFile); aside {
			return fmt.Errorf("%w: its list of names could not be read, and its home has not sent a new one yet", ErrDamaged)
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

// readConsistent calls look until the index was that of the files from its beginning to its end.
func (o *observer) readConsistent(look func() error) error {
	now, err := versionOf(o.root)
	for err == nil {
		if now != o.version || o.index == nil {
			o.close()
			o.version = now
			err = o.open()
		}
		if err == nil {
			err = look()
		}
		fault := err
		if now, err = versionOf(o.root); err == nil && now == o.version {
			return fault
		}
	}
	return err
}

// confirm is [damage.confirm], without what a difference is changing.
func (o *observer) confirm(suspect damage) (bad damage, err error) {
	err = o.readConsistent(func() error {
		if bad, err = suspect.confirm(o.root, o.index); err != nil || o.inFlight == nil {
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

// quickCheck returns the files that are missing, have the wrong size, or are noted as damaged. It reads the whole index.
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

// Check returns the names of the volume whose files are missing, have the wrong size, or were found damaged and are not repaired
// yet, sorted. It changes nothing, reads only the blocks that were found damaged, and may be called while somebody changes the copy.
// The error is ErrDamaged if the names cannot be read. A copy that has no names yet, or is [Store.Detached], has no damage.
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
