package dirsync

import (
	"cmp"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/peer/volumes/internal/watch"
)

// Source is the sending side of a sync: a directory tree, and what is known of its target. It is not safe for concurrent use.
type Source struct {
	index
	root         *os.Root
	target       State  // the target's initial state; after the first round, only the Entries of a plain tree, with source IDs
	imported     bool   // the first round has moved the initial state into the index
	presentBytes int64  // the value for Round.Present
	store        *store // nil unless the target is a store, see NewStoreSource

	// Throttled makes rounds sleep as long as they read, to leave the disk to other programs half of the time. It has no effect on rounds
	// during which nobody writes.
	Throttled bool
	// Thorough makes every call of Round reread the files that may have had a write in flight when they were last read. Without it, a
	// round that is not the last rereads such a file only once its last change is a minute old.
	Thorough bool
	// Progress, unless nil, is called when a round has scanned the tree, and then often while it reads. An error ends the round.
	Progress func(Round) error
}

// NewSource returns a Source that syncs the tree at root to a plain directory tree. The given State describes what the target already has,
// and the Source takes ownership of it.
func NewSource(root *os.Root, has State) *Source {
	return &Source{index: newIndex(), root: root, target: has}
}

// Round has the statistics of one sync round. All numbers but Unstable are bytes.
type Round struct {
	Size      int64 // the total size of all regular files
	Allocated int64 // the disk space that those files take; holes take none
	Present   int64 // the part of Allocated that the target already had before the first round
	Read      int64
	Sent      int64 // the data that the target lacked, before compression
	Unstable  int   // the number of files that may have changed during the round
	// Unchanged says that the tree is as it was in the previous round.
	Unchanged bool
}

// roundOptions selects the kind of a round.
type roundOptions struct {
	quiescent bool          // nobody writes to the tree
	thorough  bool          // reread all files that are not settled
	report    *watch.Report // what has changed according to the kernel; if nil, the whole tree is walked
}

// Round runs one sync round: it calls send with the steps that make the target equal to the source. With last, the caller promises that
// nobody writes to the tree; the round then rereads every file that may have had a write in flight, so that the target gets all data.
// After an error the Source is unusable, unless it was made by [NewStoreSource].
func (s *Source) Round(last bool, send func(Step) error) (Round, error) {
	return s.round(roundOptions{quiescent: last, thorough: last || s.Thorough}, send)
}

// PausedRound runs a round while the programs that write to the tree are frozen. To keep the pause short, it reads only the files that
// have changed since the previous round or during it. It rescans only the names in report, or all if that is nil. The report must have
// begun before the previous round did, and that round must have succeeded.
func (s *Source) PausedRound(report *watch.Report, send func(Step) error) (Round, error) {
	return s.round(roundOptions{quiescent: true, report: report}, send)
}

// round scans the tree, and sends the steps that bring the target up to date.
func (s *Source) round(opts roundOptions, send func(Step) error) (Round, error) {
	readAll := s.mustReadAll(opts)
	if err := s.scan(opts, readAll); err != nil {
		return Round{}, err
	}
	s.dropOrphans()
	if !s.imported {
		s.importState()
	}

	fileReader := &reader{source: s, quiescent: opts.quiescent, quietBefore: quietBefore(), send: send}
	stale := s.staleFiles(fileReader, opts, readAll)
	if err := s.progress(fileReader.stats); err != nil {
		return fileReader.stats, err
	}
	if err := s.syncTarget(fileReader, stale); err != nil {
		return fileReader.stats, err
	}

	stats := fileReader.stats
	contentUnchanged := stats.Sent == 0 && stats.Unstable == 0
	stats.Unchanged = contentUnchanged && !s.entriesChanged
	s.entriesChanged = false
	return stats, nil
}

// mustReadAll reports whether a round has to read all files, because ctimes do not show which have changed.
func (s *Source) mustReadAll(opts roundOptions) bool {
	mustFindAllChanges := opts.quiescent || s.store != nil
	return mustFindAllChanges && s.CtimeUnreliable()
}

// syncTarget sends the steps of one round in the form that the kind of target needs.
func (s *Source) syncTarget(in *reader, stale []*inode) error {
	if s.store != nil {
		return s.syncStore(in, stale)
	}
	return s.syncTree(in, stale)
}

// scan updates the index from the kernel's report if possible, and otherwise by a full walk.
func (s *Source) scan(opts roundOptions, readAll bool) error {
	tree := scanner{index: &s.index, quiescent: opts.quiescent}
	isFirstScan := s.top == nil
	if opts.report == nil || isFirstScan || readAll {
		return tree.walk(s.root)
	}

	err := tree.rescanReported(s.root, opts.report)
	if isMoved(err) { // the report does not explain all changes
		return tree.walk(s.root)
	}
	return err
}

// dropOrphans removes from the index the regular files whose last hard link was deleted. If the target stores such a file
// by ID, it queues the removal there too.
func (s *Source) dropOrphans() {
	for _, file := range s.orphans {
		if file.firstLink != nil {
			continue // the scan has found the file under a new name
		}
		if s.files[file.id] != file {
			continue // already dropped
		}

		delete(s.files, file.id)
		if file.inStore {
			s.store.pendingRemovals = append(s.store.pendingRemovals, file.id)
		}
	}
	s.orphans = nil
}

// staleFiles returns the files that this round has to read, and marks them as unread.
// It also adds the sizes of all files to the round's statistics.
func (s *Source) staleFiles(fileReader *reader, opts roundOptions, readAll bool) []*inode {
	stats := &fileReader.stats
	stats.Present = s.presentBytes

	var stale []*inode
	for _, file := range s.files {
		stats.Size += file.size
		stats.Allocated += file.allocated()
		if readAll || file.needsRead(opts, fileReader.quietBefore) {
			file.trust = unread
			stale = append(stale, file)
		}
	}

	// Inode order is roughly the order on the disk.
	slices.SortFunc(stale, func(a, b *inode) int { return cmp.Compare(a.id, b.id) })
	return stale
}

// needsRead reports whether a sync round has to read the file to look for changes. A file whose ctime is before
// quietCutoff is assumed to have no write in progress.
func (f *inode) needsRead(opts roundOptions, quietCutoff int64) bool {
	if f.trust == unread {
		return true
	}
	if f.trust == settled {
		return false
	}

	// The file is unsettled: a write may have been in flight during the last read.
	if opts.thorough {
		return true
	}
	if opts.quiescent {
		return false // keep the pause short
	}
	return f.isQuiet(quietCutoff) // reread the file once that write must have finished
}

func (s *Source) progress(r Round) error {
	if s.Progress == nil {
		return nil
	}
	return s.Progress(r)
}

// importState moves what the target had before the first round into the index, so that it is not sent again.
func (s *Source) importState() {
	s.imported = true
	if s.store != nil {
		s.importStoreState()
	} else {
		s.importTreeState()
	}
}

// importFile records that a file of the target is the counterpart of a source file, or of none if file is nil.
func (s *Source) importFile(file *inode, target Entry) {
	sums := s.target.sumsOf(target)
	if file == nil {
		s.presentBytes += sums.dataBytes(target.Size)
		return
	}

	file.targetSize = target.Size
	file.sums = sums
	s.presentBytes += min(target.Size, file.allocated()) // includes allocated zeros, which need not be sent either
}

// Len returns the number of paths that the tree had in the last round.
func (s *Source) Len() int { return s.count }

// Each calls the function for each path that the tree had in the last round.
func (s *Source) Each(do func(name string, e Entry)) {
	if s.top != nil {
		s.top.each(".", func(name string, f *inode) { do(name, f.entry()) })
	}
}

// Names returns the entries that the tree had in the last round, by path, in a new map.
func (s *Source) Names() map[string]Entry {
	names := make(map[string]Entry, s.count)
	s.Each(func(name string, e Entry) { names[name] = e })
	return names
}

// Changes returns the paths that rounds have found added, changed or removed since the last call. A removed path has the zero Entry. The
// first call starts the tracking and returns none.
func (s *Source) Changes() map[string]Entry {
	entries := make(map[string]Entry, len(s.changes))
	for name := range s.changes {
		if file := s.lookup(name); file != nil {
			entries[name] = file.entry()
		} else {
			entries[name] = Entry{}
		}
	}

	s.changes = map[string]bool{}
	return entries
}

// resize sends a step that resizes the named file on the target, if its size differs from the source's. Added bytes read as zeros.
func (f *inode) resize(name string, send func(Step) error) error {
	if f.targetSize == f.size {
		return nil
	}
	if err := send(Step{Do: Resize, Name: name, Entry: Entry{ID: f.id, Size: f.size}}); err != nil {
		return err
	}
	f.setTargetSize(f.size)
	return nil
}

// setTargetSize records that the target's file has a new size, and drops the block hashes that this invalidates.
func (f *inode) setTargetSize(size int64) {
	if size < f.targetSize {
		f.sums.truncate(size)
		if size%blockSize != 0 {
			// The target has lost the end of its last block. If the block kept its hash and the source got its old content back, the next
			// round would see no change and never resend the lost bytes.
			f.sums.invalidate(size/blockSize, size)
		}
	}
	f.targetSize = size
}
