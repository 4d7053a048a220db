package snapshot

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	clonePause = 50 * time.Millisecond // the wait between two attempts to link a replica while it does not change
	// cloneWait is how long Clone waits for a committed delta to be applied. The node may have crashed while applying it, so after this
	// time the clone gets the delta too, and applies it itself.
	cloneWait = 2 * time.Second
	cloneFile = "clone" // a marker: the files of this replica are links to those of another one
)

// Clone makes the empty directory to a clone of the replica in the directory from, with all its snapshots. Both are paths below above, on
// one file system. They share their files by hard links until one of them changes a file. The original may be updated meanwhile. The
// error is ErrIncomplete if it is not complete.
//
// A clone is meant for [Store.Rollback], and its history is never pruned.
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
		timing.Sleep(ctx, clonePause)
	}
}

type cloner struct {
	above, root *os.Root
	from, to    string
	committed   bool // the original has a committed delta that is not fully applied
}

// try links the replica's files into the clone, and reports whether the replica stayed unchanged meanwhile. If patient, it gives up at
// once when a committed delta is being applied, which is the only time at which files change. Links from an earlier attempt stay if they
// are still right, so later attempts are quicker.
func (c cloner) try(patient bool) (same bool, err error) {
	before, err := stateKey(c.root)
	if err != nil {
		return false, err
	}
	c.committed, err = exists(c.root, committedFile)
	if err != nil || c.committed && patient {
		return false, err
	}
	if complete, err := exists(c.root, indexFile); err != nil || !complete {
		return false, errors.Join(err, ErrIncomplete)
	}
	if err := c.mirror("."); err != nil {
		return false, unlessMissing(err)
	}
	after, err := stateKey(c.root)
	return after == before, err
}

// cloned reports whether the path name in the replica's directory belongs in a clone.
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

// mirror makes the directory dir of the clone contain hard links to the files in that of the original, and nothing else.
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
	entries, err := fs.ReadDir(c.above.FS(), from) // sorted, so a file that moves from files/ to history/ is seen in at least one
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
