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
var ErrStop = errors.New("scan stopped early")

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
	return s.ScanWithTombstones(prefix, prefix, func(key, value []byte) error {
		if len(value) == 0 {
			return nil
		}
		return do(key, value)
	})
}

// ScanWithTombstones calls do, in key order, for the keys with the prefix that are not less than from, including tombstones.
func (s Stack) ScanWithTombstones(prefix, from []byte, do func(key, value []byte) error) error {
	return s.ScanWithRank(prefix, from, func(_ int, key, value []byte) error { return do(key, value) })
}

// ScanWithRank calls do, in key order, for each key that has the prefix and is not less than from. Deleted keys are included,
// with an empty value. rank is the position in the stack of the table that supplies the value.
func (s Stack) ScanWithRank(prefix, from []byte, do func(rank int, key, value []byte) error) error {
	queue := make(cursorQueue, 0, len(s))
	for rank, table := range s {
		c := &cursor{table: table, rank: rank}
		if err := c.seek(from); err != nil {
			return err
		}
		queue = queue.push(c, prefix)
	}

	var lastKey []byte
	for len(queue) > 0 {
		c := queue[len(queue)-1]
		queue = queue[:len(queue)-1]

		// Of several tables with the same key, only the first one counts.
		duplicate := lastKey != nil && bytes.Equal(c.key, lastKey)
		if !duplicate {
			lastKey = c.key
			err := do(c.rank, c.key, c.value)
			if errors.Is(err, ErrStop) {
				return nil
			}
			if err != nil {
				return err
			}
		}

		if err := c.next(); err != nil {
			return err
		}
		queue = queue.push(c, prefix)
	}
	return nil
}

// cursorQueue has the cursors of a scan in descending order of key and rank, so the one to read next is last.
type cursorQueue []*cursor

// push returns the queue with the cursor in its place, unless the cursor has no more keys with the prefix.
func (q cursorQueue) push(c *cursor, prefix []byte) cursorQueue {
	if c.key == nil || !bytes.HasPrefix(c.key, prefix) {
		return q
	}
	i, _ := slices.BinarySearchFunc(q, c, compareDescending)
	return slices.Insert(q, i, c)
}

func compareDescending(a, b *cursor) int {
	if order := bytes.Compare(b.key, a.key); order != 0 {
		return order
	}
	return cmp.Compare(b.rank, a.rank)
}
