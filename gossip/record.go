package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"unicode/utf8"
)

// Stamp orders the versions of a record. Stamps are compared field by field, in the order in which
// the fields are declared. No clock takes part. Two different values never have the same stamp:
// Writer names one start (a boot) of one node, and a boot never issues the same stamp twice.
type Stamp struct {
	Major  uint64 `json:"a"`
	Mid    string `json:"b,omitempty"`
	Minor  uint64 `json:"c,omitempty"`
	Writer string `json:"w"`
}

// Compare returns a negative number, zero or a positive number if s is less than, equal to or
// greater than o.
func (s Stamp) Compare(o Stamp) int {
	return cmp.Or(
		cmp.Compare(s.Major, o.Major),
		cmp.Compare(s.Mid, o.Mid),
		cmp.Compare(s.Minor, o.Minor),
		cmp.Compare(s.Writer, o.Writer),
	)
}

// Record is one entry of the replicated table. To merge two versions of a key means to keep the one
// with the greater stamp.
type Record struct {
	Key     string `json:"k"`
	Value   []byte `json:"v,omitempty"`
	Stamp   Stamp  `json:"s"`
	Removed bool   `json:"x,omitempty"` // a tombstone: the key was removed; Value is the last value it had
	Time    int64  `json:"t"`           // Unix ms by the writer's clock; used for the age of tombstones, never to order records
}

// Limits of a record on the wire and on disk.
const (
	MaxKey   = 512
	MaxValue = 512 << 10
)

// ErrShape is wrapped by the errors of Check.
var ErrShape = errors.New("malformed record")

// Size returns roughly how many bytes of memory r uses.
func (r Record) Size() int {
	return len(r.Key) + len(r.Value) + len(r.Stamp.Mid) + len(r.Stamp.Writer)
}

// Check returns an error that wraps ErrShape if r exceeds the limits.
func (r Record) Check() error {
	switch {
	case r.Key == "" || len(r.Key) > MaxKey:
		return fmt.Errorf("%w: key of %d bytes (1 to %d are allowed)", ErrShape, len(r.Key), MaxKey)
	case len(r.Value) > MaxValue:
		return fmt.Errorf("%w: %.80q has %d bytes (at most %d)", ErrShape, r.Key, len(r.Value), MaxValue)
	case r.Stamp.Writer == "" || len(r.Stamp.Writer) > MaxKey || len(r.Stamp.Mid) > MaxKey:
		return fmt.Errorf("%w: the writer in the stamp of %.80q is missing or too long", ErrShape, r.Key)
	case !utf8.ValidString(r.Key) || !utf8.ValidString(r.Stamp.Mid) || !utf8.ValidString(r.Stamp.Writer):
		// JSON would replace the invalid bytes, and so change the key.
		return fmt.Errorf("%w: key or stamp of %.80q is not UTF-8", ErrShape, r.Key)
	}
	return nil
}

// Rules describe the data to the table, which knows only keys, bytes and stamps. The functions must
// be pure.
type Rules struct {
	// Parent returns the key of the record on which key depends, or "". A parent has no parent
	// itself.
	Parent func(key string) string
	// Keep reports whether r may be in the table together with parent, the current version of its
	// parent record. parent is the zero Record if r has no parent or the table does not have it.
	// When a parent changes, Keep is called again for all its children.
	Keep func(r, parent Record) bool
	// Created returns when the object that r describes was created, in Unix ms. ok is false for records that must
	// never be quarantined after a long absence.
	Created func(r Record) (ms int64, ok bool)
}
