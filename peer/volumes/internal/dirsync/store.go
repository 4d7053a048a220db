package dirsync

import (
	"os"
	"slices"
	"strconv"
)

// store is the extra state of a [Source] whose target is a store, see [NewStoreSource].
type store struct {
	gone  []uint64         // the IDs of files that the store still has and the source has lost
	names map[string]Entry // the store's entries as given to Source.Match; nil after the first round
	ids   *IDMap
}

// NewStoreSource returns a Source for the tree at root whose target is a store: a flat directory that has each regular file once, named
// by its ID. Paths and attributes are not sent as steps; the caller gets them from [Source.Names]. So the only operations are Create,
// Remove, Resize and Write.
//
// After [Source.Round] has failed, the next round can continue, provided that no step that was passed to send got lost.
func NewStoreSource(root *os.Root, has State) *Source {
	s := NewSource(root, has)
	s.store = &store{ids: &IDMap{}}
	return s
}

// storeName returns the name under which a store keeps the file with this ID.
func storeName(id uint64) string { return strconv.FormatUint(id, 10) }

// Match makes the first round pair the store's files with those of the source by path, size and mtime instead of by ID. names are the
// store's entries, with its own IDs. Match must be called before the first round, which fills in the returned map before it sends a step.
// The caller must pass all steps and entries for this store through that map, also after a [Source.Merge].
func (s *Source) Match(names map[string]Entry) *IDMap {
	s.store.names = names
	return s.store.ids
}

// importStoreState is importState for a target that is a store.
func (s *Source) importStoreState() {
	*s.store.ids = newIDMap(s.matchFiles(s.store.names))
	back := s.store.ids.inverse()
	for name, old := range s.target.Entries {
		there, err := strconv.ParseUint(name, 10, 64)
		if err != nil {
			continue // the entry "." of the store itself
		}
		f := s.files[back.id(there)]
		s.importFile(f, old)
		if f != nil {
			f.stored = true
		} else {
			s.store.gone = append(s.store.gone, back.id(there))
		}
	}
	slices.Sort(s.store.gone)
	s.target, s.store.names = State{}, nil
}

// syncStore sends the steps of one round to a store: removals, then new files and sizes, then the changed blocks of the stale files.
func (s *Source) syncStore(in *reader, stale []*inode) error {
	for len(s.store.gone) > 0 {
		id := s.store.gone[0]
		s.store.gone = s.store.gone[1:]
		if err := in.send(Step{Do: Remove, Name: storeName(id)}); err != nil {
			return err
		}
	}
	s.store.gone = nil
	for _, f := range stale {
		if !f.stored {
			f.stored = true
			if err := in.send(Step{Do: Create, Name: storeName(f.id)}); err != nil {
				return err
			}
		}
		if err := f.resize(storeName(f.id), in.send); err != nil {
			return err
		}
	}
	return in.read(stale)
}

// Merge makes s the source for the stores of o as well, so that one read of the tree serves them all. Both must just have finished a
// round of the same tree without an error, and o is unusable afterwards. Merge aligns the files and their sizes: steps for the stores of
// s go to own, those for the stores of o to others. Blocks in which the stores differ are sent to all of them in the next round.
func (s *Source) Merge(o *Source, own, others func(Step) error) error {
	for id := range o.files {
		if s.files[id] == nil {
			if err := others(Step{Do: Remove, Name: storeName(id)}); err != nil {
				return err
			}
		}
	}
	for id, f := range s.files {
		there := o.files[id]
		if there == nil {
			there = newInode(id)
			if err := others(Step{Do: Create, Name: storeName(id)}); err != nil {
				return err
			}
		}
		if err := f.merge(there, own, others); err != nil {
			return err
		}
	}
	return nil
}

// merge truncates a file to the same size in two sets of stores, and invalidates the hashes of the blocks in which they differ. f
// describes the file in the stores that own sends to, there in those that others sends to.
func (f *inode) merge(there *inode, own, others func(Step) error) error {
	size := min(f.targetSize, there.targetSize)
	if f.targetSize != there.targetSize {
		longer, send := f, own
		if f.targetSize == size {
			longer, send = there, others
		}
		if err := send(Step{Do: Resize, Name: storeName(f.id), Entry: Entry{Size: size}}); err != nil {
			return err
		}
		longer.resized(size)
		f.trust = unread
	}
	for _, n := range append(f.sums.chunks(), there.sums.chunks()...) {
		for i := n * perChunk; i < min((n+1)*perChunk, blocksIn(size)); i++ {
			if f.sums.at(i) != there.sums.at(i) {
				f.sums.invalidate(i, size)
				f.trust = unread
			}
		}
	}
	return nil
}
