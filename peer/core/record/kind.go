package record

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// A Value is a decoded record of any kind, such as a *Job.
type Value interface {
	// Record encodes the value for the table.
	Record(now time.Time) (gossip.Record, error)
	stamp() *gossip.Stamp
}

// Pointer is the constraint for the type of a [Value], whose zero value stands for no record.
type Pointer interface {
	comparable
	Value
}

// A Sealer returns v, which is sealed under that name, sealed with another key. It returns v and false if it does not.
type Sealer func(name string, v SealedValue) (SealedValue, bool)

// Traits is the part of a [Kind] that does not depend on its types. Only Prefix is required.
type Traits struct {
	// Prefix begins the keys, and ends with their first slash. Without a slash, it is the key of the only record.
	Prefix string
	// Subject returns what users call the thing whose key has rest after the prefix. Kinds with something sealed need
	// it. A backup does not replace one that has a later record with a subject.
	Subject func(rest string) string
	// Parent returns the key and the incarnation of the record with which that of key leaves the table.
	Parent func(key string) (parent string, incarnation int64, err error)
	// Created returns when the subject of r was created, in Unix ms. Only kinds that have it can be quarantined when a
	// node returns from a long absence.
	Created func(r gossip.Record) int64
	// Sealed names the sealed part in errors, such as "its URL". It is "" if there is none.
	Sealed string
	// ResealWhenReady says that a node does not seal the records anew before it knows the table.
	ResealWhenReady bool
	// Transient says that the records are about events in one cluster, so that a restore drops them without a warning.
	Transient bool
}

// A Kind declares a kind of record, whose keys are parsed into a K and whose values are decoded into a V.
type Kind[K comparable, V Pointer] struct {
	Traits
	// Key parses a key of the table. It may leave it to Decode to refuse a malformed name.
	Key func(key string) (K, error)
	// Decode returns the value of r, or nil and an error.
	Decode func(r gossip.Record) (V, error)
	// Unreadable returns what takes the place of the version before if Decode refuses r. Without it, or if it returns
	// nil, that version goes on counting.
	Unreadable func(r gossip.Record, why error) V
	// Seal returns a copy of v whose sealed parts have passed through seal, and whether that has changed any.
	Seal func(v V, seal Sealer) (V, bool)
	// Restore adapts v, from a backup and sealed anew, to the new cluster, where a new record gets the stamp fresh.
	// Kinds whose restore needs other records leave it to package backup.
	Restore func(v V, fresh gossip.Stamp)
}

// anyKind is a [Kind] of any types.
type anyKind interface {
	traits() *Traits
	reseal(v Value, seal Sealer) (Value, bool)
	restore(r gossip.Record, seal Sealer, fresh gossip.Stamp) (Value, error)
}

// kinds is the table of all kinds, by prefix. It does not change once the package is initialized.
var kinds = map[string]anyKind{}

// declare adds k to the table of kinds.
func declare[K comparable, V Pointer](k Kind[K, V]) *Kind[K, V] {
	if kinds[k.Prefix] != nil {
		panic("two kinds of records have the prefix " + k.Prefix)
	}
	if (k.Seal != nil) != (k.Sealed != "") {
		panic("the kind of record " + k.Prefix + " has only one of Seal and Sealed")
	}
	kinds[k.Prefix] = &k
	return &k
}

func (t *Traits) traits() *Traits { return t }

// Kinds returns the traits of all kinds, sorted by prefix.
func Kinds() (all []Traits) {
	for _, prefix := range slices.Sorted(maps.Keys(kinds)) {
		all = append(all, traitsOf(prefix))
	}
	return all
}

// PrefixOf returns the part of a key that names its kind, see [Traits].
func PrefixOf(key string) string {
	if i := strings.IndexByte(key, '/'); i >= 0 {
		return key[:i+1]
	}
	return key
}

// traitsOf returns the traits of a key's kind. They are zero if this release does not know it.
func traitsOf(key string) Traits {
	if k := kinds[PrefixOf(key)]; k != nil {
		return *k.traits()
	}
	return Traits{}
}

// SubjectOf returns what users call the thing that has this key, or "" if a restore can do without its latest record.
func SubjectOf(key string) string {
	t := traitsOf(key)
	if t.Subject == nil {
		return ""
	}
	return t.Subject(key[len(t.Prefix):])
}

// Read is like k.Decode, but returns together with an error what the unreadable record stands for, which may be nil.
func (k *Kind[K, V]) Read(r gossip.Record) (V, error) {
	v, err := k.Decode(r)
	if err != nil && k.Unreadable != nil {
		v = k.Unreadable(r, err)
	}
	return v, err
}

// Reseal returns the version after old, the value under that key, with its sealed parts passed through seal. It returns
// nil if that changes none, or if old is nil or removed.
func (w Writer) Reseal(key string, old Value, seal Sealer, now time.Time) (*gossip.Record, error) {
	next, changed := kinds[PrefixOf(key)].reseal(old, seal)
	if !changed {
		return nil, nil
	}
	*next.stamp() = w.Next(*old.stamp())
	r, err := next.Record(now)
	if err != nil || r.Removed {
		return nil, err
	}
	return &r, nil
}

func (k *Kind[K, V]) reseal(v Value, seal Sealer) (Value, bool) {
	old, ok := v.(V)
	if !ok || k.Seal == nil {
		return nil, false
	}
	return k.Seal(old, seal)
}

var errUnknownKind = errors.New("record type is unknown to this version of orch")

// Restore returns what r, a record of a backup, becomes in a new cluster, or nil if its kind is transient. Seal seals
// with the key of that cluster, and fresh is the stamp of a record that is new there.
func Restore(r gossip.Record, seal Sealer, fresh gossip.Stamp) (Value, error) {
	k := kinds[PrefixOf(r.Key)]
	if k == nil {
		return nil, errUnknownKind
	}
	return k.restore(r, seal, fresh)
}

func (k *Kind[K, V]) restore(r gossip.Record, seal Sealer, fresh gossip.Stamp) (Value, error) {
	if k.Transient {
		return nil, nil
	}
	if k.Restore == nil {
		return nil, errUnknownKind
	}
	v, err := k.Decode(r)
	if err != nil {
		return nil, err
	}
	if k.Seal != nil {
		sealed, ok := k.Seal(v, seal)
		if !ok {
			return nil, fmt.Errorf("no cluster secret can decrypt %s", k.Sealed)
		}
		v = sealed
	}
	k.Restore(v, fresh)
	return v, nil
}

// nameIn is the Key of kinds that have only a name after the prefix, or nothing.
func nameIn[K ~string](key string) (K, error) { return K(key[len(PrefixOf(key)):]), nil }

// called returns the Subject of a kind whose things users call by these words and their name.
func called(words string) func(string) string {
	return func(name string) string { return words + " " + name }
}

// incarnationOf is the Created of kinds whose incarnations are times.
func incarnationOf(r gossip.Record) int64 { return int64(r.Stamp.Major) }
