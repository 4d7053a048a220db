package snapshot

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	clonePause = 50 * time.Millisecond // the wait between two attempts to link a copy while it does not change
	// cloneWait is how long Clone waits for a committed delta to be applied. The node may have crashed while applying it, so after this
	// time the clone gets the delta too, and applies it itself.
	cloneWait = 2 * time.Second
	cloneFile = "clone" // a marker: the files of this copy are links to those of another one
)

// Clone clones the copy in the directory "from", with all its snapshots, into the empty directory "to". Both paths are
// relative to parent, and on one file system. The two share their files by hard links until one of them changes a file.
// The original may be updated meanwhile. The error is ErrIncomplete if it is not complete.
//
// A clone is meant for [Store.Rollback], and its history is never pruned.
func Clone(ctx context.Context, parent *os.Root, from, to string) error {
	root, err := parent.OpenRoot(from)
	if err != nil {
		return err
	}
	defer root.Close()

	c := cloner{parent: parent, root: root, from: from, to: to}
	start := time.Now()
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		consistent, err := c.try(time.Since(start))
		if err != nil {
			return err
		}
		if consistent {
			return parent.WriteFile(path.Join(to, cloneFile), nil, 0o600)
		}
		timing.Sleep(ctx, clonePause)
	}
}

// Duplicate is like [Clone], but the result is durable, and shares none of the current snapshot's files with the original.
func Duplicate(ctx context.Context, parent *os.Root, from, to string) error {
	if err := Clone(ctx, parent, from, to); err != nil {
		return err
	}
	root, err := parent.OpenRoot(to)
	if err != nil {
		return err
	}
	defer root.Close()

	names, err := listDir(root, filesDir)
	if err != nil {
		return err
	}
	cloned := files{root: root, disposable: true}
	for _, name := range names {
		err := cloned.unshareWithin(ctx, path.Join(filesDir, name))
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
	}
	return dirsync.SyncFS(root)
}

type cloner struct {
	parent, root *os.Root
	from, to     string
	committed    bool // the original has a committed delta that is not fully applied
}

// try links the copy's files into the clone, and reports whether the copy stayed unchanged meanwhile. elapsed is
// the time since the first attempt.
func (c cloner) try(elapsed time.Duration) (bool, error) {
	before, err := stateKey(c.root)
	if err != nil {
		return false, err
	}

	// Files change only while a committed delta is being applied. Give that some time to finish.
	c.committed, err = exists(c.root, committedFile)
	if err != nil {
		return false, err
	}
	if c.committed && elapsed < cloneWait {
		return false, nil
	}

	complete, err := exists(c.root, indexFile)
	if err != nil {
		return false, errors.Join(err, ErrIncomplete)
	}
	if !complete {
		return false, ErrIncomplete
	}

	if err := c.mirror("."); err != nil {
		return false, ignoreNotExist(err) // a file that vanished only calls for another attempt
	}
	after, err := stateKey(c.root)
	if err != nil {
		return false, err
	}
	return after == before, nil
}

// belongsInClone reports whether the path name in the copy's directory belongs in a clone.
func (c cloner) belongsInClone(name string) bool {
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

// mirror fills a directory of the clone with hard links to the original's files, and removes everything else from it.
func (c cloner) mirror(dir string) error {
	dstDir := path.Join(c.to, dir)
	if err := c.parent.MkdirAll(dstDir, 0o700); err != nil {
		return err
	}
	names, err := listDir(c.parent, dstDir)
	if err != nil {
		return err
	}
	leftovers := map[string]bool{} // from an earlier attempt
	for _, name := range names {
		leftovers[name] = true
	}

	// ReadDir sorts, so a file that moves from files/ to history/ is seen in at least one of them.
	entries, err := fs.ReadDir(c.parent.FS(), path.Join(c.from, dir))
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		if !c.belongsInClone(name) {
			continue
		}
		if err := c.mirrorEntry(name, entry, leftovers); err != nil {
			return err
		}
		delete(leftovers, entry.Name())
	}

	for name := range leftovers {
		if err := erase.Tree(erase.Scratch, c.parent, path.Join(dstDir, name)); err != nil {
			return err
		}
	}
	return nil
}

// mirrorEntry mirrors one file or directory. leftovers has the names that already exist in the clone's directory.
func (c cloner) mirrorEntry(name string, entry fs.DirEntry, leftovers map[string]bool) error {
	if entry.IsDir() {
		return c.mirror(name)
	}

	src := path.Join(c.from, name)
	dst := path.Join(c.to, name)
	if leftovers[entry.Name()] {
		return c.relink(src, dst)
	}
	return c.parent.Link(src, dst)
}

// relink replaces dst with a hard link to src. It keeps a link that is still right, which makes later attempts quicker.
func (c cloner) relink(src, dst string) error {
	srcInfo, err := c.parent.Lstat(src)
	if err != nil {
		return err
	}
	dstInfo, err := c.parent.Lstat(dst)
	if err != nil {
		return err
	}
	if os.SameFile(srcInfo, dstInfo) {
		return nil
	}

	if err := erase.File(erase.Scratch, c.parent, dst); err != nil {
		return err
	}
	return c.parent.Link(src, dst)
}
