package index

import "maps"

// Whoever gets a World may keep it while the Core goes on. So what a World has never changes: before the first write to
// a map since the last World was handed out, the Core makes a copy of the map, and goes on with that.

// Owned says which maps, and which values in them, no World has.
type Owned map[any]bool

// Own returns the map at m, to be changed.
func Own[K comparable, V any](o Owned, m *map[K]V) map[K]V {
	if !o[m] {
		*m, o[m] = maps.Clone(*m), true
	}
	return *m
}
