// Package store keeps a copy of a volume on the disk, so that it always is as the volume was at one moment.
//
// The copy is a directory:
//
//	files/       each regular file of the volume once, with its ID as name, see [tree.NewStoreSource]
//	names        the names of the volume, with their IDs and attributes, and the moment
//	difference   steps that lead to the next moment
//	next         names of the next moment; all of the difference is on the disk
//	sure         the same, when the copies of all volumes that belong together are as far
//	past/        what leads back to earlier moments
//
// A difference is carried out once next has become sure. Each step of that can be done again, so a node that has died in
// between begins anew. The names are replaced last, in one step.
//
// While there are no names, there is nothing to protect: then steps are carried out at once.
package store

import (
	"bufio"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// The names in the directory of a copy.
const (
	filesDir   = "files"
	difference = "difference"
	namesFile  = "names"
	nextFile   = "next"
	sureFile   = "sure"
	newFile    = "new" // is about to be next
	ownFile    = "own" // is about to replace a file that somebody else has, too
)

// Store is the copy of one volume. It is not safe for concurrent use.
type Store struct {
	root  *os.Root
	alive func() error

	whole  bool // there are names
	files  files
	arrive *os.File      // the difference, or nil
	buffer *bufio.Writer // to arrive
	size   int64         // of the data that it writes
	most   int64         // bytes that earlier moments may take; 0 if that is not known
}

// Open opens the copy in the directory at root, which may be empty. Before each change of the disk it calls alive, and stops
// there if that returns an error. Settle has to be called before all else.
func Open(root *os.Root, alive func() error) (*Store, error) {
	if err := errors.Join(root.RemoveAll(Tree), root.RemoveAll(ownFile)); err != nil { // a node has died with them
		return nil, err
	}
	if _, err := root.Lstat(namesFile); errors.Is(err, fs.ErrNotExist) {
		if err := root.Mkdir(filesDir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	return &Store{root: root, alive: alive, files: files{root: root, written: map[string]bool{}}}, nil
}

// Close closes the files of the copy, and root. A difference that is not prepared is lost, and gives back its room on the disk.
func (s *Store) Close() error {
	err := s.files.close()
	if s.arrive != nil {
		err = errors.Join(err, s.endDifference(), s.root.Remove(difference))
	}
	return errors.Join(err, s.root.Close())
}

// State looks at all files, and returns what the copy has.
func (s *Store) State() (tree.State, error) {
	root, err := s.root.OpenRoot(filesDir)
	if err != nil {
		return tree.State{}, err
	}
	defer root.Close()
	return tree.Look(root)
}

// Add takes a step of the next difference.
func (s *Store) Add(step tree.Step) error {
	if err := s.alive(); err != nil {
		return err
	}
	if !s.whole {
		return s.files.do(step)
	}
	if len(step.Name)+len(step.Data) > mostData {
		return errors.New("a step is too large")
	}
	if s.arrive == nil {
		f, err := s.root.Create(difference)
		if err != nil {
			return err
		}
		s.size = 0
		s.arrive, s.buffer = f, bufio.NewWriterSize(f, 256<<10)
	}
	s.size += step.Len()
	return writeStep(s.buffer, step)
}

// inOrder carries out steps until one fails, or the Store may not go on.
func (s *Store) inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := s.alive(); err != nil {
			return err
		}
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// Prepare ends the difference. When it returns, all of that is on the disk.
func (s *Store) Prepare(at time.Time, names map[string]tree.Entry) error {
	sync := func() error { return nil }
	if s.arrive != nil {
		sync = func() error {
			if tree.Free(s.root) < s.size {
				_ = s.root.RemoveAll(pastDir)
			}
			if free := tree.Free(s.root); free < s.size { // else it might not be possible to carry it out
				return fmt.Errorf("the disk has only %d MB free, and the difference may need %d MB", free>>20, s.size>>20)
			}
			return errors.Join(s.buffer.Flush(), s.arrive.Sync(), s.endDifference())
		}
	} else if !s.whole {
		sync = func() error { return tree.Sync(s.root) } // many files at once
	}
	return s.inOrder(s.files.close, sync, func() error { return s.write(newFile, at, names) }, s.rename(newFile, nextFile), s.syncDir)
}

func (s *Store) endDifference() error {
	if s.arrive == nil {
		return nil
	}
	err := s.arrive.Close()
	s.arrive, s.buffer = nil, nil
	return err
}

func (s *Store) write(name string, at time.Time, names map[string]tree.Entry) error {
	f, err := s.root.Create(name)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(f)
	encode := gob.NewEncoder(out)
	return errors.Join(encode.Encode(at), encode.Encode(names), out.Flush(), f.Sync(), f.Close(), s.root.Chtimes(name, at, at))
}

func (s *Store) rename(from, to string) func() error {
	return func() error { return s.root.Rename(from, to) }
}

func (s *Store) syncDir() error { return syncFile(s.root, ".") }

// apply carries out a difference that is sure.
func (s *Store) apply() error {
	return s.inOrder(s.orForget(s.remember), s.play, s.files.close, s.files.sync, s.rename(sureFile, namesFile), s.syncDir, s.forget, s.orForget(s.thin))
}

func (s *Store) play() error {
	return s.read(difference, nil, func(step tree.Step) error {
		return s.inOrder(func() error { return s.files.do(step) })
	})
}

// forget removes what has arrived of the next difference. It removes next first, which says that the difference is whole.
func (s *Store) forget() error {
	return s.inOrder(s.endDifference, s.remove(nextFile), s.remove(difference))
}

func (s *Store) remove(name string) func() error {
	return func() error { return remove(s.root, name) }
}

func remove(root *os.Root, name string) error {
	if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Settle brings the copies of volumes that belong together to one moment: the next one if all are prepared for it, and else
// the last one. It can be called again after an error, also by another process.
func Settle(all []*Store) error {
	at, err := newest(rootsOf(all))
	if err != nil {
		return err
	}
	for _, s := range all { // none must change before all are sure
		if next, err := moment(s.root, nextFile); err != nil {
			return err
		} else if !next.IsZero() && next.Equal(at) {
			if err := s.inOrder(s.rename(nextFile, sureFile), s.syncDir); err != nil {
				return err
			}
		}
	}
	for _, s := range all {
		sure, err := moment(s.root, sureFile)
		if err != nil {
			return err
		}
		finish := s.forget
		if !sure.IsZero() {
			finish = s.apply
		}
		if err := finish(); err != nil {
			return err
		}
		names, err := moment(s.root, namesFile)
		if err != nil {
			return err
		}
		s.whole = !names.IsZero()
	}
	return nil
}

func rootsOf(all []*Store) (roots []*os.Root) {
	for _, s := range all {
		roots = append(roots, s.root)
	}
	return roots
}

// Shown is like Moment.
func Shown(all []*Store) (time.Time, error) { return Moment(rootsOf(all)) }

// newest returns the last moment for which all copies have what they need, or zero.
func newest(copies []*os.Root) (last time.Time, err error) {
	count := map[time.Time]int{}
	for _, root := range copies {
		own := map[time.Time]bool{}
		for _, name := range []string{nextFile, sureFile, namesFile} { // in the order in which one becomes the other
			at, err := moment(root, name)
			if err != nil {
				return last, err
			}
			if !at.IsZero() && !own[at] {
				own[at] = true
				count[at]++
			}
		}
	}
	for at, n := range count {
		if n == len(copies) && at.After(last) {
			last = at
		}
	}
	return last, nil
}

// Moment returns the moment that the copies of volumes that belong together show, or zero if they show none. It changes
// nothing, and may be called while somebody changes them.
func Moment(copies []*os.Root) (time.Time, error) {
	at, err := newest(copies)
	if err != nil || at.IsZero() {
		return at, err
	}
	var still time.Time // until when no volume had changed
	for _, root := range copies {
		names, err := moment(root, namesFile)
		if err != nil || !names.Equal(at) {
			return at, err // they are about to be replaced
		}
		info, err := root.Stat(namesFile)
		if err != nil {
			return at, err
		}
		if mod := info.ModTime().UTC(); still.IsZero() || mod.Before(still) {
			still = mod
		}
	}
	return still, nil
}

// Still notes that the volume had not changed at a later moment either.
func (s *Store) Still(at time.Time) error {
	return s.inOrder(func() error { return s.root.Chtimes(namesFile, at, at) })
}

// moment returns that of a file with names, or zero if there is none.
func moment(root *os.Root, name string) (at time.Time, err error) {
	f, err := root.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return at, nil
	}
	if err != nil {
		return at, err
	}
	defer f.Close()
	err = gob.NewDecoder(f).Decode(&at)
	return at.UTC(), err
}
