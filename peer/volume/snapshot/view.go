package snapshot

import (
	"errors"
	"os"

	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
)

// ErrIncomplete is returned for a copy that shows no moment: it is not whole yet, or tasks have taken it.
var ErrIncomplete = errors.New("the copy is not whole")

// View makes a view of the copy in the directory at to, with the name [Tree]: the tree as it is now, for programs that only read.
// Its files are links to those of the copy, so it takes no room at first, and stands still when the copy changes or is removed.
// Nobody may change the copy meanwhile, and nobody may ever write to the view.
//
// The error is ErrDamaged, with the names of the files, if [Check] finds any.
func (s *Store) View(to *os.Root) error {
	if sure, err := exists(s.root, committedFile); err != nil {
		return err
	} else if sure { // the node has died while it carried that out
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

// unshareIfDifferent is like own, but leaves a file alone whose attributes are those of e: all its links have the same.
func (f *files) unshareIfDifferent(e dirsync.Entry) error {
	if e.ID == 0 {
		return nil
	}
	info, err := f.root.Lstat(fileOf(e.ID))
	if err != nil || dirsync.Links(info) == 1 {
		return err
	}
	has, err := dirsync.Attributes(f.root, fileOf(e.ID))
	if has.ID = e.ID; err != nil || has == e {
		return err
	}
	return f.unshare(fileOf(e.ID))
}
