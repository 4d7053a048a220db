package tree

import (
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"
)

// unknown is the sum of a block of which a copy has something else, whatever the original has.
const unknown = 0

// NewStoreSource returns the tree at root, whose copy is a store: a directory that has each regular file once, with its ID
// as name, and nothing else. [Source.Names] has the rest. So the steps are only Make, Remove, Resize and Write.
//
// After an error of [Source.Round], the next round goes on, if send has kept each step that it was called with.
func NewStoreSource(root *os.Root, has State) *Source {
	s := NewSource(root, has)
	s.store = true
	return s
}

// Names returns all names that the tree had in the last round. The caller must not change them.
func (s *Source) Names() map[string]Entry { return s.names }

// Digest returns a sum of all that the tree had in the last round. It stays the same on one file system.
func (s *Source) Digest() uint64 {
	sum := xxhash.New()
	for _, name := range slices.Sorted(maps.Keys(s.names)) {
		e := s.names[name]
		fmt.Fprintf(sum, "%q %+v\n", name, e)
		if e.ID != 0 {
			for _, one := range s.inodes[e.ID].sums {
				_, _ = sum.Write(binary.LittleEndian.AppendUint64(nil, one))
			}
		}
	}
	return sum.Sum64()
}

// copied returns what the copy has to have, if these are the names of the tree.
func (s *Source) copied(now map[string]Entry) map[string]Entry {
	if !s.store {
		return now
	}
	out := map[string]Entry{".": {Mode: os.ModeDir}}
	for _, e := range now {
		if e.ID != 0 {
			out[strconv.FormatUint(e.ID, 10)] = Entry{ID: e.ID, Size: e.Size}
		}
	}
	return out
}

// nameOf returns the name of a file in the copy.
func (s *Source) nameOf(id uint64, f *inode) string {
	if s.store {
		return strconv.FormatUint(id, 10)
	}
	return f.name
}

// doubt has the next round read files again.
func (s *Source) doubt(ids []uint64) {
	for _, id := range ids {
		s.inodes[id].changed = 0
	}
}

// Join makes s the source of the stores that o had, too. Both have had a round of the same tree. Afterwards, o is of no use.
// The steps that make the stores alike go to own, for those that s had, and to others. Where contents differ, the next round
// sends them to all.
func (s *Source) Join(o *Source, own, others func(Step) error) error {
	for name, e := range o.has.Entries {
		if _, ok := s.has.Entries[name]; !ok {
			if err := others(Step{Do: Remove, Name: name, Entry: e}); err != nil {
				return err
			}
		}
	}
	for name, e := range s.has.Entries {
		if e.ID == 0 {
			continue
		}
		f, there := s.inodes[e.ID], o.inodes[e.ID]
		if _, ok := o.has.Entries[name]; !ok || there == nil {
			there = &inode{}
			if err := others(Step{Do: Make, Name: name, Entry: e}); err != nil {
				return err
			}
		}
		if err := f.join(name, there, own, others); err != nil {
			return err
		}
	}
	return nil
}

// join gives two copies of a file the lesser of their sizes, and marks the blocks in which they differ.
func (f *inode) join(name string, there *inode, own, others func(Step) error) error {
	size := min(f.size, there.size)
	cut := Step{Do: Resize, Name: name, Entry: Entry{Size: size}}
	if f.size != size {
		if err := own(cut); err != nil {
			return err
		}
		f.changed = 0
	}
	if there.size != size {
		if err := others(cut); err != nil {
			return err
		}
		f.changed = 0
	}
	f.size, f.sums = size, f.sums[:(size+block-1)/block]
	for i, sum := range f.sums {
		if sum != there.sums[i] || f.changed == 0 && i == len(f.sums)-1 {
			f.sums[i], f.changed = unknown, 0
		}
	}
	return nil
}
