package dirsync

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
)

// IDMap gives the IDs that a store has for the files of a tree. They differ when the store was filled from another disk, such as
// that of an earlier home. No two files get the same one, not even files that the tree does not have yet. The zero value changes nothing.
type IDMap struct {
	pairs []idPair // sorted by from. They are a permutation, and all other IDs stay
}

type idPair struct{ from, to uint64 }

func sorted(pairs []idPair) IDMap {
	slices.SortFunc(pairs, func(a, b idPair) int { return cmp.Compare(a.from, b.from) })
	return IDMap{pairs}
}

// newIDMap returns a translation that has these pairs of an ID in the tree and one in the store. No ID is twice on one side.
func newIDMap(ids map[uint64]uint64) IDMap {
	var pairs []idPair
	taken := map[uint64]bool{}
	for from, to := range ids {
		if from != to {
			pairs, taken[to] = append(pairs, idPair{from, to}), true
		}
	}
	for _, first := range pairs { // each chain of pairs becomes a cycle, so that an ID which the store uses otherwise gets a free one
		if taken[first.from] {
			continue
		}
		last := first.to
		for next, ok := ids[last]; ok; next, ok = ids[last] {
			last = next
		}
		pairs = append(pairs, idPair{last, first.from})
	}
	return sorted(slices.Clone(pairs)) // without the room that append has left
}

func (t *IDMap) inverse() IDMap {
	pairs := make([]idPair, len(t.pairs))
	for i, p := range t.pairs {
		pairs[i] = idPair{p.to, p.from}
	}
	return sorted(pairs)
}

func (t *IDMap) id(id uint64) uint64 {
	if i, ok := slices.BinarySearchFunc(t.pairs, id, func(p idPair, id uint64) int { return cmp.Compare(p.from, id) }); ok {
		return t.pairs[i].to
	}
	return id
}

// Step returns a step of a source as the store needs it.
func (t *IDMap) Step(s Step) Step {
	if id, err := strconv.ParseUint(s.Name, 10, 64); err == nil && len(t.pairs) > 0 {
		s.Name, s.Entry.ID = storeName(t.id(id)), 0
	}
	return s
}

// Names returns names of a source as the store needs them. It does not change them, and may return the same map.
func (t *IDMap) Names(names map[string]Entry) map[string]Entry {
	if len(t.pairs) == 0 {
		return names
	}
	out := make(map[string]Entry, len(names))
	for name, e := range names {
		e.ID = t.id(e.ID)
		out[name] = e
	}
	return out
}

// matchKey is what two files have in common that count as the same one.
type matchKey struct {
	name           string
	id             uint64
	size, modified int64
}

// matchKeys are tried in this order. Blocks are compared in any case, so a wrong guess only has more sent.
var matchKeys = []func(name string, e Entry) matchKey{
	func(name string, e Entry) matchKey { return matchKey{name: name, size: e.Size, modified: e.Modified} }, // unchanged
	func(_ string, e Entry) matchKey { return matchKey{id: e.ID, size: e.Size, modified: e.Modified} },      // renamed on this disk
	func(_ string, e Entry) matchKey { return matchKey{size: e.Size, modified: e.Modified} },                // renamed
	func(name string, _ Entry) matchKey { return matchKey{name: name} },                                     // changed
}

// matchFiles returns for files of the tree the IDs that they have in a store with these names.
func (x *index) matchFiles(names map[string]Entry) map[uint64]uint64 {
	ids, taken := map[uint64]uint64{}, map[uint64]bool{0: true}
	left := slices.Sorted(maps.Keys(names))
	for _, like := range matchKeys {
		if left = slices.DeleteFunc(left, func(name string) bool { return taken[names[name].ID] }); len(left) == 0 {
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
