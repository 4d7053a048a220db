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

// Settle brings the copies of volumes that belong together to one moment: the next one if all are prepared for it, and else
// the last one. It can be called again after an error, also by another process.
func Settle(all []*Store) error {
	at, err := newest(rootsOf(all))
	if err != nil {
		return err
	}
	for _, s := range all { // none must change before all are sure
		if next, err := soundMoment(s.root, nextFile); err != nil {
			return err
		} else if !next.IsZero() && next.Equal(at) {
			if err := s.inOrder(s.rename(nextFile, sureFile), s.sync(".")); err != nil {
				return err
			}
		}
	}
	var changed []*Store
	for _, s := range all {
		applied, err := s.settle()
		if err != nil {
			return err
		}
		if applied {
			changed = append(changed, s)
		}
	}
	for _, s := range changed { // last, so that trouble with one history leaves no copy behind the others
		if err := s.thin(false); err != nil {
			return err
		}
	}
	return nil
}

// settle carries out the difference if it is sure, and else forgets it.
func (s *Store) settle() (applied bool, err error) {
	s.release()
	s.prepared = false
	if s.whole, err = exists(s.root, namesFile); err != nil {
		return false, err
	}
	if applied, err = exists(s.root, sureFile); err != nil {
		return false, err
	}
	if err := s.adoptLegacy(); err != nil {
		return false, err
	}
	if applied {
		if err = s.apply(); errors.Is(err, ErrDamaged) { // the files may be anything between two moments
			applied, err = false, s.setAside()
		}
	}
	if err != nil {
		return false, err
	}
	return applied, s.forget()
}

// apply carries out a difference that is sure.
func (s *Store) apply() error {
	defer s.release()
	if err := s.inOrder(s.prepareLegacy, s.checkDifference, func() error { return s.withRoom(s.publish) }, s.fixSizes); err != nil {
		return err
	}
	err := readSteps(s.root, func(step dirsync.Step) error {
		return s.withRoom(func() error { return s.files.do(erase.Followed, step) })
	})
	if err != nil {
		return err
	}
	if err := s.inOrder(s.files.close, s.files.sync, s.rename(sureFile, namesFile), s.sync(".")); err != nil {
		return err
	}
	s.release()
	s.whole = true
	return s.inOrder(s.remove(erase.Followed, asideFile), s.noteRepairs)
}

// checkDifference returns an ErrDamaged if the difference that is sure has lost its end.
func (s *Store) checkDifference() error {
	var h head
	if err := readNote(s.root, sureFile, &h); errors.Is(err, sstable.ErrNone) { // of a release that does not tell
		return nil
	} else if err != nil {
		return err
	}
	size, err := sizeOf(s.root, difference)
	if err == nil && size < h.Difference && h.Difference > 0 {
		return fmt.Errorf("%w: its last difference is not whole", ErrDamaged)
	}
	return err
}

// setAside gives up names that cannot be trusted. The copy is then like a first one that was interrupted: a home sends all names,
// and the blocks that differ. The history stays on the disk until it is too old, but nothing leads to it.
func (s *Store) setAside() error {
	s.release()
	err := s.inOrder(
		s.files.close,
		func() error { return unlessMissing(s.root.Rename(namesFile, asideFile)) },
		s.sync("."),
		s.remove(erase.Unfinished, sureFile),
		s.sync("."),
		s.remove(erase.Scratch, damageDir),
	)
	if err == nil {
		s.whole = false
	}
	return err
}

// forget removes what has arrived of the next difference. It removes next first, which says that the difference is whole.
func (s *Store) forget() error {
	return s.inOrder(s.files.close, s.endDifference, s.remove(erase.Unfinished, nextFile), s.remove(erase.Unfinished, difference),
		s.remove(erase.Unfinished, draftFile), s.remove(erase.Unfinished, mergedFile), s.dropBases)
}

// dropBases removes the bases that the names do not need.
func (s *Store) dropBases() error {
	names, err := list(s.root, ".")
	if err != nil {
		return err
	}
	var h head
	if err := readNote(s.root, namesFile, &h); err != nil {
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
		func() error { return s.withRoom(func() error { return x.save(s.root, newFile) }) },
		func() error { return s.root.Chtimes(newFile, still, still) },
		s.rename(newFile, namesFile), s.sync("."),
	)
}
