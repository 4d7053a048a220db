package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// observer reads a copy that another goroutine may update meanwhile. It needs no lock: files change only while a committed delta is
// applied, and then only in the blocks that the delta names.
type observer struct {
	root     *os.Root
	version  stateVersion
	index    *index   // the index as of version; nil if none is open
	inFlight *pending // the committed delta that is being applied, or nil
}

// stateVersion changes whenever a copy begins or finishes applying a delta, or gets another index.
type stateVersion struct {
	committed, current int64 // the snapshot times in committedFile and indexFile, in ns since 1970
	isCommitted        bool
	base               string
}

// versionOf returns a value that changes whenever a copy begins or finishes applying an update. Readers compare it to
// detect concurrent changes.
func versionOf(root *os.Root) (stateVersion, error) {
	committed, err := readTime(root, committedFile) // first, since it is renamed to indexFile
	if err != nil {
		return stateVersion{}, err
	}
	current, err := readTime(root, indexFile)
	if err != nil {
		return stateVersion{}, err
	}

	// A missing or damaged index counts as one without a base.
	var meta indexMeta
	err = ignoreNotExist(readJSON(root, indexFile, &meta))
	if err != nil && !errors.Is(err, ErrDamaged) {
		return stateVersion{}, err
	}

	return stateVersion{
		committed:   committed.UnixNano(),
		current:     current.UnixNano(),
		isCommitted: !committed.IsZero(),
		base:        meta.Base,
	}, nil
}

func (o *observer) close() {
	if o.index != nil {
		o.index.close()
	}
	o.index = nil
	o.inFlight = nil
}

// open opens the copy's index, and reads the committed delta if there is one. The observer must be closed.
func (o *observer) open() error {
	idx, err := openIndex(o.root, indexFile)
	if errors.Is(err, fs.ErrNotExist) {
		if invalidated, _ := exists(o.root, damagedIndexFile); invalidated {
			return fmt.Errorf("%w: its file index is unreadable, and the primary has not sent a new index yet", ErrDamaged)
		}
		return ErrIncomplete
	}
	if err != nil {
		return err
	}
	o.index = idx

	if !o.version.isCommitted {
		return nil
	}
	o.inFlight, err = readPending(o.root, idx)
	if err != nil {
		o.close()
		return err
	}
	return nil
}

// readConsistent calls read with o.index open, and repeats that until the copy has not changed during the call.
func (o *observer) readConsistent(read func() error) error {
	before, err := versionOf(o.root)
	if err != nil {
		return err
	}

	for {
		readErr := o.readVersion(before, read)

		after, err := versionOf(o.root)
		if err != nil {
			return err
		}
		if after == before {
			return readErr
		}
		before = after
	}
}

// readVersion reopens the index unless it is already open at the given version, and then calls read.
func (o *observer) readVersion(version stateVersion, read func() error) error {
	if o.index == nil || o.version != version {
		o.close()
		o.version = version
		if err := o.open(); err != nil {
			return err
		}
	}
	return read()
}

// confirm rereads the suspected blocks, and returns those that are really damaged. It ignores blocks that a concurrent
// update is changing.
func (o *observer) confirm(suspect damage) (damage, error) {
	var damaged damage
	err := o.readConsistent(func() (err error) {
		damaged, err = suspect.confirm(o.root, o.index)
		if err != nil {
			return err
		}
		if o.inFlight != nil {
			damaged.removeTouched(o.inFlight)
		}
		return nil
	})
	return damaged, err
}

// removeTouched removes the blocks that a delta changes. A file of the delta stays listed only if it has other damaged
// blocks.
func (d damage) removeTouched(delta *pending) {
	for id, f := range delta.files {
		if remaining := f.untouched(d[id]); len(remaining) > 0 {
			d[id] = remaining
		} else {
			delete(d, id)
		}
	}
}

// untouched returns those of the blocks that the delta does not change.
func (f *pendingFile) untouched(blocks spans) spans {
	var result spans
	for _, blockRange := range blocks {
		for blockNum := blockRange.From; blockNum < blockRange.To; blockNum++ {
			if !f.touches(blockNum) {
				result = result.with(span{From: blockNum, To: blockNum + 1})
			}
		}
	}
	return result
}

// quickCheck finds damage without reading all data. It verifies the index and the size of each file, and rereads only the
// blocks that were noted as damaged before.
func (o *observer) quickCheck() (damage, error) {
	suspect, _, err := readDamage(o.root)
	if err != nil {
		return nil, err
	}

	// An empty read opens o.index.
	if err := o.readConsistent(func() error { return nil }); err != nil {
		return nil, err
	}
	err = o.index.eachFile(func(id uint64, f file) error {
		actualSize, err := sizeOf(o.root, dataPath(id))
		if err != nil {
			return err
		}
		if actualSize != f.size {
			suspect.addFile(id)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	if err := o.index.verify(); err != nil {
		return nil, err
	}
	return o.confirm(suspect)
}

// Check looks for damage in a copy without reading all data, and returns the sorted paths of the damaged files. It
// checks that each file exists and has the right size, and rereads only blocks that were found damaged before.
//
// It changes nothing, and may run during an update. The error is ErrDamaged if the index cannot be read. A copy that
// has no index yet, or is [Store.Detached], has no damage.
func Check(root *os.Root) (damaged []string, err error) {
	detached, err := exists(root, DetachedTree)
	if err != nil {
		return nil, err
	}
	if detached {
		return nil, nil
	}

	volumeCopy := observer{root: root}
	defer volumeCopy.close()
	found, err := volumeCopy.quickCheck()
	if errors.Is(err, ErrIncomplete) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return volumeCopy.index.damagedPaths(found)
}
