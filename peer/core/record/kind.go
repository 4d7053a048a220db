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

// A Sealer re-encrypts a value with another key, given the name under which the value was encrypted. It returns the value unchanged and
// false if it did not re-encrypt it.
type Sealer func(name string, v SealedValue) (SealedValue, bool)

// Traits is the part of a [Kind] that does not depend on its types. Only Prefix is required.
type Traits struct {
	// Prefix is the start of every key, up to and including the first slash. A prefix without a slash is the key of the kind's only
	// record.
	Prefix string
	// Subject returns a record's name for users, given its key without the prefix. Kinds with encrypted parts require it. A backup does
	// not overwrite an existing backup that has a newer record of a kind with a Subject.
	Subject func(rest string) string
	// Parent returns the key and incarnation of a record's parent. The record leaves the table together with its parent.
	Parent func(key string) (parent string, incarnation int64, err error)
	// Created returns when the object that a record describes was created, in Unix ms. Only kinds that define it can be quarantined when
	// a node returns from a long downtime.
	Created func(r gossip.Record) int64
	// SealedPartName names the sealed part in errors, such as "its URL". It is "" if there is none.
	SealedPartName string
	// ResealWhenReady delays re-encrypting the records until the node knows the table.
	ResealWhenReady bool
	// HasPrecedence says that a majority's change to a record wins over a minority's, see [SetPrecedence]. Jobs have methods for that.
	HasPrecedence bool
	// Transient says that the records are about events in one cluster, so that a restore drops them without a warning.
	Transient bool
}

// A Kind declares a kind of record, whose keys are parsed into a K and whose values are decoded into a V.
type Kind[K comparable, V Pointer] struct {
	Traits
	// ParseKey parses a key of the table. It may leave it to Decode to refuse a malformed name.
	ParseKey func(key string) (K, error)
	// Decode returns the value of r, or nil and an error.
	Decode func(r gossip.Record) (V, error)
	// Unreadable returns a placeholder for a record that Decode rejects. If the function or its result is nil, the previous version of
	// the record stays in effect.
	Unreadable func(r gossip.Record, why error) V
	// Seal returns a copy of the value with its encrypted parts passed through the Sealer, and reports whether any part changed.
	Seal func(v V, seal Sealer) (V, bool)
	// Restore adapts a re-encrypted value from a backup to the new cluster. It receives the stamp for new records there. Kinds that need
	// other records to be restored are handled by package backup instead.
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

// declare registers a record kind. It panics if the prefix is taken or the declaration is inconsistent.
func declare[K comparable, V Pointer](kind Kind[K, V]) *Kind[K, V] {
	if kinds[kind.Prefix] != nil {
		panic("two kinds of records have the prefix " + kind.Prefix)
	}

	// A kind with an encrypted part needs both a function to re-encrypt it and a name for it.
	onlySeal := kind.Seal != nil && kind.SealedPartName == ""
	onlySealed := kind.Seal == nil && kind.SealedPartName != ""
	if onlySeal || onlySealed {
		panic("the kind of record " + kind.Prefix + " has only one of Seal and SealedPartName")
	}

	kinds[kind.Prefix] = &kind
	return &kind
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

// SubjectOf returns the name for users of the record with this key, such as "job web". It returns "" for kinds whose latest record a
// restore does not need.
func SubjectOf(key string) string {
	t := traitsOf(key)
	if t.Subject == nil {
		return ""
	}
	return t.Subject(key[len(t.Prefix):])
}

// Read decodes a record. If decoding fails, it returns the error together with the kind's placeholder for unreadable records, which may
// be nil.
func (k *Kind[K, V]) Read(r gossip.Record) (V, error) {
	v, err := k.Decode(r)
	if err != nil && k.Unreadable != nil {
		v = k.Unreadable(r, err)
	}
	return v, err
}

// Reseal re-encrypts the encrypted parts of a value, and returns the result as the next version of its record. It returns nil if nothing
// changed, or if the value is nil or removed.
func (w Writer) Reseal(key string, old Value, seal Sealer, now time.Time) (*gossip.Record, error) {
	kind := kinds[PrefixOf(key)]
	next, changed := kind.reseal(old, seal)
	if !changed {
		return nil, nil
	}

	*next.stamp() = w.NextStamp(*old.stamp())
	encoded, err := next.Record(now)
	if err != nil {
		return nil, err
	}
	if encoded.Removed {
		return nil, nil
	}
	return &encoded, nil
}

func (k *Kind[K, V]) reseal(v Value, seal Sealer) (Value, bool) {
	old, ok := v.(V)
	if !ok || k.Seal == nil {
		return nil, false
	}
	return k.Seal(old, seal)
}

var errUnknownKind = errors.New("record type is unknown to this version of orch")

// Restore converts a record from a backup for use in a new cluster. It returns nil for transient kinds. The Sealer must encrypt with the
// new cluster's key, and the stamp is the one that new records get there.
func Restore(r gossip.Record, seal Sealer, fresh gossip.Stamp) (Value, error) {
	k := kinds[PrefixOf(r.Key)]
	if k == nil {
		return nil, errUnknownKind
	}
	return k.restore(r, seal, fresh)
}

// restore decodes a record from a backup, re-encrypts it and adapts it to the new cluster. fresh is the stamp for new
// records there. It returns nil for transient records, which are not restored.
func (k *Kind[K, V]) restore(r gossip.Record, seal Sealer, fresh gossip.Stamp) (Value, error) {
	if k.Transient {
		return nil, nil
	}
	if k.Restore == nil {
		return nil, errUnknownKind
	}

	value, err := k.Decode(r)
	if err != nil {
		return nil, err
	}
	if k.Seal != nil {
		resealed, ok := k.Seal(value, seal)
		if !ok {
			return nil, fmt.Errorf("no cluster secret can decrypt %s", k.SealedPartName)
		}
		value = resealed
	}

	k.Restore(value, fresh)
	return value, nil
}

// nameIn returns the part of a key after its prefix. It serves as Kind.Key for kinds whose keys need no further parsing.
func nameIn[K ~string](key string) (K, error) { return K(key[len(PrefixOf(key)):]), nil }

// subjectWithNoun returns a Traits.Subject function that puts the noun before a record's name, as in "job web".
func subjectWithNoun(noun string) func(string) string {
	return func(name string) string { return noun + " " + name }
}

// incarnationOf returns a record's incarnation. It serves as Traits.Created for kinds whose incarnations are timestamps.
func incarnationOf(r gossip.Record) int64 { return int64(r.Stamp.Major) }
