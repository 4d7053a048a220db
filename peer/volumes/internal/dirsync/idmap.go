package dirsync

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
)

// IDMap maps the file IDs of a source to those that a store uses for the same files. They differ if the store was filled from another
// disk, such as that of an earlier primary. The mapping is one-to-one, even for files that the source does not have yet. The zero value
// is the identity.
type IDMap struct {
	pairs []idPair // a permutation, sorted by from; all other IDs map to themselves
}

type idPair struct{ from, to uint64 }

func sorted(pairs []idPair) IDMap {
	slices.SortFunc(pairs, func(a, b idPair) int { return cmp.Compare(a.from, b.from) })
	return IDMap{pairs}
}

// newIDMap returns an IDMap that includes ids, which maps source IDs to store IDs and must be one-to-one.
func newIDMap(ids map[uint64]uint64) IDMap {
	var pairs []idPair
	taken := map[uint64]bool{}
	for from, to := range ids {
		if from != to {
			pairs, taken[to] = append(pairs, idPair{from, to}), true
		}
	}
	for _, first := range pairs { // close each chain into a cycle, so that no two IDs map to the same one
		if taken[first.from] {
			continue
		}
		last := first.to
		for next, ok := ids[last]; ok; next, ok = ids[last] {
			last = next
		}
		pairs = append(pairs, idPair{last, first.from})
	}
	return sorted(slices.Clone(pairs)) // the clone drops the spare capacity
}

func (m *IDMap) inverse() IDMap {
	pairs := make([]idPair, len(m.pairs))
	for i, p := range m.pairs {
		pairs[i] = idPair{p.to, p.from}
	}
	return sorted(pairs)
}

func (m *IDMap) id(id uint64) uint64 {
	if i, ok := slices.BinarySearchFunc(m.pairs, id, func(p idPair, id uint64) int { return cmp.Compare(p.from, id) }); ok {
		return m.pairs[i].to
	}
	return id
}

// Step returns a step of the source with its file ID mapped to that of the store.
func (m *IDMap) Step(s Step) Step {
	if id, err := strconv.ParseUint(s.Name, 10, 64); err == nil && len(m.pairs) > 0 {
		s.Name, s.Entry.ID = storeName(m.id(id)), 0
	}
	return s
}

// Names returns the entries of the source with their file IDs mapped to those of the store. It does not modify names, but may return it.
func (m *IDMap) Names(names map[string]Entry) map[string]Entry {
	if len(m.pairs) == 0 {
		return names
	}
	out := make(map[string]Entry, len(names))
	for name, e := range names {
		e.ID = m.id(e.ID)
		out[name] = e
	}
	return out
}

// matchKey is what a source file and a store file must have in common to be taken for the same file.
type matchKey struct {
	name           string
	id             uint64
	size, modified int64
}

// matchKeys are the heuristics for matching files, in the order in which they are tried. Blocks are compared in any case, so a wrong
// match only causes more data to be sent.
var matchKeys = []func(name string, e Entry) matchKey{
	func(name string, e Entry) matchKey { return matchKey{name: name, size: e.Size, modified: e.Modified} }, // unchanged
	func(_ string, e Entry) matchKey { return matchKey{id: e.ID, size: e.Size, modified: e.Modified} },      // renamed on this disk
	func(_ string, e Entry) matchKey { return matchKey{size: e.Size, modified: e.Modified} },                // renamed
	func(name string, _ Entry) matchKey { return matchKey{name: name} },                                     // changed
}

// matchFiles guesses which files of the source correspond to which of a store that has the given entries. It returns the store's IDs by
// the source's IDs.
func (x *index) matchFiles(names map[string]Entry) map[uint64]uint64 {
	ids, taken := map[uint64]uint64{}, map[uint64]bool{0: true}
	left := slices.Sorted(maps.Keys(names))
	for _, like := range matchKeys {
		left = slices.DeleteFunc(left, func(name string) bool { return taken[names[name].ID] })
		if len(left) == 0 {
			break
		}
		offered := make(map[matchKey]uint64, len(left))
		for _, name := range left {
			offered[like(name, names[name])] = names[name].ID
		}
		x.top.each(".", func(name string, f *inode) {
			if there := offered[like(name, f.entry())]; f.mode.IsRegular() && !taken[there] && ids[f.id] == 0 {
				ids[f.id], taken[there] = there, true
			}
		})
	}
	return ids
}
