package index

import "maps"

// Owned is the set of maps, and of values in maps, that were copied since the last [world.World], a read-only view of the node,
// was handed out, and so may be changed in place. This is copy-on-write: a World shares the maps with the index, and never
// changes. Whoever hands one out clears the set.
type Owned map[any]bool

// Own returns the map at m, ready to be changed in place. If a read-only view (a [world.World]) may share that map, Own first
// replaces it with a clone, and notes that in o.
func Own[K comparable, V any](o Owned, m *map[K]V) map[K]V {
	if !o[m] {
		*m, o[m] = maps.Clone(*m), true
	}
	return *m
}
