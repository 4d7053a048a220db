package dirsync

import (
	"os"
	"slices"
	"strconv"
)

// store is what a [Source] knows of a copy that is a store, beside the inodes.
type store struct {
	gone  []uint64         // the IDs of files that it has, and the tree does not
	names map[string]Entry // see Source.Match; nil after the first round
	ids   *IDMap
}

// NewStoreSource returns the tree at root, whose copy is a store: a directory that has each regular file once, with its ID
// as name, and nothing else. [Source.Names] has the rest. So the steps are only Make, Remove, Resize and Write.
//
// After an error of [Source.Round], the next round goes on, if send has kept each step that it was called with.
func NewStoreSource(root *os.Root, has State) *Source {
	s := NewSource(root, has)
	s.store = &store{ids: &IDMap{}}
	return s
}

// storeName returns the name of a file in a store.
func storeName(id uint64) string { return strconv.FormatUint(id, 10) }

// Match has the files of a store count as those of the tree that have their names, whatever their IDs. Names are those of the store,
// with its IDs. Match must be called before the first round, which fills in the translation before its first step. The caller has to
// translate all steps and names for this store, also those of a Source that this one joins.
func (s *Source) Match(names map[string]Entry) *IDMap {
	s.store.names = names
	return s.store.ids
}

// importStoreState is adopt for a store.
func (s *Source) importStoreState() {
	*s.store.ids = newIDMap(s.matchFiles(s.store.names))
	back := s.store.ids.inverse()
	for name, old := range s.target.Entries {
		there, err := strconv.ParseUint(name, 10, 64)
		if err != nil {
			continue // the directory itself
		}
		f := s.files[back.id(there)]
		if s.importFile(f, old); f != nil {
			f.stored = true
		} else {
			s.store.gone = append(s.store.gone, back.id(there))
		}
	}
	slices.Sort(s.store.gone)
	s.target, s.store.names = State{}, nil
}

// syncStore sends the steps of a round to a store.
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

// Merge makes s the source of the stores that o had, too. Both have just had a round of the same tree, without an error. Afterwards,
// o is of no use. The steps that make the stores alike go to own, for those that s had, and to others. Where contents differ, the next
// round sends them to all.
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

// merge gives two copies of a file the lesser of their sizes, and marks the blocks in which they differ.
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
