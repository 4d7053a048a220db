package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"time"

	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// clonePause is the time between two tries to catch a copy while nothing changes it.
const clonePause = 50 * time.Millisecond

// Clone makes the copy in the empty directory to equal to the one in the directory from, earlier moments included. Both lie
// below above, on one disk. They share the data of their files until one of them changes these. Others may bring the copy at
// from up to date meanwhile.
func Clone(ctx context.Context, above *os.Root, from, to string) error {
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		same, err := tryClone(above, from, to)
		if same && err == nil {
			return nil
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, name := range []string{filesDir, pastDir, namesFile} {
			if err := above.RemoveAll(path.Join(to, name)); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(clonePause):
		}
	}
}

// tryClone reports whether nothing has changed meanwhile. Files of a copy only change between the time when a moment is sure and
// the time when the copy shows it.
func tryClone(above *os.Root, from, to string) (same bool, err error) {
	root, err := above.OpenRoot(from)
	if err != nil {
		return false, err
	}
	defer root.Close()
	before, err := settled(root)
	if err != nil || before.IsZero() {
		return false, err
	}
	if err := above.Link(path.Join(from, namesFile), path.Join(to, namesFile)); err != nil {
		return false, err
	}
	for _, name := range []string{pastDir, filesDir} {
		if err := linkAll(above, path.Join(from, name), path.Join(to, name)); err != nil {
			return false, err
		}
	}
	after, err := settled(root)
	return after.Equal(before), err
}

// settled returns the moment that a copy shows, or zero if it is about to show another one.
func settled(root *os.Root) (time.Time, error) {
	if _, err := root.Lstat(sureFile); !errors.Is(err, fs.ErrNotExist) {
		return time.Time{}, err
	}
	return moment(root, namesFile)
}

// linkAll makes the directory to, with links to all files of the directory from.
func linkAll(above *os.Root, from, to string) error {
	dir, err := above.Open(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	if err == nil {
		err = above.Mkdir(to, 0o700)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := above.Link(path.Join(from, name), path.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}

// Rewind brings back an earlier moment, and forgets those after it, see [Past]. Afterwards the copy shares no file with others.
// After an error, or if the node dies, it is of no use.
func (s *Store) Rewind(to time.Time) error {
	s.files.loose = true
	names, err := s.namesIn(namesFile)
	if err != nil {
		return err
	}
	all, err := pastOf(s.root)
	if err != nil {
		return err
	}
	at, err := moment(s.root, namesFile)
	for ; err == nil && at.After(to) && len(all) > 0; all = all[:len(all)-1] {
		at = all[len(all)-1].at
		err = s.back(at, names)
	}
	if err != nil {
		return err
	}
	if !at.Equal(to) {
		return fmt.Errorf("the copy does not have %s any more", to.Format(time.RFC3339))
	}
	for _, e := range names {
		if e.ID != 0 {
			if err := s.files.own(fileOf(e.ID)); err != nil {
				return err
			}
		}
	}
	return s.inOrder(s.files.close, func() error { return s.write(newFile, to, names) }, s.rename(newFile, namesFile))
}

// back carries out the file of an earlier moment. Names are those of the next one, and then of that one.
func (s *Store) back(at time.Time, names map[string]tree.Entry) error {
	before := change{}
	err := s.read(pastFile(at), &before, func(step tree.Step) error {
		return s.inOrder(func() error { return s.files.do(step) })
	})
	for name, e := range before {
		if e == (tree.Entry{}) {
			delete(names, name)
		} else {
			names[name] = e
		}
	}
	return err
}
