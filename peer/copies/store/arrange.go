package store

import (
	"bufio"
	"encoding/gob"
	"errors"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// Tree is where [Store.Arrange] puts the tree, in the directory of the copy.
const Tree = tree.Dir

// Whole is the name of the tree after [Store.Detach].
const Whole = "whole"

// namesIn returns the names in a file of the copy.
func (s *Store) namesIn(file string) (names map[string]tree.Entry, err error) {
	f, err := s.root.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	decode := gob.NewDecoder(bufio.NewReader(f))
	var at time.Time
	err = errors.Join(decode.Decode(&at), decode.Decode(&names))
	return names, err
}

// Arrange makes the tree of the copy at Tree, as the volume had it. Its files are links to those of the copy, and no view has
// them. What an earlier call has left is made anew.
func (s *Store) Arrange() error {
	names, err := s.namesIn(namesFile)
	if err == nil {
		err = s.root.RemoveAll(Tree)
	}
	for _, e := range names {
		if err == nil && e.ID != 0 {
			err = s.inOrder(func() error { return s.files.own(fileOf(e.ID)) })
		}
	}
	if err != nil {
		return err
	}
	t, err := tree.OpenTarget(s.root)
	if err != nil {
		return err
	}
	return errors.Join(s.arrange(t, names), t.Close())
}

// arrange makes the tree of the copy in t.
func (s *Store) arrange(t *tree.Target, names map[string]tree.Entry) error {
	files, err := s.root.Open(filesDir)
	if err != nil {
		return err
	}
	defer files.Close()
	sorted := slices.Sorted(maps.Keys(names))
	for _, name := range sorted { // a directory comes before what is in it
		if name == "." {
			continue
		}
		e := names[name]
		err := s.inOrder(func() error {
			if e.ID == 0 {
				return t.Apply(tree.Step{Do: tree.Make, Name: name, Entry: e})
			}
			return t.Link(files, path.Base(fileOf(e.ID)), name)
		})
		if err != nil {
			return err
		}
	}
	for _, name := range slices.Backward(sorted) {
		if err := t.Apply(tree.Step{Do: tree.Set, Name: name, Entry: names[name]}); err != nil {
			return err
		}
	}
	return nil
}

// fileOf returns the name of a file in the copy.
func fileOf(id uint64) string { return path.Join(filesDir, strconv.FormatUint(id, 10)) }

// Detach gives the tree that Arrange has made the name [Whole], and removes the files of the copy, so that the tree alone has
// them. The moment stays. From then on the copy cannot be brought up to date. Detach can be called again after an error.
func (s *Store) Detach() error {
	if !s.Detached() {
		if err := s.inOrder(func() error { return tree.Sync(s.root) }, s.rename(Tree, Whole)); err != nil {
			return err
		}
	}
	return s.inOrder(func() error { return s.root.RemoveAll(filesDir) })
}

// Detached reports whether the tree is there, with all files.
func (s *Store) Detached() bool {
	_, err := s.root.Lstat(Whole)
	return err == nil
}

// Spent reports whether the files of a copy have gone, or are about to.
func Spent(root *os.Root) bool {
	_, whole := root.Lstat(Whole)
	_, files := root.Lstat(filesDir)
	return whole == nil || files != nil
}
