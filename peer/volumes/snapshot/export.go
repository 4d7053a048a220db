package snapshot

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// FilesIn returns the directory with the files of the current snapshot, given that of a copy.
func FilesIn(volumeCopy string) string { return path.Join(volumeCopy, filesDir) }

// Export copies the current snapshot as a plain tree into the empty directory dst, with attributes, hard links and holes. The tree shares
// no inode with the copy, and is durable when Export returns. Unless only is nil, the tree has only the paths for which it returns
// true, and their parent directories. Damaged files are copied as they are, and missing ones are left out: see [Check].
//
// Nobody may change the copy meanwhile. After an error, the directory may hold a part of the tree.
func (s *Store) Export(dst *os.Root, only func(name string) bool) error {
	if IsDetachedOrLost(s.root) {
		return ErrIncomplete
	}
	idx, err := openIndex(s.root, indexFile)
	if errors.Is(err, fs.ErrNotExist) {
		return ErrIncomplete
	}
	if err != nil {
		return err
	}
	defer idx.close()

	existing, err := listDir(dst, ".")
	if err != nil {
		return err
	}
	if len(existing) > 0 {
		return fmt.Errorf("directory %s is not empty", dst.Name())
	}
	include, err := withParents(idx, only)
	if err != nil {
		return err
	}

	// Build the tree in a subdirectory first, since a dirsync.Target needs room for directories of its own.
	workDir := ".orch-export-" + rand.Text()
	return s.runSteps(
		func() error { return dst.Mkdir(workDir, 0o700) },
		func() error { return s.copyTree(idx, dst, workDir, include) },
		func() error { return moveEntriesUp(dst, path.Join(workDir, Tree)) },
		func() error { return erase.Tree(erase.Scratch, dst, workDir) },
		func() error { return setRootAttributes(dst, idx) },
		func() error { return dirsync.SyncFS(dst) },
	)
}

// withParents extends a filter of the paths in idx, so that it also accepts their parent directories. A nil filter
// accepts all paths.
func withParents(idx *index, filter func(string) bool) (func(string) bool, error) {
	if filter == nil {
		return allPaths, nil
	}

	accepted := map[string]bool{".": true}
	err := idx.eachName(func(name string, _ dirsync.Entry) error {
		if !filter(name) {
			return nil
		}
		for current := name; !accepted[current]; current = path.Dir(current) {
			accepted[current] = true
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return func(name string) bool { return accepted[name] }, nil
}

// copyTree builds the tree that idx describes at workDir/Tree in dst, with duplicates of the copy's files.
func (s *Store) copyTree(idx *index, dst *os.Root, workDir string, include func(string) bool) error {
	workRoot, err := dst.OpenRoot(workDir)
	if err != nil {
		return err
	}
	defer workRoot.Close()

	// A file with several names is copied once, and hard-linked for its other names.
	copiedTo := map[uint64]string{}
	copyOrLink := func(target *dirsync.Target, name string, id uint64) error {
		if firstName, ok := copiedTo[id]; ok {
			return target.Apply(dirsync.Step{Do: dirsync.Hardlink, Name: name, From: firstName})
		}
		if err := copyFile(workRoot, path.Join(Tree, name), s.root, dataPath(id), withoutSync); err != nil {
			return err
		}
		copiedTo[id] = name
		return nil
	}
	return s.buildTree(idx, workRoot, include, copyOrLink)
}

// moveEntriesUp moves all entries of the subdirectory dir up into root.
func moveEntriesUp(root *os.Root, dir string) error {
	names, err := listDir(root, dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := root.Rename(path.Join(dir, name), name); err != nil {
			return err
		}
	}
	return nil
}

// setRootAttributes gives root the attributes that the index has for the volume's root directory, if it has any.
func setRootAttributes(root *os.Root, idx *index) error {
	value, err := idx.Get(nameKey("."))
	if err != nil {
		return err
	}
	if len(value) == 0 {
		return nil
	}

	entry, err := decodeEntry(value)
	if err != nil {
		return err
	}
	return applyAttributes(root, entry)
}

// applyAttributes gives a directory the owner, mode, extended attributes and time of entry. It tries all of them, even
// if one fails.
func applyAttributes(root *os.Root, entry dirsync.Entry) error {
	var xattrs map[string][]byte
	if entry.Extended != "" {
		if err := json.Unmarshal([]byte(entry.Extended), &xattrs); err != nil {
			return err
		}
	}
	dir, err := root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()

	errs := []error{
		dir.Chown(int(entry.UID), int(entry.GID)),
		dir.Chmod(entry.Mode),
	}
	for name, value := range xattrs {
		errs = append(errs, unix.Fsetxattr(int(dir.Fd()), name, value, 0))
	}
	errs = append(errs, dirsync.SetTime(dir, ".", entry))
	return errors.Join(errs...)
}
