package gossip

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// ErrStale is wrapped by StaleError.
var ErrStale = errors.New("the cluster state has a newer version")

// StaleError says that nothing was written, because the table has versions with a greater or equal
// stamp. Current has them.
type StaleError struct{ Current []Record }

// Error lists the records in Current.
func (e *StaleError) Error() string {
	names := make([]string, len(e.Current))
	for i, r := range e.Current {
		names[i] = r.String()
	}
	return fmt.Sprintf("%v: %s", ErrStale, strings.Join(names, ", "))
}

// Unwrap makes errors.Is(err, ErrStale) true.
func (e *StaleError) Unwrap() error { return ErrStale }

// Write merges records that this node itself has made, either all or none of them. The error is a
// StaleError if the table has a newer version of one, and wraps ErrNotKept if the rules refuse one, or
// ErrFull if there is no room.
func (t *Table) Write(now time.Time, recs ...Record) (Merged, error) {
	stale := &StaleError{}
	batch := make(map[string]Record, len(recs))
	for _, r := range recs {
		if err := r.Check(); err != nil {
			return Merged{}, err
		}
		if cur, ok := t.Get(r.Key); ok && r.Stamp.Compare(cur.Stamp) <= 0 {
			stale.Current = append(stale.Current, cur)
		}
		batch[r.Key] = r
	}
	if len(stale.Current) > 0 {
		return Merged{}, stale
	}
	for _, r := range recs {
		parent, ok := batch[t.rules.Parent(r.Key)]
		if !ok {
			parent = parentRecord(t.parentOf(r.Key))
		}
		if !t.rules.Keep(r, parent) {
			return Merged{}, fmt.Errorf("cannot write %s: %w", r.Key, ErrNotKept)
		}
	}
	if !t.hasRoom(recs...) {
		return Merged{}, fmt.Errorf("cannot write %s: %w: %d of %d records and %d of %d bytes are used",
			recs[0].Key, ErrFull, t.Len(), t.MaxRecords, t.size, t.MaxBytes)
	}
	return t.Load(now, recs...), nil
}
