package store

import (
	"errors"
	"io/fs"
	"os"

	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// ErrNoView is returned by View for a copy that shows no moment: it is not whole yet, or tasks have taken it.
var ErrNoView = errors.New("the copy is not whole")

// View makes a view of the copy in the directory at to, with the name [Tree]: the tree as it is now, for programs that only read.
// Its files are links to those of the copy, so it takes no room at first, and stands still when the copy changes or is removed.
// Nobody may change the copy meanwhile, and nobody may ever write to the view.
func (s *Store) View(to *os.Root) error {
	if sure, err := moment(s.root, sureFile); err != nil {
		return err
	} else if !sure.IsZero() { // the node has died while it carried that out
		if err := s.apply(); err != nil {
			return err
		}
	}
	names, err := s.namesIn(namesFile)
	if errors.Is(err, fs.ErrNotExist) || err == nil && Spent(s.root) {
		return ErrNoView
	}
	if err != nil {
		return err
	}
	for _, e := range names {
		if err := s.inOrder(func() error { return s.files.ownUnless(e) }); err != nil {
			return err
		}
	}
	t, err := tree.OpenTarget(to)
	if err != nil {
		return err
	}
	return errors.Join(s.arrange(t, names), t.Close())
}

// ownUnless is like own, but leaves a file alone whose attributes are those of e: all its links have the same.
func (f *files) ownUnless(e tree.Entry) error {
	if e.ID == 0 {
		return nil
	}
	info, err := f.root.Lstat(fileOf(e.ID))
	if err != nil || tree.Links(info) == 1 {
		return err
	}
	has, err := tree.Attributes(f.root, fileOf(e.ID))
	if has.ID = e.ID; err != nil || has == e {
		return err
	}
	return f.own(fileOf(e.ID))
}
