package snapshot

import (
	"errors"
	"fmt"
	"syscall"
)

// A Reserve is disk space whose data is given up before any snapshot is.
type Reserve interface {
	// Bytes returns the size of the reserve.
	Bytes() int64
	// Release frees a part of the reserve. It returns false if nothing is left.
	Release() bool
	// Relieve frees parts of the reserve while the disk is low on space.
	Relieve()
}

// UseReserve makes the Store count a reserve as free space, and draw on it as it writes.
func (s *Store) UseReserve(reserve Reserve) {
	freeBytes, checkAborted := s.freeBytes, s.checkAborted
	s.reserve = reserve
	s.freeBytes = func() int64 { return freeBytes() + reserve.Bytes() }
	s.checkAborted = func() error {
		reserve.Relieve()
		return checkAborted()
	}
}

// evict frees disk space by deleting old snapshots early, until enough returns true or none is left. If it deletes any, it
// notifies users and gives why as the reason.
func (s *Store) evict(why string, enough func(*history) bool) error {
	ledger, err := s.loadLedger()
	if err != nil {
		return err
	}
	if s.isClone {
		return nil // a clone's history is only hard links, so dropping it frees nothing
	}

	var total, remaining int // numbers of usable snapshots
	defer func() { s.reportEvicted(why, total-remaining, total) }()

	var previous *history
	for {
		hist, err := s.loadHistory(ledger)
		if err != nil {
			return err
		}
		remaining = len(hist.usable)
		total = max(total, remaining)

		if enough(hist) || hist.isEmpty() {
			return nil
		}
		if previous != nil && hist.sameLength(previous) { // the last round made no progress
			return fmt.Errorf("%w: its snapshots cannot be pruned", ErrDamaged)
		}

		if err := s.evictOnce(hist); err != nil {
			return err
		}
		previous = hist
	}
}

func (h *history) isEmpty() bool { return len(h.usable) == 0 && len(h.broken) == 0 }

func (h *history) sameLength(other *history) bool {
	return len(h.usable) == len(other.usable) && len(h.broken) == len(other.broken)
}

func (s *Store) reportEvicted(why string, evicted, total int) {
	if evicted > 0 {
		s.notify(fmt.Sprintf("%s, so %d of %d earlier snapshots were deleted ahead of schedule", why, evicted, total))
	}
}

// evictOnce frees some disk space. It deletes the oldest unusable undo record if there is one, and otherwise the least
// valuable snapshots.
func (s *Store) evictOnce(hist *history) error {
	if len(hist.broken) > 0 {
		return s.dropRecord(hist.broken[0])
	}

	keep := hist.KeepUnderPressure(hist.snapshots())
	err := s.keepOnly(hist, keep)
	if isDiskFull(err) { // there is no room to merge records
		return s.dropOldest(hist.ledger)
	}
	return err
}

// dropOldest drops the oldest usable snapshot, if there is one.
func (s *Store) dropOldest(ledger *ledger) error {
	hist, err := s.loadHistory(ledger)
	if err != nil {
		return err
	}
	if len(hist.usable) == 0 {
		return nil
	}
	return s.dropRecord(hist.usable[0])
}

const diskFull = "the copy's disk is full"

// dropAll drops the whole history, because the disk has no room for the undo record that would lead to it.
func (s *Store) dropAll() error { return s.evict(diskFull, func(*history) bool { return false }) }

// retryIfFull calls do. While that fails because the disk is full, it drops old snapshots and calls do again, until none is left.
func (s *Store) retryIfFull(do func() error) error {
	if err := s.checkAborted(); err != nil {
		return err
	}
	lastErr := do()
	for isDiskFull(lastErr) && s.reserve != nil && s.reserve.Release() {
		lastErr = do()
	}
	if !isDiskFull(lastErr) {
		return lastErr
	}

	firstCall := true
	enoughSpace := func(*history) bool {
		if firstCall { // evict has not dropped anything yet
			firstCall = false
			return false
		}
		lastErr = do()
		return !isDiskFull(lastErr)
	}
	evictErr := s.evict(diskFull, enoughSpace)
	return errors.Join(lastErr, evictErr)
}

// ensureFree deletes old snapshots until the disk has needed bytes free. worstCase, which is at least needed, is the most
// that the update may take. If deleting all snapshots could not provide that much, ensureFree keeps them and fails.
func (s *Store) ensureFree(needed, worstCase int64) error {
	if s.freeBytes() >= worstCase {
		return nil
	}

	diskTooSmall := false
	err := s.evict(diskFull, func(hist *history) bool {
		recordBytes, archivedBytes := hist.bytes()
		free := s.freeBytes()
		if free+recordBytes+archivedBytes < worstCase {
			diskTooSmall = true
			return true // stop, since dropping snapshots cannot help
		}
		return free >= needed
	})
	if err != nil {
		return err
	}

	if diskTooSmall {
		return fmt.Errorf("the disk has only %d MB free, but the update may need %d MB: %w",
			s.freeBytes()>>20, worstCase>>20, syscall.ENOSPC)
	}
	return nil
}
