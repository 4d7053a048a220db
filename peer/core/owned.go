package core

import "maps"

// Whoever gets a World may keep it while the Core goes on. So what a World has never changes: before the first write to
// a map since the last World was handed out, the Core makes a copy of the map, and goes on with that.

// owned says which maps, and which values in them, no World has.
type owned map[any]bool

// own returns the map at m, to be changed.
func own[K comparable, V any](o owned, m *map[K]V) map[K]V {
	if !o[m] {
		*m, o[m] = maps.Clone(*m), true
	}
	return *m
}
