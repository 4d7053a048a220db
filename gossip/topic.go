package gossip

import (
	"slices"
	"strings"
)

// A Topic selects the records that the requests for one name read and write, such as a job and its tasks.
type Topic struct {
	Name     string   `json:"name"` // decides which nodes order the requests
	Keys     []string `json:"keys,omitempty"`
	Prefixes []string `json:"prefixes,omitempty"`
}

// entriesOf returns the entries of a topic, tombstones included. Like a sync, it leaves out those that are about to be dropped.
func (t *Table) entriesOf(topic Topic) (entries []*entry) {
	for _, key := range topic.Keys {
		if e, ok := t.entry(key); ok {
			entries = append(entries, e)
		}
	}

	for _, prefix := range topic.Prefixes {
		t.tree.AscendGreaterOrEqual(&entry{rec: Record{Key: prefix}}, func(e *entry) bool {
			if !strings.HasPrefix(e.rec.Key, prefix) {
				return false
			}
			entries = append(entries, e)
			return true
		})
	}
	return slices.DeleteFunc(entries, func(e *entry) bool { return e.hidden })
}

// Version returns a hash of the record's key and stamp.
func (r Record) Version() uint64 { return versionHash(r.Key, r.Stamp) }

// Versions returns the [Record.Version] of each record of a topic.
func (t *Table) Versions(topic Topic) (hashes []uint64) {
	for _, e := range t.entriesOf(topic) {
		hashes = append(hashes, e.hash)
	}
	return hashes
}

// Compare compares a topic with the [Table.Versions] of another table. It returns the records whose versions only this table has, and
// the versions that only the other table has. Either may be the older ones.
func (t *Table) Compare(topic Topic, theirs []uint64) (onlyHere []Record, onlyThere []uint64) {
	unmatched := setOf(theirs)
	for _, e := range t.entriesOf(topic) {
		if !unmatched[e.hash] {
			onlyHere = append(onlyHere, copyOf(e.rec))
		}
		delete(unmatched, e.hash)
	}

	onlyThere = slices.DeleteFunc(slices.Clone(theirs), func(hash uint64) bool { return !unmatched[hash] })
	return onlyHere, onlyThere
}

// Select returns the records of a topic that still have one of the given [Table.Versions].
func (t *Table) Select(topic Topic, versions []uint64) (recs []Record) {
	wanted := setOf(versions)
	for _, e := range t.entriesOf(topic) {
		if wanted[e.hash] {
			recs = append(recs, copyOf(e.rec))
		}
	}
	return recs
}

func setOf(hashes []uint64) map[uint64]bool {
	set := make(map[uint64]bool, len(hashes))
	for _, hash := range hashes {
		set[hash] = true
	}
	return set
}
