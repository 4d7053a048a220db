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
	filesDir         = "files"
	deltaFile        = "difference"
	indexFile        = "names"
	preparedFile     = "next"
	committedFile    = "sure"
	newFile          = "new"           // is about to be next
	changeFile       = "change"        // what is about to differ in the index
	unshareFile      = "own"           // is about to replace a file that somebody else has, too
	damagedIndexFile = "names.damaged" // until the copy is whole again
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
	complete bool // there are names
	files    files
	current  *index        // nil until it is needed
	pending  *pending      // likewise
	prepared bool          // and not settled yet
	delta    *os.File      // the difference, or nil
	buffer   *bufio.Writer // to arrive
	size     int64         // of the data that it writes

	reported map[string]bool       // notes of damage that State has told the home of
	metas    map[string]recordMeta // by the names of records
	prunedAt time.Time             // when the history was last looked at
}

// Open opens the copy in the directory at root, which may be empty. Before each change of the disk it calls alive, and stops
// there if that returns an error. Settle has to be called before all else.
func Open(root *os.Root, alive func() error) (*Store, error) {
	// A node has died with these.
	if err := errors.Join(erase.Tree(erase.Scratch, root, Tree), erase.File(erase.Scratch, root, unshareFile)); err != nil {
		return nil, err
	}
	if _, err := root.Lstat(indexFile); errors.Is(err, fs.ErrNotExist) {
		if err := root.MkdirAll(filesDir, 0o700); err != nil {
			return nil, err
		}
	}
	clone, err := exists(root, cloneFile)
	if err != nil {
		return nil, err
	}
	free := func() int64 { return dirsync.FreeBytes(root) }
	return &Store{root: root, alive: alive, free: free, clone: clone, files: files{root: root, written: map[uint64]bool{}, disposable: clone}}, nil
}

// Close closes the files of the copy, and root. A difference that is not prepared is lost, and gives back its room on the disk.
func (s *Store) Close() error {
	s.release()
	err := s.files.close()
	if s.delta != nil {
		err = errors.Join(err, s.closeDelta(), erase.File(erase.Unfinished, s.root, deltaFile))
	}
	return errors.Join(err, s.root.Close())
}

// index returns that of the moment that the copy shows, which is empty while the copy is not whole.
func (s *Store) index() (x *index, err error) {
	if s.current == nil && s.complete {
		s.current, err = openIndex(s.root, indexFile)
	} else if s.current == nil {
		s.current = &index{}
	}
	return s.current, err
}

// release forgets the index, and the steps that were to change it.
func (s *Store) release() {
	if s.current != nil {
		s.current.close()
	}
	s.current, s.pending = nil, nil
}

// begin sees to it that there are checksums of all that the copy has, and something to follow the next steps.
func (s *Store) begin() error {
	if s.prepared {
		return errors.New("the copy is prepared for a moment, and was not settled")
	}
	if s.pending != nil {
		return nil
	}
	x, err := s.checksummedIndex()
	if err != nil {
		return err
	}
	if s.complete {
		s.pending = newPending(x)
		return nil
	}
	s.pending, err = scanFiles(s.root, x, s.alive)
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
	if !s.complete {
		return s.retryIfFull(func() error { return s.files.apply(erase.Unfinished, step) })
	}
	if s.delta == nil {
		err := s.retryIfFull(func() (err error) {
			s.delta, err = s.root.Create(deltaFile)
			return err
		})
		if err != nil {
			return err
		}
		s.size, s.buffer = 0, bufio.NewWriterSize(deltaWriter{s}, bufferSize)
	}
	s.size += step.Len()
	return writeStep(s.buffer, step)
}

// deltaWriter writes to the difference of a store, and makes room if the disk is full.
type deltaWriter struct{ s *Store }

func (a deltaWriter) Write(b []byte) (written int, err error) {
	err = a.s.retryIfFull(func() error {
		n, err := a.s.delta.Write(b[written:])
		written += n
		return err
	})
	return written, err
}

func (s *Store) closeDelta() error {
	if s.delta == nil {
		return nil
	}
	err := s.delta.Close()
	s.delta, s.buffer = nil, nil
	return err
}

// MarkUnchanged notes that the volume had not changed at a later moment either. The error is ErrDamaged if damage waits for its repair.
func (s *Store) MarkUnchanged(at time.Time) error {
	return s.inOrder(
		func() error { return s.checkNewDamage(nil) },
		func() error { return s.root.Chtimes(indexFile, at, at) },
		s.pruneIdle,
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
