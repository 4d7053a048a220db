package sstable

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
)

// Stack is several tables that are read as one, like the levels of an LSM tree. For each key, the first table that has it wins, even with
// an empty value, which is a tombstone. The keys and values that its methods return stay valid, and must not be modified.
type Stack []*Table

// ErrStop can be returned by the callback of a scan to end the scan without an error.
var ErrStop = errors.New("the scan has found enough")

// Get returns the value of a key. It is empty if the key is missing or deleted.
func (s Stack) Get(key []byte) ([]byte, error) {
	for _, t := range s {
		c := cursor{table: t}
		if err := c.seek(key); err != nil {
			return nil, err
		}
		if c.key != nil && bytes.Equal(c.key, key) {
			return c.value, nil
		}
	}
	return nil, nil
}

// Scan calls do, in key order, for the keys with the prefix that are not deleted.
func (s Stack) Scan(prefix []byte, do func(key, value []byte) error) error {
	return s.Changes(prefix, prefix, func(key, value []byte) error {
		if len(value) == 0 {
			return nil
		}
		return do(key, value)
	})
}

// Changes calls do, in key order, for the keys with the prefix that are not less than from, including tombstones.
func (s Stack) Changes(prefix, from []byte, do func(key, value []byte) error) error {
	return s.Ranked(prefix, from, func(_ int, key, value []byte) error { return do(key, value) })
}

// Ranked is like Changes, and also passes the index in the stack of the table that has the value.
func (s Stack) Ranked(prefix, from []byte, do func(rank int, key, value []byte) error) error {
	open := make([]*cursor, 0, len(s)) // sorted in reverse, so the cursor with the next key is last
	put := func(c *cursor) {
		if c.key != nil && bytes.HasPrefix(c.key, prefix) {
			i, _ := slices.BinarySearchFunc(open, c, func(a, b *cursor) int { return cmp.Or(bytes.Compare(b.key, a.key), b.rank-a.rank) })
			open = slices.Insert(open, i, c)
		}
	}
	for rank, t := range s {
		c := &cursor{table: t, rank: rank}
		if err := c.seek(from); err != nil {
			return err
		}
		put(c)
	}
	var done []byte
	for len(open) > 0 {
		c := open[len(open)-1]
		open = open[:len(open)-1]
		if done == nil || !bytes.Equal(c.key, done) {
			done = c.key
			if err := do(c.rank, c.key, c.value); errors.Is(err, ErrStop) {
				return nil
			} else if err != nil {
				return err
			}
		}
		if err := c.next(); err != nil {
			return err
		}
		put(c)
	}
	return nil
}
