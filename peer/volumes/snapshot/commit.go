package snapshot

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// CommitOrAbort is the second phase of the commit, for the copies of one volume group. If all have prepared the next snapshot, it
// applies their deltas. Otherwise it discards the deltas, so either way all end at the same snapshot. It is also the crash recovery: it
// can be called again after an error, and by another process.
func CommitOrAbort(all []*Store) error {
	at, err := newestCommon(rootsOf(all))
	if err != nil {
		return err
	}

	// No copy may change before all have committed.
	for _, store := range all {
		if err := store.commitIfPrepared(at); err != nil {
			return err
		}
	}

	var changed []*Store
	for _, store := range all {
		applied, err := store.applyOrDiscard()
		if err != nil {
			return err
		}
		if applied {
			changed = append(changed, store)
		}
	}

	// Prune last, so that trouble with one history leaves no copy behind the others.
	for _, store := range changed {
		if err := store.prune(volumeChanged); err != nil {
			return err
		}
	}
	return nil
}

// commitIfPrepared commits the store's prepared snapshot, if it has one with the given time.
func (s *Store) commitIfPrepared(at time.Time) error {
	prepared, err := readTimeOrZero(s.root, preparedFile)
	if err != nil {
		return err
	}
	if prepared.IsZero() || !prepared.Equal(at) {
		return nil
	}
	return s.runSteps(s.rename(preparedFile, committedFile), s.sync("."))
}

// applyOrDiscard ends the pending update: it applies the update if it was committed, and otherwise discards it. In both
// cases it removes the update's temporary files.
func (s *Store) applyOrDiscard() (applied bool, err error) {
	s.dropCachedState()
	s.prepared = false
	s.hasSnapshot, err = exists(s.root, indexFile)
	if err != nil {
		return false, err
	}

	committed, err := exists(s.root, committedFile)
	if err != nil {
		return false, err
	}
	if err := s.importLegacy(); err != nil {
		return false, err
	}
	if !committed {
		return false, s.discardDelta()
	}

	err = s.apply()
	if errors.Is(err, ErrDamaged) {
		// The files may be in any state between two snapshots.
		if err := s.invalidateIndex(); err != nil {
			return false, err
		}
		return false, s.discardDelta()
	}
	if err != nil {
		return false, err
	}
	return true, s.discardDelta()
}

// apply applies the committed delta to the files, and makes its index the current one. It can be repeated after a crash.
func (s *Store) apply() error {
	defer s.dropCachedState()

	// The undo record must be in the history before any file changes.
	err := s.runSteps(
		s.prepareLegacy,
		s.checkDelta,
		func() error { return s.retryIfFull(s.publishDraft) },
		s.fixSizes,
	)
	if err != nil {
		return err
	}

	err = readSteps(s.root, func(step dirsync.Step) error {
		return s.applyStep(erase.Replicated, step)
	})
	if err != nil {
		return err
	}

	// Replace the index only once the files are durable.
	err = s.runSteps(s.files.close, s.files.sync, s.rename(committedFile, indexFile), s.sync("."))
	if err != nil {
		return err
	}
	s.dropCachedState() // the cached index is out of date
	s.hasSnapshot = true
	return s.runSteps(s.remove(erase.Replicated, damagedIndexFile), s.dropRepaired)
}

// checkDelta returns an ErrDamaged if the file that holds the committed update has been truncated.
func (s *Store) checkDelta() error {
	var meta indexMeta
	err := readJSON(s.root, committedFile, &meta)
	if errors.Is(err, sstable.ErrNoTable) {
		return nil // release 585abb0 does not record the size
	}
	if err != nil {
		return err
	}

	// Difference is the size that the file had when it was committed, or 0 if none was recorded.
	expectedSize := meta.Difference
	actualSize, err := sizeOf(s.root, deltaFile)
	if err != nil {
		return err
	}
	if expectedSize > 0 && actualSize < expectedSize {
		return fmt.Errorf("%w: its last update is incomplete", ErrDamaged)
	}
	return nil
}

// invalidateIndex gives up an index that cannot be trusted. The copy is then like one whose initial sync was interrupted: the primary
// sends all entries, and the blocks that differ. The undo records stay on the disk until they expire, but cannot be restored.
func (s *Store) invalidateIndex() error {
	s.dropCachedState()
	err := s.runSteps(
		s.files.close,
		func() error { return ignoreNotExist(s.root.Rename(indexFile, damagedIndexFile)) },
		s.sync("."),
		s.remove(erase.Unfinished, committedFile),
		s.sync("."),
		s.remove(erase.Scratch, damageDir),
	)
	if err == nil {
		s.hasSnapshot = false
	}
	return err
}

// discardDelta removes the delta and the temporary files that belong to it. It removes preparedFile first, since that file vouches that
// the delta is complete.
func (s *Store) discardDelta() error {
	return s.runSteps(
		s.files.close,
		s.closeDelta,
		s.remove(erase.Unfinished, preparedFile),
		s.remove(erase.Unfinished, deltaFile),
		s.remove(erase.Unfinished, draftFile),
		s.remove(erase.Unfinished, mergedFile),
		s.dropUnusedBases,
	)
}

// dropUnusedBases removes the base files of earlier indexes. A base file holds the bulk of a large index.
func (s *Store) dropUnusedBases() error {
	names, err := listDir(s.root, ".")
	if err != nil {
		return err
	}

	var meta indexMeta
	err = readJSON(s.root, indexFile, &meta)
	if errors.Is(err, ErrDamaged) {
		return nil // the index is damaged, or has the format of release 585abb0, without a base
	}
	if err != nil {
		return ignoreNotExist(err)
	}

	for _, name := range names {
		if strings.HasPrefix(name, basePrefix) && name != meta.Base {
			if err := s.runSteps(s.remove(erase.Scratch, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// replaceIndex atomically replaces the copy's index with x. It sets the file's mtime to unchangedUntil, the latest time at which the
// volume was known to be as the index describes it.
func (s *Store) replaceIndex(x *index, unchangedUntil time.Time) error {
	defer s.dropCachedState()
	return s.runSteps(
		func() error { return s.saveNewIndex(x) },
		func() error { return s.root.Chtimes(newIndexFile, unchangedUntil, unchangedUntil) },
		s.rename(newIndexFile, indexFile),
		s.sync("."),
	)
}
