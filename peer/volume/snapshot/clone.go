package snapshot

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/erase"
)

const (
	clonePause = 50 * time.Millisecond // between two tries to catch a copy while nothing changes it
	// cloneWait is how long Clone waits for a difference that is sure. The node may have died with that, so then the clone gets the
	// difference and carries it out itself.
	cloneWait = 2 * time.Second
	cloneFile = "clone" // says that the files are those of another copy
)

// Clone makes the copy in the empty directory to equal to the one in the directory from, earlier moments included. Both lie
// below above, on one disk. They share the data of their files until one of them changes these. Others may bring the copy at
// from up to date meanwhile. The error is ErrIncomplete if that is not whole.
//
// A clone is for [Store.Rollback], and its history is never thinned.
func Clone(ctx context.Context, above *os.Root, from, to string) error {
	root, err := above.OpenRoot(from)
	if err != nil {
		return err
	}
	defer root.Close()
	c := cloner{above: above, root: root, from: from, to: to}
	for began := time.Now(); ; {
		if err := ctx.Err(); err != nil {
			return err
		}
		if same, err := c.try(time.Since(began) < cloneWait); err != nil {
			return err
		} else if same {
			return above.WriteFile(path.Join(to, cloneFile), nil, 0o600)
		}
		select {
		case <-ctx.Done():
		case <-time.After(clonePause):
		}
	}
}

type cloner struct {
	above, root *os.Root
	from, to    string
	committed   bool // the copy has a difference that is
}

// try reports whether nothing has changed meanwhile. Files of a copy only change between the time when a moment is sure and the
// time when the copy shows it. What an earlier try has linked stays if it is still right, so each try is quicker than the first.
func (c cloner) try(patient bool) (same bool, err error) {
	before, err := stateKey(c.root)
	if err != nil {
		return false, err
	}
	if c.committed, err = exists(c.root, committedFile); err != nil || c.committed && patient {
		return false, err
	}
	if whole, err := exists(c.root, indexFile); err != nil || !whole {
		return false, errors.Join(err, ErrIncomplete)
	}
	if err := c.mirror("."); err != nil {
		return false, unlessMissing(err)
	}
	after, err := stateKey(c.root)
	return after == before, err
}

// cloned reports whether a clone has a name of the copy.
func (c cloner) cloned(name string) bool {
	switch name {
	case indexFile, filesDir, historyDir, legacyDir, damageDir:
		return true
	case committedFile, deltaFile, draftFile:
		return c.committed
	case mergedFile:
		return false
	}
	return strings.HasPrefix(name, basePrefix) || strings.Contains(name, "/")
}

// mirror gives a directory of the clone links to the files of that of the copy, and nothing else.
func (c cloner) mirror(dir string) error {
	from, to := path.Join(c.from, dir), path.Join(c.to, dir)
	if err := c.above.MkdirAll(to, 0o700); err != nil {
		return err
	}
	names, err := list(c.above, to)
	if err != nil {
		return err
	}
	has := map[string]bool{}
	for _, name := range names {
		has[name] = true
	}
	entries, err := fs.ReadDir(c.above.FS(), from) // sorted: a file that is being renamed into the history is seen in one place at least
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		switch {
		case !c.cloned(name):
			continue
		case e.IsDir():
			err = c.mirror(name)
		default:
			err = c.link(name, has[e.Name()])
		}
		if err != nil {
			return err
		}
		delete(has, e.Name())
	}
	for name := range has {
		if err := erase.Tree(erase.Scratch, c.above, path.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}

func (c cloner) link(name string, linked bool) error {
	from, to := path.Join(c.from, name), path.Join(c.to, name)
	if linked {
		a, err := c.above.Lstat(from)
		if err != nil {
			return err
		}
		if b, err := c.above.Lstat(to); err != nil || os.SameFile(a, b) {
			return err
		}
		if err := erase.File(erase.Scratch, c.above, to); err != nil {
			return err
		}
	}
	return c.above.Link(from, to)
}
