package index

import (
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A store says how an index keeps the records of one kind.
type store struct {
	prefix string
	init   func(x *Index) // may be nil
	get    func(x *Index, key string) record.Value
	apply  func(x *Index, r gossip.Record, at time.Time) (changed bool, err error)
	drop   func(x *Index, key string)
}

// byPrefix returns the stores by the prefixes of their kinds.
func byPrefix(all ...store) map[string]*store {
	out := map[string]*store{}
	for _, s := range all {
		out[s.prefix] = &s
	}
	return out
}

// inMap returns a store that keeps its records in a single map of the index. The field callback selects the map.
func inMap[K comparable, V record.Pointer](kind *record.Kind[K, V], field func(*Index) *map[K]V) store {
	get := func(x *Index, k K) V { return (*field(x))[k] }
	set := func(x *Index, k K, v V) {
		var none V
		if v == none {
			delete(Own(x.Owned, field(x)), k)
			return
		}
		Own(x.Owned, field(x))[k] = v
	}

	s := newStore(kind, get, set)
	s.init = func(x *Index) { *field(x) = map[K]V{} }
	return s
}

// newStore builds the store for a record kind from a getter and a setter. The getter returns nil for a missing record, and the setter
// deletes the record when given nil.
func newStore[K comparable, V record.Pointer](kind *record.Kind[K, V], get func(*Index, K) V, set func(*Index, K, V)) store {
	var none V
	return store{
		prefix: kind.Prefix,
		get: func(x *Index, key string) record.Value {
			if k, err := kind.Key(key); err == nil {
				if v := get(x, k); v != none {
					return v
				}
			}
			return nil
		},
		apply: func(x *Index, r gossip.Record, _ time.Time) (bool, error) {
			k, err := kind.Key(r.Key)
			if err != nil || !record.Supersedes(r.Stamp, get(x, k)) { // most records come twice, and decoding takes long
				return false, err
			}
			v, err := kind.Read(r)
			if v == none {
				return false, err
			}
			set(x, k, v)
			return true, err
		},
		drop: func(x *Index, key string) {
			if k, err := kind.Key(key); err == nil {
				set(x, k, none)
			}
		},
	}
}

// withApply returns a copy of the store with a custom apply function.
func (s store) withApply(apply func(*Index, gossip.Record, time.Time) (bool, error)) store {
	s.apply = apply
	return s
}
