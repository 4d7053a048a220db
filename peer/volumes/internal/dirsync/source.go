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
	root     *os.Root
	target   State  // the target's initial state; after the first round, only the Entries of a plain tree, with source IDs
	imported bool   // the first round has moved the initial state into the index
	present  int64  // the value for Round.Present
	store    *store // nil unless the target is a store, see NewStoreSource

	// Throttled makes rounds sleep as long as they read, to leave the disk to other programs half of the time. It has no effect on rounds
	// during which nobody writes.
	Throttled bool
	// Thorough makes every call of Round reread the files that may have had a write in flight when they were last read. Without it, a
	// round that is not the last rereads such a file only once its last change is a minute old.
	Thorough bool
	// Progress, unless nil, is called when a round has scanned the tree, and then often while it reads. An error ends the round.
	Progress func(Round) error
}

// NewSource returns a Source for the tree at root, whose target is a plain directory tree in the state has. It takes ownership of has.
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

func (s *Source) round(p roundOptions, send func(Step) error) (r Round, err error) {
	unreliableCtime := (p.quiescent || s.store != nil) && s.CtimeUnreliable()
	if err := s.scan(p, unreliableCtime); err != nil {
		return r, err
	}
	s.sweep()
	if !s.imported {
		s.importState()
	}
	in := reader{source: s, quiescent: p.quiescent, quietBefore: quietBefore(), send: send}
	stale := s.stale(&in, p.thorough, unreliableCtime)
	if err := s.progress(in.round); err != nil {
		return in.round, err
	}
	if s.store != nil {
		err = s.syncStore(&in, stale)
	} else {
		err = s.syncTree(&in, stale)
	}
	r = in.round
	if err == nil {
		r.Unchanged, s.differs = !s.differs && r.Sent == 0 && r.Unstable == 0, false
	}
	return r, err
}

// scan updates the index from the report of the options, or by a full walk if there is none or it cannot be relied on.
func (s *Source) scan(p roundOptions, unreliableCtime bool) error {
	l := scanner{&s.index, p.quiescent}
	if p.report != nil && s.top != nil && !unreliableCtime {
		if err := l.rescanReported(s.root, p.report); !isMoved(err) {
			return err
		}
	}
	return l.walk(s.root)
}

// sweep drops the regular files that have lost all their names from the index, and queues their removal from a store.
func (s *Source) sweep() {
	for _, f := range s.orphans {
		if f.names == nil && s.files[f.id] == f {
			delete(s.files, f.id)
			if f.stored {
				s.store.gone = append(s.store.gone, f.id)
			}
		}
	}
	s.orphans = nil
}

// stale returns the files that this round has to read, and marks them as unread. It also adds up the sizes of all files in in.round.
func (s *Source) stale(in *reader, thorough, unreliableCtime bool) (stale []*inode) {
	in.round.Present = s.present
	for _, f := range s.files {
		in.round.Size += f.size
		in.round.Allocated += f.allocated()
		recheck := f.trust == unsettled && (thorough || !in.quiescent && f.isQuiet(in.quietBefore))
		if unreliableCtime || f.trust == unread || recheck {
			f.trust = unread
			stale = append(stale, f)
		}
	}
	slices.SortFunc(stale, func(a, b *inode) int { return cmp.Compare(a.id, b.id) }) // inode order is roughly the order on the disk
	return stale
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

// importFile records that the target's file old is the counterpart of the source file f. f is nil if it has no counterpart.
func (s *Source) importFile(f *inode, old Entry) {
	sums := s.target.sumsOf(old)
	if f == nil {
		s.present += sums.data(old.Size)
		return
	}
	f.targetSize, f.sums = old.Size, sums
	s.present += min(old.Size, f.allocated()) // includes allocated zeros, which need not be sent either
}

// Len returns the number of paths that the tree had in the last round.
func (s *Source) Len() int { return s.count }

// Each calls do for each path that the tree had in the last round.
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
	out := make(map[string]Entry, len(s.changes))
	for name := range s.changes {
		out[name] = Entry{}
		if f := s.lookup(name); f != nil {
			out[name] = f.entry()
		}
	}
	s.changes = map[string]bool{}
	return out
}

// resize sends the step that gives the target's file name the size of the source file, if they differ. Added bytes read as zeros.
func (f *inode) resize(name string, send func(Step) error) error {
	if f.targetSize == f.size {
		return nil
	}
	if err := send(Step{Do: Resize, Name: name, Entry: Entry{ID: f.id, Size: f.size}}); err != nil {
		return err
	}
	f.resized(f.size)
	return nil
}

// resized records that the target's file has a new size, and drops the block hashes that this invalidates.
func (f *inode) resized(size int64) {
	if size < f.targetSize {
		f.sums.truncate(size)
		if size%block != 0 {
			// The old hash would match again if the source got its old content back before the next read.
			f.sums.invalidate(size/block, size)
		}
	}
	f.targetSize = size
}
