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
// the first phase of the commit: when it returns, the delta, the new index and the undo record are durable, but the replica's files are
// unchanged until [CommitOrAbort].
//
// The error is ErrDamaged if damage was found that [Store.SparseState] has not reported.
func (s *Store) Prepare(at time.Time, names map[string]dirsync.Entry) error {
	if err := s.inOrder(s.begin); err != nil {
		return err
	}
	change, err := changeTo(s.current, names)
	if err != nil {
		return err
	}
	return s.PrepareChange(at, change)
}

// changeTo returns the entries in which names differs from the index x. A removed path has the zero Entry.
func changeTo(x *index, names map[string]dirsync.Entry) (map[string]dirsync.Entry, error) {
	if len(x.Stack) == 0 {
		return names, nil
	}
	change, known := map[string]dirsync.Entry{}, 0
	err := x.eachName(func(name string, old dirsync.Entry) error {
		now, ok := names[name]
		if ok {
			known++
		}
		if now != old {
			change[name] = now
		}
		return nil
	})
	for name, e := range names {
		if err != nil || known == len(names) {
			break
		}
		var old []byte
		old, err = x.Get(nameKey(name))
		if len(old) == 0 {
			change[name] = e
			known++
		}
	}
	return change, err
}

// PrepareChange is like [Store.Prepare], but takes only the entries that differ from those of [Store.Names]. The zero Entry stands for a
// removed path.
func (s *Store) PrepareChange(at time.Time, change map[string]dirsync.Entry) error {
	if err := s.inOrder(s.begin, func() error { return s.checkNewDamage(s.reported) }, s.files.close); err != nil {
		return err
	}
	if current := time.Unix(0, s.current.At); s.complete && !at.After(current) {
		return fmt.Errorf("the copy's latest snapshot is from %s, and %s is not newer",
			current.UTC().Format(time.RFC3339Nano), at.UTC().Format(time.RFC3339Nano))
	}
	err := s.inOrder(s.flushDelta, func() error { return s.writeNext(at, change) }, s.closeDelta,
		s.rename(newFile, preparedFile), s.sync("."))
	s.prepared = err == nil
	return err
}

// flushDelta makes all steps so far durable, and computes the checksums of the blocks that they have written only in part.
func (s *Store) flushDelta() error {
	if !s.complete {
		return errors.Join(s.pending.completeFromFiles(s.root), dirsync.SyncFS(s.root)) // an initial sync has written many files
	}
	if s.delta == nil {
		s.size = 0
		return nil
	}
	if err := s.inOrder(s.buffer.Flush, s.delta.Sync); err != nil {
		return err
	}
	bad, err := s.pending.completeFromSteps(s.root)
	if err != nil || len(bad) == 0 {
		return err
	}
	return errors.Join(noteDamage(s.root, bad), damageError(s.current, bad))
}

// writeNext writes the index of the next snapshot to newFile, and the draft of the undo record that leads back from it.
func (s *Store) writeNext(at time.Time, change map[string]dirsync.Entry) error {
	var grown, fresh int64
	changes, err := s.writeChange(func(w *sstable.Writer) (err error) {
		grown, fresh, err = s.pending.writeFiles(w)
		if err != nil {
			return err
		}
		return addNames(w, change)
	})
	if err != nil {
		return err
	}
	defer changes.close()
	next := s.current.withChanges(changes.Stack)
	next.At, next.Bytes = at.UnixNano(), next.Bytes+grown
	next.Difference, err = sizeOf(s.root, deltaFile)
	if err != nil {
		return err
	}
	// There must be room to apply a committed delta, even on a copy-on-write file system.
	fresh = min(fresh, s.size)
	return s.inOrder(
		func() error { return s.ensureFree(fresh, s.size) },
		func() error { return s.retryIfFull(func() error { return next.save(s.root, newFile) }) },
		func() error { return s.writeDraft(changes.Stack, next.indexMeta, fresh) },
	)
}

// writeChange returns a temporary sstable with the changes to the index that fill adds. Its file is already unlinked, and the caller must
// close it.
func (s *Store) writeChange(fill func(*sstable.Writer) error) (*tables, error) {
	t := &tables{}
	err := s.retryIfFull(func() error {
		f, err := s.root.Create(changeFile)
		if err != nil {
			return err
		}
		if err = errors.Join(erase.File(erase.Scratch, s.root, changeFile), writeTable(f, nil, fill)); err != nil {
			return errors.Join(err, f.Close())
		}
		return t.add(f, changeFile, nil)
	})
	if err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}
