package snapshot

import (
	"bufio"
	"errors"
	"os"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// The names in the directory of a copy. The package comment describes the first five.
const (
	filesDir         = "files"
	deltaFile        = "difference"
	indexFile        = "names"
	preparedFile     = "next"
	committedFile    = "sure"
	newIndexFile     = "new"           // an index that is being written
	changeFile       = "change"        // a temporary table of changes to the index
	unshareFile      = "own"           // a private copy that is about to replace a file with other hard links
	damagedIndexFile = "names.damaged" // a damaged index, kept until the copy is complete again
)

// ErrDamaged says that a part of a copy is not as it was written. The primary repairs that when it connects again.
var ErrDamaged = sstable.ErrDamaged

// Store is the copy of one volume on the disk, with its snapshots. It is not safe for concurrent use.
type Store struct {
	// Notify, unless nil, is called with a sentence for users when snapshots are lost or dropped before their time.
	Notify func(text string)

	root         *os.Root
	checkAborted func() error // returns an error if the Store must stop changing the disk
	freeBytes    func() int64 // returns the free bytes on the disk
	reserve      Reserve      // may be nil

	isClone     bool // the copy was made by Clone
	hasSnapshot bool // the copy has an index, and so a snapshot
	files       files
	current     *index        // the index of the current snapshot; nil until it is needed
	pending     *pending      // tracks the steps of the next delta; nil until it is needed
	prepared    bool          // Prepare has succeeded, and CommitOrAbort has not been called since
	delta       *os.File      // the delta file while it is being written, or nil
	buffer      *bufio.Writer // buffers the writes to delta
	deltaBytes  int64         // the uncompressed bytes that the delta writes

	reportedNotes map[string]bool       // the damage notes that SparseState has reported to the primary
	metaCache     map[string]recordMeta // caches the metadata of undo records, by file name
	prunedAt      time.Time             // when prune last ran
}

// Open opens the copy in the directory root, which may be empty. The Store calls checkAborted before each change to the disk,
// and stops if that returns an error. [CommitOrAbort] must be called before anything else, to recover from a crash.
func Open(root *os.Root, checkAborted func() error) (*Store, error) {
	// Remove what a crash may have left.
	treeErr := erase.Tree(erase.Scratch, root, Tree)
	unshareErr := erase.File(erase.Scratch, root, unshareFile)
	if err := errors.Join(treeErr, unshareErr); err != nil {
		return nil, err
	}

	if isMissing(root, indexFile) {
		if err := root.MkdirAll(filesDir, 0o700); err != nil {
			return nil, err
		}
	}

	isClone, err := exists(root, cloneFile)
	if err != nil {
		return nil, err
	}
	return &Store{
		root:         root,
		checkAborted: checkAborted,
		freeBytes:    func() int64 { return dirsync.FreeBytes(root) },
		isClone:      isClone,
		files:        files{root: root, written: map[uint64]bool{}, disposable: isClone},
	}, nil
}

// Close closes the copy's files, and root. A delta that is not prepared is deleted.
func (s *Store) Close() error {
	s.dropCachedState()
	err := s.files.close()
	if s.delta != nil {
		err = errors.Join(err, s.closeDelta(), erase.File(erase.Unfinished, s.root, deltaFile))
	}
	return errors.Join(err, s.root.Close())
}

// index returns the index of the current snapshot. It is empty while the copy is not complete.
func (s *Store) index() (*index, error) {
	if s.current != nil {
		return s.current, nil
	}
	if !s.hasSnapshot {
		s.current = &index{}
		return s.current, nil
	}

	idx, err := openIndex(s.root, indexFile)
	if err != nil {
		return nil, err
	}
	s.current = idx
	return idx, nil
}

// dropCachedState closes the cached index, and forgets the pending steps.
func (s *Store) dropCachedState() {
	if s.current != nil {
		s.current.close()
	}
	s.current = nil
	s.pending = nil
}

// beginDelta prepares the store to receive an update, unless one has already begun. It computes any missing checksums, and
// sets s.pending.
func (s *Store) beginDelta() error {
	if s.prepared {
		return errors.New("cannot update the copy: the previous update has not finished")
	}
	if s.pending != nil {
		return nil // the delta has already begun
	}

	idx, err := s.checksummedIndex()
	if err != nil {
		return err
	}
	if s.hasSnapshot {
		s.pending = newPending(idx)
		return nil
	}

	// An initial sync resumes with the files that are already on the disk.
	s.pending, err = scanFiles(s.root, idx, s.checkAborted)
	return err
}

// Add appends one file operation to the pending update (the delta). During the initial sync there is no snapshot to
// protect, so the operation is applied at once. After an error, [CommitOrAbort] must be called before anything else.
func (s *Store) Add(step dirsync.Step) error {
	if err := s.runSteps(s.beginDelta); err != nil {
		return err
	}
	if err := s.pending.add(step); err != nil {
		return err
	}
	if !s.hasSnapshot {
		return s.applyStep(erase.Unfinished, step)
	}

	if s.delta == nil {
		if err := s.retryIfFull(s.createDelta); err != nil {
			return err
		}
		s.deltaBytes = 0
		s.buffer = bufio.NewWriterSize(deltaWriter{store: s}, bufferSize)
	}
	s.deltaBytes += step.Len()
	return writeStep(s.buffer, step)
}

// applyStep applies a step to the copy's files, and drops old snapshots if the disk is full.
func (s *Store) applyStep(why erase.Reason, step dirsync.Step) error {
	return s.retryIfFull(func() error { return s.files.apply(why, step) })
}

func (s *Store) createDelta() error {
	delta, err := s.root.Create(deltaFile)
	if err != nil {
		return err
	}
	s.delta = delta
	return nil
}

// deltaWriter writes to the delta file of a store, and drops old snapshots if the disk is full.
type deltaWriter struct{ store *Store }

func (w deltaWriter) Write(b []byte) (int, error) {
	written := 0
	err := w.store.retryIfFull(func() error {
		n, err := w.store.delta.Write(b[written:])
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
	s.delta = nil
	s.buffer = nil
	return err
}

// MarkUnchanged records that the volume was still as in the current snapshot at the later time at, which [Time] then returns. The error
// is ErrDamaged if the copy has damage that waits for repair.
func (s *Store) MarkUnchanged(at time.Time) error {
	return s.runSteps(
		func() error { return s.checkNewDamage(nil) },
		func() error { return s.root.Chtimes(indexFile, at, at) },
		s.pruneIdle,
	)
}

// runSteps calls the steps in order until one fails. It checks s.checkAborted before each.
func (s *Store) runSteps(steps ...func() error) error {
	for _, step := range steps {
		if err := s.checkAborted(); err != nil {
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
