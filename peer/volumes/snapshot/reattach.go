package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"path"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

var errOtherTree = errors.New("the tree differs from the snapshot")

// Matches reports whether a plain tree has exactly the paths of the current snapshot, and each file has the size and the mtime that it
// has there. It reads no file contents.
func (s *Store) Matches(tree *os.Root) (bool, error) {
	idx, err := openIndex(s.root, indexFile)
	if err != nil {
		return false, err
	}
	defer idx.close()

	// All paths of the snapshot are looked up, so the tree has no others if the two counts agree.
	inSnapshot := 0
	inTree := 0
	err = idx.eachName(func(name string, entry dirsync.Entry) error {
		if name != "." {
			inSnapshot++
		}
		if err := checkEntry(tree, name, entry); err != nil || !entry.Mode.IsDir() {
			return err
		}

		children, err := listDir(tree, name)
		inTree += len(children)
		return err
	})
	if errors.Is(err, errOtherTree) || errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && inTree == inSnapshot, err
}

// checkEntry returns errOtherTree if a path has another type than entry, or is a file with another size or mtime.
func checkEntry(tree *os.Root, name string, entry dirsync.Entry) error {
	info, err := tree.Lstat(name)
	if err != nil {
		return err
	}
	if info.Mode().Type() != entry.Mode.Type() {
		return errOtherTree
	}

	isModified := info.Size() != entry.Size || dirsync.EncodeTime(info.ModTime()) != entry.Modified
	if info.Mode().IsRegular() && isModified {
		return errOtherTree
	}
	return nil
}

// Reattach undoes [Store.Detach]: the files of the tree at [DetachedTree] become those of the copy again, which so has all its
// snapshots back. The caller must have checked that tree with [Store.Matches]. The copy counts as detached until one last rename, and
// Reattach can be called again until then.
func (s *Store) Reattach() error {
	idx, err := openIndex(s.root, indexFile)
	if err != nil {
		return err
	}
	defer idx.close()

	linkFile := func(name string, entry dirsync.Entry) error {
		if entry.ID == 0 { // not a regular file
			return nil
		}
		err := s.root.Link(path.Join(DetachedTree, name), dataPath(entry.ID))
		if errors.Is(err, fs.ErrExist) { // the file has several names
			return nil
		}
		return err
	}
	return s.runSteps(
		s.remove(erase.Scratch, filesDir),
		func() error { return s.root.Mkdir(filesDir, 0o700) },
		func() error { return idx.eachName(linkFile) },
		func() error { return dirsync.SyncFS(s.root) },
		s.rename(DetachedTree, Tree),
		s.sync("."),
		s.remove(erase.Scratch, Tree),
	)
}
