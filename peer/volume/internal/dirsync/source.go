package dirsync

import (
	"cmp"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/peer/volume/internal/watch"
)

// Source is a tree that is being copied. It is not safe for concurrent use.
type Source struct {
	index
	root     *os.Root
	target   State  // what the copy had before the first round. Afterwards only the Entries of a copy that is no store, with the IDs of the tree
	imported bool   // the first round has taken over from has
	present  int64  // see Round.Had
	store    *store // nil unless the copy is one

	// Throttled has the rounds take at most half of the time, and leave the rest to programs that use the same disk.
	Throttled bool
	// Thorough has each round read the files that are not settled. Without it, one that is not the last reads such a file only when
	// that settles it.
	Thorough bool
	// Progress is called when a round knows what there is, and then often. An error ends the round. It may be nil.
	Progress func(Round) error
}

// NewSource returns the tree at root, and that its copy has this already. The Source owns has from then on.
func NewSource(root *os.Root, has State) *Source {
	return &Source{index: newIndex(), root: root, target: has}
}

// Round says what a round has found. All but Open are bytes.
type Round struct {
	Size      int64 // of all files
	Allocated int64 // that they take on the disk: holes take none
	Present   int64 // of the room, what the copy had before the first round
	Read      int64
	Sent      int64 // what the copy did not have
	Unstable  int   // files that may have changed during the round
	// Unchanged says that the tree is as it was in the round before.
	Unchanged bool
}

// roundOptions says how a round goes about it.
type roundOptions struct {
	quiescent bool          // nobody writes
	thorough  bool          // all files that are not settled are read
	report    *watch.Report // stands in for a walk; may be nil
}

// Round calls send with the steps that make the copy equal. Last means that nobody writes to the tree: then all files that are not
// settled are read, so that the copy has all that was written. After an error, the Source is of no use, unless it is that of a store.
func (s *Source) Round(last bool, send func(Step) error) (Round, error) {
	return s.round(roundOptions{quiescent: last, thorough: last || s.Thorough}, send)
}

// PausedRound is a round for which the programs stand still. To be short, it reads only the files that have changed since the round before,
// or were changing in it. It looks only at the names in the report, or at all if that is nil. A report must have begun before the round
// before did, and that round must not have failed.
func (s *Source) PausedRound(report *watch.Report, send func(Step) error) (Round, error) {
	return s.round(roundOptions{quiescent: true, report: report}, send)
}

func (s *Source) round(p roundOptions, send func(Step) error) (r Round, err error) {
	blind := (p.quiescent || s.store != nil) && s.CtimeUnreliable()
	if err := s.scan(p, blind); err != nil {
		return r, err
	}
	s.sweep()
	if !s.imported {
		s.importState()
	}
	in := reader{source: s, quiescent: p.quiescent, quietBefore: quietBefore(), send: send}
	stale := s.stale(&in, p.thorough, blind)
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

// scan brings the index up to date.
func (s *Source) scan(p roundOptions, blind bool) error {
	l := scanner{&s.index, p.quiescent}
	if p.report != nil && s.top != nil && !blind {
		if err := l.rescanReported(s.root, p.report); !isMoved(err) {
			return err
		}
	}
	return l.walk(s.root)
}

// sweep forgets the regular files that have no name any more.
func (s *Source) sweep() {
	for _, f := range s.orphans {
		if f.names == nil && s.files[f.id] == f {
			if delete(s.files, f.id); f.stored {
				s.store.gone = append(s.store.gone, f.id)
			}
		}
	}
	s.orphans = nil
}

// stale returns the files that a round has to read, which count as unread until it has. It notes the sizes of all in the round.
func (s *Source) stale(in *reader, thorough, blind bool) (stale []*inode) {
	in.round.Present = s.present
	for _, f := range s.files {
		in.round.Size += f.size
		in.round.Allocated += f.allocated()
		if blind || f.trust == unread || f.trust == unsettled && (thorough || !in.quiescent && f.isQuiet(in.quietBefore)) {
			f.trust, stale = unread, append(stale, f)
		}
	}
	slices.SortFunc(stale, func(a, b *inode) int { return cmp.Compare(a.id, b.id) }) // about the order on the disk
	return stale
}

func (s *Source) progress(r Round) error {
	if s.Progress == nil {
		return nil
	}
	return s.Progress(r)
}

// importState takes over what the copy had before the first round.
func (s *Source) importState() {
	if s.imported = true; s.store != nil {
		s.importStoreState()
	} else {
		s.importTreeState()
	}
}

// importFile has a file of the copy count as f, or as none of the tree if f is nil.
func (s *Source) importFile(f *inode, old Entry) {
	sums := s.target.sumsOf(old)
	if f == nil {
		s.present += sums.data(old.Size)
		return
	}
	f.targetSize, f.sums = old.Size, sums
	s.present += min(old.Size, f.allocated()) // not only its data: the zeros that the tree has on its disk are not sent
}

// Len returns how many names the tree had in the last round.
func (s *Source) Len() int { return s.count }

// Each calls do with each name that the tree had in the last round.
func (s *Source) Each(do func(name string, e Entry)) {
	if s.top != nil {
		s.top.each(".", func(name string, f *inode) { do(name, f.entry()) })
	}
}

// Names returns all names that the tree had in the last round, in a new map.
func (s *Source) Names() map[string]Entry {
	names := make(map[string]Entry, s.count)
	s.Each(func(name string, e Entry) { names[name] = e })
	return names
}

// Changes returns the names that rounds have found to be new, other or gone since the last call. The zero Entry stands for one that
// has gone. The first call returns none.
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

// resize gives the copy of a file, which has that name, the size of the original. What it gains reads as zeros.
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

// resized notes that the copy of a file has got a size. If its last block is longer now, that has another sum, too.
func (f *inode) resized(size int64) {
	if size < f.targetSize {
		if f.sums.truncate(size); size%block != 0 {
			f.sums.invalidate(size/block, size) // the old sum would still match if the file gets its old content back before it is read
		}
	}
	f.targetSize = size
}
