package gossip

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/btree"
)

// DefaultRetention is how long a tombstone is kept at least.
const DefaultRetention = 24 * time.Hour

// Reasons why a record was not merged.
var (
	// ErrNotKept: Rules.Keep does not allow the record beside the current version of its parent.
	ErrNotKept = errors.New("the record is not valid for the current version of its parent record")
	// ErrExpired: the record is an old tombstone that all members had, and have dropped since.
	ErrExpired = errors.New("expired tombstone")
	// ErrFull: the table has no room for a new key or for a larger value.
	ErrFull = errors.New("the cluster state is full")
)

// Default limits of the size of a table.
const (
	DefaultMaxRecords = 1 << 18
	DefaultMaxBytes   = 256 << 20
)

// Table is the replicated table of one node as a plain data structure, without locks, clocks or
// I/O. It is not safe for concurrent use; a Snapshot can be read while the table is written.
// Records are copied on the way in and out.
type Table struct {
	// Retention is how long a tombstone is kept at least. Set it before use.
	Retention time.Duration
	// MaxRecords and MaxBytes (of keys and values) limit the size of the table, tombstones
	// included. The records of a full table can still be changed and removed.
	MaxRecords, MaxBytes int

	rules        Rules
	tree         *btree.BTreeG[*entry]
	children     map[string]map[string]*entry // parent's key → key → child
	tombstones   map[string]*entry            // all entries with Removed set
	size         int                          // of all records, in bytes
	rev          uint64                       // increases with every change
	bucketHashes [bucketCount]uint64          // for each bucket of keys, the sum of the hashes of its entries that are not hidden
	confirmed    map[string]confirmation      // what each peer was seen to hold, by node ID
	dropped      map[uint64]struct{}          // hashes of the tombstones that were dropped
	droppedOrder []uint64                     // the keys of dropped, oldest first
	meta         Meta
	generation   uint64 // increases when syncs in progress are invalidated
}

// entry is a record in the tree. rec never changes, so that snapshots can read it without a lock.
// The other fields are only for the table.
type entry struct {
	rec     Record
	hash    uint64 // of the key and the stamp
	rev     uint64 // Table.rev when the record was merged
	expired bool   // a tombstone older than the retention
	hidden  bool   // left out of the digests: the entry or its parent is expired
}

func compareKeys(a, b *entry) int { return strings.Compare(a.rec.Key, b.rec.Key) }

// NewTable returns an empty table. If a function in rules is nil, no record has a parent, all records are kept, or
// none is ever quarantined.
func NewTable(rules Rules) *Table {
	if rules.Parent == nil {
		rules.Parent = func(string) string { return "" }
	}
	if rules.Keep == nil {
		rules.Keep = func(Record, Record) bool { return true }
	}
	if rules.Created == nil {
		rules.Created = func(Record) (int64, bool) { return 0, false }
	}
	return &Table{
		Retention:  DefaultRetention,
		MaxRecords: DefaultMaxRecords,
		MaxBytes:   DefaultMaxBytes,
		rules:      rules,
		tree:       btree.NewG(16, func(a, b *entry) bool { return a.rec.Key < b.rec.Key }),
		children:   make(map[string]map[string]*entry),
		tombstones: make(map[string]*entry),
		confirmed:  make(map[string]confirmation),
		dropped:    make(map[uint64]struct{}),
		meta:       Meta{Heard: make(map[string]int64)},
	}
}

// Merged is the result of a merge.
type Merged struct {
	Changed []Record  // merged, in this order
	Dropped []string  // keys of children that were deleted since their parent changed; this happened before Changed
	Stale   []Record  // our version of each record that was offered with a lesser stamp
	Refused []Refused // not merged for another reason than the stamp
}

// Refused is a record that was not merged. Err is ErrShape, ErrNotKept, ErrExpired or ErrFull.
type Refused struct {
	Key string
	Err error
}

// Merge keeps each of recs that has a greater stamp than the table's version and that the rules
// allow. Records without a parent are merged first, whatever their order in recs, so that one call
// can bring a parent and its children.
//
// Merge refuses an unknown tombstone that is older than the retention and not newer than the floor
// (see Meta): all members had it, and it was dropped.
func (t *Table) Merge(now time.Time, recs ...Record) Merged {
	return t.mergeFrom(now, recs, sourcePush)
}

// Load is Merge for records from this node's own disk and for its own writes. It refuses none for
// their age or for lack of room.
func (t *Table) Load(now time.Time, recs ...Record) Merged {
	return t.mergeFrom(now, recs, sourceSelf)
}

// source says where records come from.
type source int

const (
	sourcePush source = iota // a peer sent them unasked
	sourceSync               // requested in a sync, which has decided already whether old tombstones are needed
	sourceSelf               // this node's disk, or a write of this node
)

func (t *Table) mergeFrom(now time.Time, recs []Record, src source) Merged {
	var m Merged
	later := make([]Record, 0, len(recs))
	for _, r := range recs {
		if err := r.Check(); err != nil {
			m.Refused = append(m.Refused, Refused{r.Key, err})
			continue
		}
		if t.rules.Parent(r.Key) != "" {
			later = append(later, r)
			continue
		}
		t.mergeOne(now, r, src, &m)
	}
	for _, r := range later {
		t.mergeOne(now, r, src, &m)
	}
	return m
}

func (t *Table) mergeOne(now time.Time, r Record, src source, m *Merged) {
	old, known := t.entry(r.Key)
	if known {
		if c := r.Stamp.Compare(old.rec.Stamp); c == 0 {
			return
		} else if c < 0 {
			m.Stale = append(m.Stale, copyOf(old.rec))
			return
		}
	} else if src == sourcePush && t.expired(now, r) && r.Time <= t.meta.Floor {
		m.Refused = append(m.Refused, Refused{r.Key, ErrExpired})
		return
	}
	parent := t.parentOf(r.Key)
	if !t.rules.Keep(r, parentRecord(parent)) {
		m.Refused = append(m.Refused, Refused{r.Key, ErrNotKept})
		return
	}
	if src != sourceSelf && !t.hasRoom(r) {
		m.Refused = append(m.Refused, Refused{r.Key, ErrFull})
		return
	}
	e := t.put(now, copyOf(r), parent)
	m.Changed = append(m.Changed, copyOf(r))
	for _, child := range t.childrenOf(r.Key) {
		if !t.rules.Keep(child.rec, e.rec) {
			t.remove(child)
			m.Dropped = append(m.Dropped, child.rec.Key)
		}
	}
}

// hasRoom reports whether the table has room for all recs together. Keys that exist may use a
// little more than MaxBytes, so that records in a full table can be changed and, above all,
// removed.
func (t *Table) hasRoom(recs ...Record) bool {
	count, size := t.Len(), t.size
	for _, r := range recs {
		grow, limit := r.Size(), t.MaxBytes
		if old, ok := t.entry(r.Key); ok {
			grow -= old.rec.Size()
			limit += limit / 16
		} else {
			count++
			if count > t.MaxRecords {
				return false
			}
		}
		size += grow
		if grow > 0 && size > limit {
			return false
		}
	}
	return true
}

// HasSpareRoom reports whether the table is clearly below its limits.
func (t *Table) HasSpareRoom() bool {
	return t.Len() < t.MaxRecords-t.MaxRecords/16 && t.size < t.MaxBytes-t.MaxBytes/16
}

// put replaces the entry under r's key. The table keeps r.Value; the caller must not change it.
func (t *Table) put(now time.Time, r Record, parent *entry) *entry {
	if old, ok := t.entry(r.Key); ok {
		t.remove(old)
	}
	t.rev++
	e := &entry{rec: r, hash: versionHash(r.Key, r.Stamp), rev: t.rev, expired: t.expired(now, r)}
	e.hidden = e.expired || (parent != nil && parent.expired)
	t.tree.ReplaceOrInsert(e)
	t.size += r.Size()
	if r.Removed {
		t.tombstones[r.Key] = e
	}
	if p := t.rules.Parent(r.Key); p != "" {
		if t.children[p] == nil {
			t.children[p] = make(map[string]*entry)
		}
		t.children[p][r.Key] = e
	}
	t.addToHash(e, 1)
	t.updateChildrenHidden(e)
	return e
}

// remove deletes e from the table, but not its children.
func (t *Table) remove(e *entry) {
	t.addToHash(e, -1)
	t.size -= e.rec.Size()
	t.tree.Delete(e)
	delete(t.tombstones, e.rec.Key)
	if p := t.rules.Parent(e.rec.Key); p != "" {
		delete(t.children[p], e.rec.Key)
		if len(t.children[p]) == 0 {
			delete(t.children, p)
		}
	}
}

// removeWithChildren deletes e and its children, and returns their records, that of e first.
func (t *Table) removeWithChildren(e *entry) []Record {
	out := []Record{e.rec}
	for _, child := range t.childrenOf(e.rec.Key) {
		t.remove(child)
		out = append(out, child.rec)
	}
	t.remove(e)
	return out
}

func (t *Table) entry(key string) (*entry, bool) {
	return t.tree.Get(&entry{rec: Record{Key: key}})
}

func (t *Table) parentOf(key string) *entry {
	p := t.rules.Parent(key)
	if p == "" {
		return nil
	}
	e, _ := t.entry(p)
	return e
}

// childrenOf returns the children of key, sorted by key: the simulator needs the same order in each
// run.
func (t *Table) childrenOf(key string) []*entry {
	return slices.SortedFunc(maps.Values(t.children[key]), compareKeys)
}

// Get returns the record under key, tombstones included.
func (t *Table) Get(key string) (Record, bool) {
	e, ok := t.entry(key)
	if !ok {
		return Record{}, false
	}
	return copyOf(e.rec), true
}

// Len is the number of records, tombstones included.
func (t *Table) Len() int { return t.tree.Len() }

// Size is how many bytes of memory the records use, roughly.
func (t *Table) Size() int { return t.size }

// Range calls f for every record whose key has the prefix, tombstones included, in key order, until
// f returns false. f must not change the table.
func (t *Table) Range(prefix string, f func(Record) bool) { Snapshot{t.tree}.Range(prefix, f) }

// Snapshot returns the table as it is now. This is cheap, and the snapshot can be read while the
// table is written.
func (t *Table) Snapshot() Snapshot { return Snapshot{t.tree.Clone()} }

// Snapshot is a read-only copy of a table.
type Snapshot struct{ tree *btree.BTreeG[*entry] }

// Range is Table.Range on the snapshot.
func (s Snapshot) Range(prefix string, f func(Record) bool) {
	from := &entry{rec: Record{Key: prefix}}
	s.tree.AscendGreaterOrEqual(from, func(e *entry) bool {
		return strings.HasPrefix(e.rec.Key, prefix) && f(copyOf(e.rec))
	})
}

func copyOf(r Record) Record {
	r.Value = slices.Clone(r.Value)
	return r
}

func parentRecord(e *entry) Record {
	if e == nil {
		return Record{}
	}
	return e.rec
}

// String names a record in logs and errors.
func (r Record) String() string {
	s := fmt.Sprintf("%s@%d", r.Key, r.Stamp.Major)
	if r.Removed {
		s += " (removed)"
	}
	return s
}
