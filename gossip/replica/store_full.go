package replica

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// A store survives a full disk in two steps. Its file has a reserve: preallocated space that no other program can
// take. When that is used up too, changes stay in memory until they can be written, all in one transaction. So the
// file always holds an earlier state of the table, as after a crash.

// ErrDiskFull says that changes are in the table but not on this node's disk, which has no room for them. They are written as
// soon as it has.
var ErrDiskFull error = unsavedError{errors.New("the disk is full")}

// retryFull is the pause before the next try to write to a full or failing disk.
const retryFull = time.Second

// isDiskFull reports whether a write has failed because the file cannot grow.
func isDiskFull(err error) bool {
	return disk.IsFull(err) || errors.Is(err, bolterrors.ErrMaxSizeReached)
}

// unlessUnsaved returns err, or nil if it is ErrUnsaved.
func unlessUnsaved(err error) error {
	if errors.Is(err, ErrUnsaved) {
		return nil
	}
	return err
}

// fillReserve allocates the reserve again once a quarter of it is used. If that fails, the next write tries again.
func (s *Store) fillReserve() {
	var used int64
	if s.reserve == 0 || s.db.View(func(tx *bolt.Tx) error { used = tx.Size(); return nil }) != nil {
		return
	}

	allocate := func() error { return disk.Reserve(s.file, used+s.reserve) }
	if s.allocated < used+s.reserve*3/4 && s.access(allocate) == nil {
		s.allocated = used + s.reserve
	}
}

// requeue queues b again after the disk has refused it, merged with what was queued since. Callers that wait
// for the later changes get err. The caller holds s.mu.
func (s *Store) requeue(b *storeBatch, err error) {
	if s.unsaved == nil {
		s.log.WithError(err).Error("changes to the cluster state are kept only in memory until they can be written")
	}
	again := &storeBatch{records: b.records, size: b.size, meta: b.meta, values: b.values, done: make(chan struct{})}
	if later := s.pending; later != nil {
		maps.Copy(again.records, later.records)
		maps.Copy(again.values, later.values)
		again.size = again.size + later.size
		again.meta = cmp.Or(later.meta, again.meta)
		later.finish(err)
	}
	s.pending, s.unsaved = again, err
	signal(s.hasPending)
	signal(s.commitSoon)
}

// Unsaved returns an error that wraps ErrUnsaved while the disk takes no changes, and otherwise nil.
func (s *Store) Unsaved() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unsaved
}

// Unwritten reports whether a record whose key has the prefix has a change that is not on disk yet.
func (s *Store) Unwritten(prefix string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range []*storeBatch{s.pending, s.writing} {
		if b == nil {
			continue
		}
		for key := range b.records {
			if strings.HasPrefix(key, prefix) {
				return true
			}
		}
	}
	return false
}

// Unsaved returns an error that wraps ErrUnsaved while this node's disk takes no changes, or nil.
func (r *Replica) Unsaved() error { return r.store.Unsaved() }

// Unwritten reports whether a record whose key has the prefix has a change that is not on this node's disk yet.
func (r *Replica) Unwritten(prefix string) bool {
	r.mu.Lock() // a change is in the table a moment before the store has it
	defer r.mu.Unlock()
	return r.store.Unwritten(prefix)
}

// UnwrittenRecords returns the records of a topic that have a change which is not on this node's disk yet.
func (r *Replica) UnwrittenRecords(topic gossip.Topic) []gossip.Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.mu.Lock()
	defer r.store.mu.Unlock()

	return slices.DeleteFunc(r.table.Select(topic, r.table.Versions(topic)), func(rec gossip.Record) bool {
		return !r.store.pending.puts(rec.Key) && !r.store.writing.puts(rec.Key)
	})
}

// puts reports whether the batch, which may be nil, has a record with the key.
func (b *storeBatch) puts(key string) bool { return b != nil && b.records[key] != nil }
