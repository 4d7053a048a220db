package snapshot

import (
	"errors"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// Tree is the name of the directory in which [Store.BuildTree] and [Store.View] build a plain tree.
const Tree = dirsync.Dir

// DetachedTree is the name of the tree in the copy's directory after [Store.Detach].
const DetachedTree = "whole"

// BuildTree builds the current snapshot as a plain directory tree, at [Tree] in the copy's directory. Its files are hard links to
// those of the copy, and are not shared with any view. A tree from an earlier call is replaced. Damaged files are used as they are,
// and missing ones are left out: see [Check].
func (s *Store) BuildTree() error {
	idx, err := openIndex(s.root, indexFile)
	if err != nil {
		return err
	}
	defer idx.close()

	if err := erase.Tree(erase.Scratch, s.root, Tree); err != nil {
		return err
	}
	err = idx.eachFile(func(id uint64, _ file) error {
		return s.retryIfFull(func() error { return s.files.unshare(dataPath(id)) })
	})
	if err != nil {
		return err
	}
	return s.linkTree(idx, s.root)
}

// linkTree builds the tree that idx describes at Tree in the directory dst, with hard links to the copy's files.
func (s *Store) linkTree(idx *index, dst *os.Root) error {
	files, err := s.root.Open(filesDir)
	if err != nil {
		return err
	}
	defer files.Close()

	linkFile := func(target *dirsync.Target, name string, id uint64) error {
		return target.Link(files, formatID(id), name)
	}
	return s.buildTree(idx, dst, allPaths, linkFile)
}

// allPaths is the filter that accepts every path.
func allPaths(string) bool { return true }

// A createFileFunc creates the copy's file with this ID at the path name in a tree. If it returns fs.ErrNotExist, the
// file is left out.
type createFileFunc func(target *dirsync.Target, name string, id uint64) error

// buildTree builds the tree that idx describes at Tree in the directory dst, with the paths that include accepts.
func (s *Store) buildTree(idx *index, dst *os.Root, include func(string) bool, createFile createFileFunc) error {
	target, err := dirsync.OpenTarget(dst)
	if err != nil {
		return err
	}

	builder := treeBuilder{target: target, createFile: createFile, special: dirsync.SpecialLinks{}}
	err = idx.eachName(func(name string, entry dirsync.Entry) error {
		if !include(name) {
			return nil
		}
		if err := s.checkAborted(); err != nil {
			return err
		}
		return builder.add(name, entry)
	})
	if err != nil {
		return errors.Join(err, target.Close())
	}

	err = builder.setDirAttributes()
	return errors.Join(err, target.Close())
}

// treeBuilder creates the entries of a plain tree.
type treeBuilder struct {
	target     *dirsync.Target
	createFile createFileFunc
	special    dirsync.SpecialLinks
	dirSteps   []dirsync.Step // the steps that set the attributes of directories, parents first
}

// add creates one entry and sets its attributes. Directories get theirs later, when their contents no longer change.
func (b *treeBuilder) add(name string, entry dirsync.Entry) error {
	setAttributes := dirsync.Step{Do: dirsync.SetAttributes, Name: name, Entry: entry}
	if name == "." {
		// The root exists already, and is the parent of all other directories.
		b.dirSteps = slices.Insert(b.dirSteps, 0, setAttributes)
		return nil
	}

	created, err := b.create(name, entry)
	if err != nil {
		return err
	}
	if !created {
		return nil
	}

	if entry.Mode.IsDir() {
		b.dirSteps = append(b.dirSteps, setAttributes)
		return nil
	}
	return b.target.Apply(setAttributes)
}

// create creates one entry. It returns false for a regular file that is missing from the copy.
func (b *treeBuilder) create(name string, entry dirsync.Entry) (bool, error) {
	if entry.ID == 0 { // not a regular file
		return true, b.target.Apply(b.special.Create(name, entry))
	}

	if err := b.createFile(b.target, name, entry.ID); err != nil {
		return false, ignoreNotExist(err)
	}
	return true, nil
}

// setDirAttributes sets the attributes of all directories, children first.
func (b *treeBuilder) setDirAttributes() error {
	for _, step := range slices.Backward(b.dirSteps) {
		if err := b.target.Apply(step); err != nil {
			return err
		}
	}
	return nil
}

// Detach renames the tree that BuildTree has built to [DetachedTree], and removes the copy's own links to the files. The snapshot time
// stays readable, but the copy cannot be updated until [Store.Reattach]. Detach can be called again after an error.
func (s *Store) Detach() error {
	if !s.Detached() {
		if err := s.runSteps(func() error { return dirsync.SyncFS(s.root) }, s.rename(Tree, DetachedTree)); err != nil {
			return err
		}
	}
	return s.runSteps(s.remove(erase.Scratch, filesDir))
}

// Detached reports whether [Store.Detach] has put the complete tree at [DetachedTree].
func (s *Store) Detached() bool {
	_, err := s.root.Lstat(DetachedTree)
	return err == nil
}

// IsDetachedOrLost reports whether the copy in root has been detached or has lost its files, so that it can no longer be updated or read.
func IsDetachedOrLost(root *os.Root) bool {
	detached, _ := exists(root, DetachedTree)
	filesLost := isMissing(root, filesDir)
	return detached || filesLost
}

// WasComplete reports whether a copy without a snapshot may have had one before it lost its index.
func WasComplete(root *os.Root) bool {
	return !isMissing(root, damagedIndexFile) || !isMissing(root, historyDir)
}
