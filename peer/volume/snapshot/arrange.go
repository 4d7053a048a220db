package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
)

// Tree is where [Store.BuildTree] puts the tree, in the directory of the copy.
const Tree = dirsync.Dir

// DetachedTree is the name of the tree after [Store.Detach].
const DetachedTree = "whole"

// BuildTree makes the tree of the copy at Tree, as the volume had it. Its files are links to those of the copy, and no view has
// them. What an earlier call has left is made anew. Damaged files are taken as they are, and missing ones are left out: see [Check].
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

// link makes the tree of an index at Tree in the directory to, with links to the files of the copy.
func (s *Store) link(x *index, to *os.Root) error {
	files, err := s.root.Open(filesDir)
	if err != nil {
		return err
	}
	defer files.Close()
	return s.buildTree(x, to, nil, func(t *dirsync.Target, name string, id uint64) error { return t.Link(files, formatID(id), name) })
}

// buildTree makes the tree of an index at Tree in the directory to, with the names that only wants, or all if that is nil. Put
// makes a regular file, which is left out if the error is fs.ErrNotExist.
func (s *Store) buildTree(x *index, to *os.Root, only func(string) bool, put func(t *dirsync.Target, name string, id uint64) error) error {
	t, err := dirsync.OpenTarget(to)
	if err != nil {
		return err
	}
	var dirs []dirsync.Step // get their attributes last, when nothing changes in them any more
	err = x.eachName(func(name string, e dirsync.Entry) error {
		if only != nil && !only(name) {
			return nil
		}
		set, err := dirsync.Step{Do: dirsync.SetAttributes, Name: name, Entry: e}, s.alive()
		switch {
		case err != nil:
		case name == ".":
			dirs = slices.Insert(dirs, 0, set)
			return nil
		case e.ID == 0:
			err = t.Apply(dirsync.Step{Do: dirsync.Create, Name: name, Entry: e})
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

// Detach gives the tree that Arrange has made the name [DetachedTree], and removes the files of the copy, so that the tree alone has
// them. The moment stays. From then on the copy cannot be brought up to date. Detach can be called again after an error.
func (s *Store) Detach() error {
	if !s.Detached() {
		if err := s.inOrder(func() error { return dirsync.SyncFS(s.root) }, s.rename(Tree, DetachedTree)); err != nil {
			return err
		}
	}
	return s.inOrder(s.remove(erase.Scratch, filesDir))
}

// Detached reports whether the tree is there, with all files.
func (s *Store) Detached() bool {
	_, err := s.root.Lstat(DetachedTree)
	return err == nil
}

// Consumed reports whether the files of a copy have gone, or are about to.
func Consumed(root *os.Root) bool {
	_, whole := root.Lstat(DetachedTree)
	_, files := root.Lstat(filesDir)
	return whole == nil || errors.Is(files, fs.ErrNotExist)
}

// WasComplete reports whether a copy that shows no moment may have shown one before it lost its names.
func WasComplete(root *os.Root) bool {
	return slices.ContainsFunc([]string{damagedIndexFile, historyDir}, func(name string) bool {
		_, err := root.Lstat(name)
		return !errors.Is(err, fs.ErrNotExist)
	})
}
