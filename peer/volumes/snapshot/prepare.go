package snapshot

import (
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// Prepare ends the delta, given all entries that the volume has at the snapshot time at, which must be later than the current one. It is
// the first phase of the commit: when it returns, the delta, the new index and the undo record are durable, but the copy's files are
// unchanged until [CommitOrAbort].
//
// The error is ErrDamaged if damage was found that [Store.SparseState] has not reported.
func (s *Store) Prepare(at time.Time, names map[string]dirsync.Entry) error {
	if err := s.runSteps(s.beginDelta); err != nil {
		return err
	}
	change, err := diffEntries(s.current, names)
	if err != nil {
		return err
	}
	return s.PrepareChange(at, change)
}

// diffEntries returns the entries that are new, changed or removed compared with the index. A removed path has the zero
// Entry.
func diffEntries(idx *index, entries map[string]dirsync.Entry) (map[string]dirsync.Entry, error) {
	if len(idx.Stack) == 0 {
		return entries, nil
	}

	// Find the changed and the removed paths.
	change := map[string]dirsync.Entry{}
	unmatched := len(entries)
	err := idx.eachName(func(name string, old dirsync.Entry) error {
		entry, ok := entries[name] // the zero Entry if the path was removed
		if ok {
			unmatched--
		}
		if entry != old {
			change[name] = entry
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	// The unmatched paths are new. Stop the lookups as soon as all of them are found.
	for name, entry := range entries {
		if unmatched == 0 {
			break
		}
		old, err := idx.Get(nameKey(name))
		if err != nil {
			return nil, err
		}
		if len(old) == 0 {
			change[name] = entry
			unmatched--
		}
	}
	return change, nil
}

// PrepareChange makes the pending update durable as the snapshot with the time at, without applying it. Unlike
// [Store.Prepare], it takes only the entries that differ from [Store.Names]. The zero Entry stands for a removed path.
func (s *Store) PrepareChange(at time.Time, change map[string]dirsync.Entry) error {
	err := s.runSteps(
		s.beginDelta,
		func() error { return s.checkNewDamage(s.reportedNotes) },
		s.files.close,
	)
	if err != nil {
		return err
	}

	current := time.Unix(0, s.current.At)
	if s.hasSnapshot && !at.After(current) {
		return fmt.Errorf("cannot update the copy from snapshot %s to snapshot %s, which is not newer",
			current.UTC().Format(time.RFC3339Nano), at.UTC().Format(time.RFC3339Nano))
	}

	err = s.runSteps(
		s.flushDelta,
		func() error { return s.writeNextIndex(at, change) },
		s.closeDelta,
		s.rename(newIndexFile, preparedFile),
		s.sync("."),
	)
	if err != nil {
		return err
	}
	s.prepared = true
	return nil
}

// flushDelta makes all steps so far durable, and computes the checksums of the blocks that they have written only in part.
func (s *Store) flushDelta() error {
	if !s.hasSnapshot {
		// An initial sync has written many files, so sync the whole file system.
		err := s.pending.sumPartialFromFiles(s.root)
		return errors.Join(err, dirsync.SyncFS(s.root))
	}
	if s.delta == nil { // the delta has no steps
		s.deltaBytes = 0
		return nil
	}

	if err := s.runSteps(s.buffer.Flush, s.delta.Sync); err != nil {
		return err
	}
	damaged, err := s.pending.sumPartialFromSteps(s.root)
	if err != nil {
		return err
	}
	if len(damaged) > 0 {
		noteErr := noteDamage(s.root, damaged)
		return errors.Join(noteErr, damageError(s.current, damaged))
	}
	return nil
}

// writeNextIndex writes the index of the next snapshot to a temporary file, and drafts the undo record for rolling that
// snapshot back. change holds the entries that differ from the current snapshot.
func (s *Store) writeNextIndex(at time.Time, change map[string]dirsync.Entry) error {
	var growth, allocation int64
	changes, err := s.writeTempTable(func(w *sstable.Writer) (err error) {
		growth, allocation, err = s.pending.writeFiles(w)
		if err != nil {
			return err
		}
		return addEntries(w, change)
	})
	if err != nil {
		return err
	}
	defer changes.close()

	deltaFileSize, err := sizeOf(s.root, deltaFile)
	if err != nil {
		return err
	}
	next := s.current.withChanges(changes.Stack)
	next.At = at.UnixNano()
	next.Bytes += growth
	next.Difference = deltaFileSize

	// There must be room to apply a committed delta, even on a copy-on-write file system.
	neededBytes := min(allocation, s.deltaBytes)
	return s.runSteps(
		func() error { return s.ensureFree(neededBytes, s.deltaBytes) },
		func() error { return s.saveNewIndex(next) },
		func() error { return s.writeDraft(changes.Stack, next.indexMeta, neededBytes) },
	)
}

// saveNewIndex writes an index to newIndexFile, and drops old snapshots if the disk is full.
func (s *Store) saveNewIndex(idx *index) error {
	return s.retryIfFull(func() error { return idx.save(s.root, newIndexFile) })
}

// writeTempTable returns a temporary sstable with the changes to the index that fill adds. Its file is already unlinked, and
// the caller must close it.
func (s *Store) writeTempTable(fill func(*sstable.Writer) error) (*tables, error) {
	changes := &tables{}
	err := s.retryIfFull(func() error {
		f, err := s.root.Create(changeFile)
		if err != nil {
			return err
		}

		unlinkErr := erase.File(erase.Scratch, s.root, changeFile)
		writeErr := writeTable(f, nil, fill)
		if err := errors.Join(unlinkErr, writeErr); err != nil {
			return errors.Join(err, f.Close())
		}
		return changes.add(f, changeFile, nil)
	})
	if err != nil {
		changes.close()
		return nil, err
	}
	return changes, nil
}
