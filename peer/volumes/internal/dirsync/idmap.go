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

func sortedIDMap(pairs []idPair) IDMap {
	slices.SortFunc(pairs, func(a, b idPair) int { return cmp.Compare(a.from, b.from) })
	return IDMap{pairs}
}

// newIDMap builds an IDMap from ids, a one-to-one map of source file IDs to target file IDs. It adds pairs as needed, so
// that no two IDs map to the same one.
func newIDMap(ids map[uint64]uint64) IDMap {
	var pairs []idPair
	isTarget := map[uint64]bool{}
	for from, to := range ids {
		if from != to {
			pairs = append(pairs, idPair{from: from, to: to})
			isTarget[to] = true
		}
	}

	// Unlisted IDs map to themselves. In a chain 1->2->3, both 2 and 3 would map to 3, so add 3->1.
	var closing []idPair
	for _, pair := range pairs {
		startsChain := !isTarget[pair.from]
		if startsChain {
			closing = append(closing, idPair{from: chainEnd(ids, pair.to), to: pair.from})
		}
	}
	return sortedIDMap(slices.Concat(pairs, closing))
}

// chainEnd follows the mapping from id, and returns the first ID that is not mapped.
func chainEnd(ids map[uint64]uint64, id uint64) uint64 {
	for {
		next, ok := ids[id]
		if !ok {
			return id
		}
		id = next
	}
}

func (m *IDMap) inverse() IDMap {
	pairs := make([]idPair, len(m.pairs))
	for i, p := range m.pairs {
		pairs[i] = idPair{p.to, p.from}
	}
	return sortedIDMap(pairs)
}

// translate returns the ID that id maps to.
func (m *IDMap) translate(id uint64) uint64 {
	i, found := slices.BinarySearchFunc(m.pairs, id, func(pair idPair, id uint64) int {
		return cmp.Compare(pair.from, id)
	})
	if !found {
		return id
	}
	return m.pairs[i].to
}

// Step returns a step of the source with its file ID mapped to that of the store.
func (m *IDMap) Step(step Step) Step {
	if len(m.pairs) == 0 {
		return step
	}

	// In a store, the name of a file is its ID.
	id, err := strconv.ParseUint(step.Name, 10, 64)
	if err != nil {
		return step
	}
	step.Name = storeName(m.translate(id))
	step.Entry.ID = 0 // the source's ID is not valid in the store
	return step
}

// Names returns the entries of the source with their file IDs mapped to those of the store. It does not modify names, but may return it.
func (m *IDMap) Names(names map[string]Entry) map[string]Entry {
	if len(m.pairs) == 0 {
		return names
	}
	out := make(map[string]Entry, len(names))
	for name, e := range names {
		e.ID = m.translate(e.ID)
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

// matchFiles guesses which existing file of the target corresponds to each source file, so that its data need not be sent
// again. It returns the target's file IDs by source ID.
func (x *index) matchFiles(storeEntries map[string]Entry) map[uint64]uint64 {
	storeIDs := map[uint64]uint64{}
	matched := map[uint64]bool{} // by store ID
	remaining := slices.Sorted(maps.Keys(storeEntries))
	needsNoMatch := func(name string) bool {
		entry := storeEntries[name]
		return !entry.isFile() || matched[entry.ID]
	}

	// Try one heuristic after another on the files that have no match yet.
	for _, keyOf := range matchKeys {
		remaining = slices.DeleteFunc(remaining, needsNoMatch)
		if len(remaining) == 0 {
			break
		}

		candidates := make(map[matchKey]uint64, len(remaining))
		for _, name := range remaining {
			entry := storeEntries[name]
			candidates[keyOf(name, entry)] = entry.ID
		}

		x.top.each(".", func(name string, file *inode) {
			_, hasMatch := storeIDs[file.id]
			if hasMatch || !file.mode.IsRegular() {
				return
			}

			storeID, found := candidates[keyOf(name, file.entry())]
			if found && !matched[storeID] {
				storeIDs[file.id] = storeID
				matched[storeID] = true
			}
		})
	}
	return storeIDs
}
