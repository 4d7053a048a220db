package snapshot

import (
	"errors"
	"os"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// ErrIncomplete is returned for a copy that has no snapshot to read: its initial sync has not finished, or it has been promoted.
var ErrIncomplete = errors.New("the copy is incomplete")

// View builds the current snapshot as a read-only tree, at [Tree] in the directory dst. Its files are hard links to those of the copy,
// so it takes no space at first. It stays unchanged when the copy is updated or removed. Nobody may change the copy during the
// call, and nobody may ever write to the view.
//
// If [Check] would find damaged files, the error is an ErrDamaged that names them.
func (s *Store) View(dst *os.Root) error {
	committed, err := exists(s.root, committedFile)
	if err != nil {
		return err
	}
	if committed { // the node has crashed while it applied a delta
		if _, err := s.applyOrDiscard(); err != nil {
			return err
		}
	}
	if IsDetachedOrLost(s.root) {
		return ErrIncomplete
	}

	volumeCopy := observer{root: s.root}
	defer volumeCopy.close()
	damaged, err := volumeCopy.quickCheck()
	if err != nil {
		return err
	}
	if len(damaged) > 0 {
		return damageError(volumeCopy.index, damaged)
	}

	err = volumeCopy.index.eachName(func(_ string, entry dirsync.Entry) error {
		if err := s.checkAborted(); err != nil {
			return err
		}
		return s.files.unshareIfDifferent(entry)
	})
	if err != nil {
		return err
	}
	return s.linkTree(volumeCopy.index, dst)
}

// unshareIfDifferent replaces a hard-linked file with a private copy if its attributes differ from want. Otherwise,
// setting the attributes would also change the trees that earlier calls of View have built.
func (f *files) unshareIfDifferent(want dirsync.Entry) error {
	if want.ID == 0 { // not a regular file
		return nil
	}

	name := dataPath(want.ID)
	info, err := f.root.Lstat(name)
	if err != nil {
		return err
	}
	if dirsync.LinkCount(info) == 1 {
		return nil
	}

	actual, err := dirsync.Attributes(f.root, name)
	if err != nil {
		return err
	}
	actual.ID = want.ID // compare only the attributes
	if actual == want {
		return nil
	}
	return f.unshare(name)
}
