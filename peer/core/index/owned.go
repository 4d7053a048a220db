package index

import "maps"

// Owned implements copy-on-write for the maps that the index shares with read-only views ([world.World]). It is the set of maps and map
// values that have been cloned since the last view was created, and so may be changed in place. Code that creates a view must clear the
// set.
type Owned map[any]bool

// Writable makes a map safe to modify and returns it. If a read-only view (a [world.World]) may share the map, Writable first replaces
// it with a clone, and marks the clone as owned.
func Writable[K comparable, V any](owned Owned, m *map[K]V) map[K]V {
	if !owned[m] {
		*m = maps.Clone(*m)
		owned[m] = true
	}
	return *m
}
