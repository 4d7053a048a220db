package replica

import (
	"cmp"
	"errors"
	"maps"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// A store survives a full disk in two steps. Its file has a reserve: preallocated space that no other program can
// take. When that is used up too, changes stay in memory until they can be written, all in one transaction. So the
// file always holds an earlier state of the table, as after a crash.

// ErrDiskFull says that changes are in the table but not on this node's disk, which has no room for them. They are written as
// soon as it has.
var ErrDiskFull = errors.New("the disk is full")

// retryFull is the pause before the next try to write to a full disk.
const retryFull = time.Second

// isDiskFull reports whether a write has failed because the file cannot grow.
func isDiskFull(err error) bool {
	return disk.IsFull(err) || errors.Is(err, bolterrors.ErrMaxSizeReached)
}

// unlessFull returns err, or nil if it is ErrDiskFull.
func unlessFull(err error) error {
	if errors.Is(err, ErrDiskFull) {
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
	if s.allocated < used+s.reserve*3/4 && disk.Reserve(s.file, used+s.reserve) == nil {
		s.allocated = used + s.reserve
	}
}

// requeue queues b again after the disk had no room for it, merged with what was queued since. Callers that wait
// for the later changes get err. The caller holds s.mu.
func (s *Store) requeue(b *storeBatch, err error) {
	if s.full == nil {
		s.log.WithError(err).Error("changes to the cluster state are kept only in memory until disk space is available")
	}
	again := &storeBatch{records: b.records, size: b.size, meta: b.meta, values: b.values, done: make(chan struct{})}
	if later := s.pending; later != nil {
		maps.Copy(again.records, later.records)
		maps.Copy(again.values, later.values)
		again.size = again.size + later.size
		again.meta = cmp.Or(later.meta, again.meta)
		later.finish(err)
	}
	s.pending, s.full = again, err
	signal(s.hasPending)
	signal(s.commitSoon)
}

// Full returns an error that wraps ErrDiskFull while changes wait for room on the disk, and otherwise nil.
func (s *Store) Full() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.full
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

// DiskFull returns an error that wraps ErrDiskFull while changes wait for room on this node's disk, and otherwise nil.
func (r *Replica) DiskFull() error { return r.store.Full() }

// Unwritten reports whether a record whose key has the prefix has a change that is not on this node's disk yet.
func (r *Replica) Unwritten(prefix string) bool {
	r.mu.Lock() // a change is in the table a moment before the store has it
	defer r.mu.Unlock()
	return r.store.Unwritten(prefix)
}
