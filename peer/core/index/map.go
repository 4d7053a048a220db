package index

import (
	"iter"

	iradix "github.com/hashicorp/go-immutable-radix"
)

// A Map is a persistent map with sorted string keys. A copy of a Map is a snapshot: a write to
// either leaves the other unchanged, and copies only the path to its key. The zero value is empty.
// A Map may be written while it is being iterated.
type Map[V any] struct {
	tree *iradix.Tree // nil until the first write

	// fallback, if set, gives Get the values of missing keys. It is a pointer so that Maps can be compared.
	fallback *func(key string) V
}

// MapOf returns a Map with the entries of a built-in map.
func MapOf[V any](entries map[string]V) Map[V] {
	var m Map[V]
	for key, value := range entries {
		m.Set(key, value)
	}
	return m
}

// Get returns the value of a key, or the zero value if the key is missing.
func (m Map[V]) Get(key string) (value V) {
	if m.tree != nil {
		stored, _ := m.tree.Get([]byte(key))
		if found, ok := stored.(*mapEntry[V]); ok {
			return found.value
		}
	}
	if m.fallback != nil {
		return (*m.fallback)(key)
	}
	return value
}

// A mapEntry repeats its key as a string, so that iterating does not allocate.
type mapEntry[V any] struct {
	key   string
	value V
}

// Set adds or replaces the value of a key.
func (m *Map[V]) Set(key string, value V) {
	if m.tree == nil {
		m.tree = iradix.New()
	}
	m.tree, _, _ = m.tree.Insert([]byte(key), &mapEntry[V]{key, value})
}

// Delete removes a key. A Map without the key stays equal to its copies.
func (m *Map[V]) Delete(key string) {
	if m.Has(key) {
		m.tree, _, _ = m.tree.Delete([]byte(key))
	}
}

// Has reports whether the key exists.
func (m Map[V]) Has(key string) (exists bool) {
	if m.tree != nil {
		_, exists = m.tree.Get([]byte(key))
	}
	return exists
}

// Len returns the number of keys.
func (m Map[V]) Len() int {
	if m.tree == nil {
		return 0
	}
	return m.tree.Len()
}

// All yields the entries, sorted by key.
func (m Map[V]) All() iter.Seq2[string, V] {
	return func(yield func(string, V) bool) { m.walk("", yield) }
}

// Keys yields the keys in order.
func (m Map[V]) Keys() iter.Seq[string] {
	return func(yield func(string) bool) {
		m.walk("", func(key string, _ V) bool { return yield(key) })
	}
}

// Values yields the values, sorted by key.
func (m Map[V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) {
		m.walk("", func(_ string, value V) bool { return yield(value) })
	}
}

// walk yields the entries whose keys have the prefix.
func (m Map[V]) walk(prefix string, yield func(string, V) bool) {
	if m.tree == nil {
		return
	}
	m.tree.Root().WalkPrefix([]byte(prefix), func(_ []byte, stored any) (stop bool) {
		found, _ := stored.(*mapEntry[V])
		return !yield(found.key, found.value)
	})
}

// keyAfter returns the least key that is greater than the given one. After the last key it starts
// again with the first. The Map must not be empty.
func (m Map[V]) keyAfter(key string) string {
	later := m.tree.Root().Iterator()
	later.SeekLowerBound([]byte(key + "\x00"))
	next, _, found := later.Next()
	if !found {
		next, _, _ = m.tree.Root().Minimum()
	}
	return string(next)
}
