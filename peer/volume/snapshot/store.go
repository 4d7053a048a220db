package snapshot

import (
	"bufio"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/snapshot/sstable"
)

// The names in the directory of a copy.
const (
	filesDir   = "files"
	difference = "difference"
	namesFile  = "names"
	nextFile   = "next"
	sureFile   = "sure"
	newFile    = "new"           // is about to be next
	changeFile = "change"        // what is about to differ in the index
	ownFile    = "own"           // is about to replace a file that somebody else has, too
	asideFile  = "names.damaged" // until the copy is whole again
)

// ErrDamaged says that a part of a copy is not as it was written. A home repairs that when it connects again.
var ErrDamaged = sstable.ErrDamaged

// Store is the copy of one volume. It is not safe for concurrent use.
type Store struct {
	// Notify is called with a sentence when earlier moments go before their time. It may be nil.
	Notify func(text string)

	root  *os.Root
	alive func() error
	free  func() int64 // bytes on the disk

	clone    bool // see Clone
	whole    bool // there are names
	files    files
	shown    *index        // nil until it is needed
	pending  *pending      // likewise
	prepared bool          // and not settled yet
	arrive   *os.File      // the difference, or nil
	buffer   *bufio.Writer // to arrive
	size     int64         // of the data that it writes

	reported map[string]bool       // notes of damage that State has told the home of
	metas    map[string]recordMeta // by the names of records
	thinned  time.Time             // when the history was last looked at
}

// Open opens the copy in the directory at root, which may be empty. Before each change of the disk it calls alive, and stops
// there if that returns an error. Settle has to be called before all else.
func Open(root *os.Root, alive func() error) (*Store, error) {
	// A node has died with these.
	if err := errors.Join(erase.Tree(erase.Scratch, root, Tree), erase.File(erase.Scratch, root, ownFile)); err != nil {
		return nil, err
	}
	if _, err := root.Lstat(namesFile); errors.Is(err, fs.ErrNotExist) {
		if err := root.MkdirAll(filesDir, 0o700); err != nil {
			return nil, err
		}
	}
	clone, err := exists(root, cloneFile)
	if err != nil {
		return nil, err
	}
	free := func() int64 { return dirsync.Free(root) }
	return &Store{root: root, alive: alive, free: free, clone: clone, files: files{root: root, written: map[uint64]bool{}, loose: clone}}, nil
}

// Close closes the files of the copy, and root. A difference that is not prepared is lost, and gives back its room on the disk.
func (s *Store) Close() error {
	s.release()
	err := s.files.close()
	if s.arrive != nil {
		err = errors.Join(err, s.endDifference(), erase.File(erase.Unfinished, s.root, difference))
	}
	return errors.Join(err, s.root.Close())
}

// index returns that of the moment that the copy shows, which is empty while the copy is not whole.
func (s *Store) index() (x *index, err error) {
	if s.shown == nil && s.whole {
		s.shown, err = openIndex(s.root, namesFile)
	} else if s.shown == nil {
		s.shown = &index{}
	}
	return s.shown, err
}

// release forgets the index, and the steps that were to change it.
func (s *Store) release() {
	if s.shown != nil {
		s.shown.close()
	}
	s.shown, s.pending = nil, nil
}

// begin sees to it that there are checksums of all that the copy has, and something to follow the next steps.
func (s *Store) begin() error {
	if s.prepared {
		return errors.New("the copy is prepared for a moment, and was not settled")
	}
	if s.pending != nil {
		return nil
	}
	x, err := s.summed()
	if err != nil {
		return err
	}
	if s.whole {
		s.pending = newPending(x)
		return nil
	}
	s.pending, err = survey(s.root, x, s.alive)
	return err
}

// Add takes a step of the next difference. After an error, Settle has to be called before all else.
func (s *Store) Add(step dirsync.Step) error {
	if err := s.inOrder(s.begin); err != nil {
		return err
	}
	if err := s.pending.add(step); err != nil {
		return err
	}
	if !s.whole {
		return s.withRoom(func() error { return s.files.do(erase.Unfinished, step) })
	}
	if s.arrive == nil {
		err := s.withRoom(func() (err error) {
			s.arrive, err = s.root.Create(difference)
			return err
		})
		if err != nil {
			return err
		}
		s.size, s.buffer = 0, bufio.NewWriterSize(arrival{s}, bufferSize)
	}
	s.size += step.Len()
	return writeStep(s.buffer, step)
}

// arrival writes to the difference of a store, and makes room if the disk is full.
type arrival struct{ s *Store }

func (a arrival) Write(b []byte) (written int, err error) {
	err = a.s.withRoom(func() error {
		n, err := a.s.arrive.Write(b[written:])
		written += n
		return err
	})
	return written, err
}

func (s *Store) endDifference() error {
	if s.arrive == nil {
		return nil
	}
	err := s.arrive.Close()
	s.arrive, s.buffer = nil, nil
	return err
}

// Still notes that the volume had not changed at a later moment either. The error is ErrDamaged if damage waits for its repair.
func (s *Store) Still(at time.Time) error {
	return s.inOrder(
		func() error { return s.noticeDamage(nil) },
		func() error { return s.root.Chtimes(namesFile, at, at) },
		s.thinIdle,
	)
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

func (s *Store) rename(from, to string) func() error {
	return func() error { return s.root.Rename(from, to) }
}

func (s *Store) remove(why erase.Reason, name string) func() error {
	return func() error { return erase.Tree(why, s.root, name) }
}

func (s *Store) sync(name string) func() error {
	return func() error { return syncFile(s.root, name) }
}

func (s *Store) notify(text string) {
	if s.Notify != nil {
		s.Notify(text)
	}
}
