package snapshot

import (
	"errors"
	"os"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// ErrIncomplete is returned for a replica that has no snapshot to read: its initial sync has not finished, or it has been promoted.
var ErrIncomplete = errors.New("the copy is incomplete")

// View builds the current snapshot as a read-only tree, at [Tree] in the directory to. Its files are hard links to those of the replica,
// so it takes no space at first. It stays unchanged when the replica is updated or removed. Nobody may change the replica during the
// call, and nobody may ever write to the view.
//
// If [Check] would find damaged files, the error is an ErrDamaged that names them.
func (s *Store) View(to *os.Root) error {
	if committed, err := exists(s.root, committedFile); err != nil {
		return err
	} else if committed { // the node has crashed while it applied a delta
		if _, err := s.applyOrDiscard(); err != nil {
			return err
		}
	}
	if Consumed(s.root) {
		return ErrIncomplete
	}
	o := observer{root: s.root}
	defer o.close()
	bad, err := o.quickCheck()
	if err != nil {
		return err
	}
	if len(bad) > 0 {
		return damageError(o.index, bad)
	}
	err = o.index.eachName(func(_ string, e dirsync.Entry) error {
		return s.inOrder(func() error { return s.files.unshareIfDifferent(e) })
	})
	if err != nil {
		return err
	}
	return s.link(o.index, to)
}

// unshareIfDifferent unshares a file unless it already has the attributes of e. All hard links share their attributes, so setting others
// for a new view would change the older views.
func (f *files) unshareIfDifferent(e dirsync.Entry) error {
	if e.ID == 0 {
		return nil
	}
	info, err := f.root.Lstat(fileOf(e.ID))
	if err != nil || dirsync.Links(info) == 1 {
		return err
	}
	has, err := dirsync.Attributes(f.root, fileOf(e.ID))
	has.ID = e.ID
	if err != nil || has == e {
		return err
	}
	return f.unshare(fileOf(e.ID))
}
