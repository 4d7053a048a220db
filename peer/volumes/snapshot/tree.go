package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// Tree is the name of the directory in which [Store.BuildTree] and [Store.View] build a plain tree.
const Tree = dirsync.Dir

// DetachedTree is the name of the tree in the replica's directory after [Store.Detach].
const DetachedTree = "whole"

// BuildTree builds the current snapshot as a plain directory tree, at [Tree] in the replica's directory. Its files are hard links to
// those of the replica, and are not shared with any view. A tree from an earlier call is replaced. Damaged files are used as they are,
// and missing ones are left out: see [Check].
func (s *Store) BuildTree() error {
	x, err := openIndex(s.root, indexFile)
	if err != nil {
		return err
	}
	defer x.close()
	if err := erase.Tree(erase.Scratch, s.root, Tree); err != nil {
		return err
	}
	err = x.eachFile(func(id uint64, _ file) error {
		return s.retryIfFull(func() error { return s.files.unshare(fileOf(id)) })
	})
	if err != nil {
		return err
	}
	return s.link(x, s.root)
}

// link builds the tree that x describes at Tree in the directory to, with hard links to the replica's files.
func (s *Store) link(x *index, to *os.Root) error {
	files, err := s.root.Open(filesDir)
	if err != nil {
		return err
	}
	defer files.Close()
	return s.buildTree(x, to, nil, func(t *dirsync.Target, name string, id uint64) error { return t.Link(files, formatID(id), name) })
}

// buildTree builds the tree that x describes at Tree in the directory to, with the paths for which only returns true, or all if only is
// nil. It calls put to create each regular file, and skips the file if that returns fs.ErrNotExist.
func (s *Store) buildTree(x *index, to *os.Root, only func(string) bool, put func(t *dirsync.Target, name string, id uint64) error) error {
	t, err := dirsync.OpenTarget(to)
	if err != nil {
		return err
	}
	special := dirsync.SpecialLinks{}
	var dirs []dirsync.Step // directories get their attributes last, when their contents no longer change
	err = x.eachName(func(name string, e dirsync.Entry) error {
		if only != nil && !only(name) {
			return nil
		}
		set := dirsync.Step{Do: dirsync.SetAttributes, Name: name, Entry: e}
		err := s.alive()
		switch {
		case err != nil:
		case name == ".":
			dirs = slices.Insert(dirs, 0, set)
			return nil
		case e.ID == 0:
			err = t.Apply(special.Create(name, e))
		default:
			if err = put(t, name, e.ID); errors.Is(err, fs.ErrNotExist) {
				return nil
			}
		}
		if err != nil {
			return err
		}
		if e.Mode.IsDir() {
			dirs = append(dirs, set)
			return nil
		}
		return t.Apply(set)
	})
	for i := len(dirs) - 1; i >= 0 && err == nil; i-- {
		err = t.Apply(dirs[i])
	}
	return errors.Join(err, t.Close())
}

// Detach renames the tree that BuildTree has built to [DetachedTree], and removes the replica's own links to the files. The snapshot time
// stays readable, but the replica cannot be updated any more. Detach can be called again after an error.
func (s *Store) Detach() error {
	if !s.Detached() {
		if err := s.inOrder(func() error { return dirsync.SyncFS(s.root) }, s.rename(Tree, DetachedTree)); err != nil {
			return err
		}
	}
	return s.inOrder(s.remove(erase.Scratch, filesDir))
}

// Detached reports whether [Store.Detach] has put the complete tree at [DetachedTree].
func (s *Store) Detached() bool {
	_, err := s.root.Lstat(DetachedTree)
	return err == nil
}

// Consumed reports whether the replica in root has been detached or has lost its files, so that it can no longer be updated or read.
func Consumed(root *os.Root) bool {
	_, detached := root.Lstat(DetachedTree)
	_, files := root.Lstat(filesDir)
	return detached == nil || errors.Is(files, fs.ErrNotExist)
}

// WasComplete reports whether a replica without a snapshot may have had one before it lost its index.
func WasComplete(root *os.Root) bool {
	return slices.ContainsFunc([]string{damagedIndexFile, historyDir}, func(name string) bool {
		_, err := root.Lstat(name)
		return !errors.Is(err, fs.ErrNotExist)
	})
}
