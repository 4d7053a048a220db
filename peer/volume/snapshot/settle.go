package snapshot

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/snapshot/sstable"
)

// CommitOrAbort brings the copies of volumes that belong together to one moment: the next one if all are prepared for it, and else
// the last one. It can be called again after an error, also by another process.
func CommitOrAbort(all []*Store) error {
	at, err := newestCommon(rootsOf(all))
	if err != nil {
		return err
	}
	for _, s := range all { // none must change before all are sure
		if next, err := readTimeOrZero(s.root, preparedFile); err != nil {
			return err
		} else if !next.IsZero() && next.Equal(at) {
			if err := s.inOrder(s.rename(preparedFile, committedFile), s.sync(".")); err != nil {
				return err
			}
		}
	}
	var changed []*Store
	for _, s := range all {
		applied, err := s.applyOrDiscard()
		if err != nil {
			return err
		}
		if applied {
			changed = append(changed, s)
		}
	}
	for _, s := range changed { // last, so that trouble with one history leaves no copy behind the others
		if err := s.prune(false); err != nil {
			return err
		}
	}
	return nil
}

// applyOrDiscard carries out the difference if it is sure, and else forgets it.
func (s *Store) applyOrDiscard() (applied bool, err error) {
	s.release()
	s.prepared = false
	if s.complete, err = exists(s.root, indexFile); err != nil {
		return false, err
	}
	if applied, err = exists(s.root, committedFile); err != nil {
		return false, err
	}
	if err := s.importLegacy(); err != nil {
		return false, err
	}
	if applied {
		if err = s.apply(); errors.Is(err, ErrDamaged) { // the files may be anything between two moments
			applied, err = false, s.invalidateIndex()
		}
	}
	if err != nil {
		return false, err
	}
	return applied, s.discardDelta()
}

// apply carries out a difference that is sure.
func (s *Store) apply() error {
	defer s.release()
	if err := s.inOrder(s.prepareLegacy, s.checkDelta, func() error { return s.retryIfFull(s.publish) }, s.fixSizes); err != nil {
		return err
	}
	err := readSteps(s.root, func(step dirsync.Step) error {
		return s.retryIfFull(func() error { return s.files.apply(erase.Replicated, step) })
	})
	if err != nil {
		return err
	}
	if err := s.inOrder(s.files.close, s.files.sync, s.rename(committedFile, indexFile), s.sync(".")); err != nil {
		return err
	}
	s.release()
	s.complete = true
	return s.inOrder(s.remove(erase.Replicated, damagedIndexFile), s.dropRepaired)
}

// checkDelta returns an ErrDamaged if the difference that is sure has lost its end.
func (s *Store) checkDelta() error {
	var h indexMeta
	if err := readJSON(s.root, committedFile, &h); errors.Is(err, sstable.ErrNoTable) { // of a release that does not tell
		return nil
	} else if err != nil {
		return err
	}
	size, err := sizeOf(s.root, deltaFile)
	if err == nil && size < h.Difference && h.Difference > 0 {
		return fmt.Errorf("%w: its last difference is not whole", ErrDamaged)
	}
	return err
}

// invalidateIndex gives up names that cannot be trusted. The copy is then like a first one that was interrupted: a home sends all names,
// and the blocks that differ. The history stays on the disk until it is too old, but nothing leads to it.
func (s *Store) invalidateIndex() error {
	s.release()
	err := s.inOrder(
		s.files.close,
		func() error { return unlessMissing(s.root.Rename(indexFile, damagedIndexFile)) },
		s.sync("."),
		s.remove(erase.Unfinished, committedFile),
		s.sync("."),
		s.remove(erase.Scratch, damageDir),
	)
	if err == nil {
		s.complete = false
	}
	return err
}

// discardDelta removes what has arrived of the next difference. It removes next first, which says that the difference is whole.
func (s *Store) discardDelta() error {
	return s.inOrder(s.files.close, s.closeDelta, s.remove(erase.Unfinished, preparedFile), s.remove(erase.Unfinished, deltaFile),
		s.remove(erase.Unfinished, draftFile), s.remove(erase.Unfinished, mergedFile), s.dropBases)
}

// dropBases removes the bases that the names do not need.
func (s *Store) dropBases() error {
	names, err := list(s.root, ".")
	if err != nil {
		return err
	}
	var h indexMeta
	if err := readJSON(s.root, indexFile, &h); err != nil {
		if errors.Is(err, ErrDamaged) { // or of a release without bases
			return nil
		}
		return unlessMissing(err)
	}
	for _, name := range names {
		if strings.HasPrefix(name, basePrefix) && name != h.Base {
			if err := s.inOrder(s.remove(erase.Scratch, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// replaceNames gives the copy another index, and the file of that a time, which says until when the volume had not changed.
func (s *Store) replaceNames(x *index, still time.Time) error {
	defer s.release()
	return s.inOrder(
		func() error { return s.retryIfFull(func() error { return x.save(s.root, newFile) }) },
		func() error { return s.root.Chtimes(newFile, still, still) },
		s.rename(newFile, indexFile), s.sync("."),
	)
}
