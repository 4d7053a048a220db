package snapshot

import (
	"encoding/gob"
	"errors"
	"os"
	"time"
)

func rootsOf(all []*Store) (roots []*os.Root) {
	for _, s := range all {
		roots = append(roots, s.root)
	}
	return roots
}

// TimeOfStores is like [Time] for open stores, but returns the zero time if an index is damaged. Call it after [Store.SparseState], which
// may find that a copy is not complete.
func TimeOfStores(all []*Store) (time.Time, error) {
	at, err := Time(rootsOf(all))
	if errors.Is(err, ErrDamaged) {
		return time.Time{}, nil
	}
	return at, err
}

// TakenAt returns when the copy's newest snapshot was taken, or the zero time. Unlike [Time], it ignores [Store.MarkUnchanged].
func (s *Store) TakenAt() (time.Time, error) { return TakenAt(s.root) }

// TakenAt is [Store.TakenAt] for a copy that is not open.
func TakenAt(volumeCopy *os.Root) (time.Time, error) { return newestCommon([]*os.Root{volumeCopy}) }

// newestCommon returns the latest snapshot time that all copies have prepared, committed or applied, or the zero time.
func newestCommon(copies []*os.Root) (time.Time, error) {
	copyCounts := map[time.Time]int{}
	for _, root := range copies {
		times, err := indexTimes(root)
		if err != nil {
			return time.Time{}, err
		}
		for at := range times {
			copyCounts[at]++
		}
	}

	var newest time.Time
	for at, count := range copyCounts {
		if count == len(copies) && at.After(newest) {
			newest = at
		}
	}
	return newest, nil
}

// IsUpdating reports whether a copy has a prepared or committed snapshot that [List] does not show yet.
func IsUpdating(root *os.Root) bool {
	return !isMissing(root, preparedFile) || !isMissing(root, committedFile)
}

// indexTimes returns the set of snapshot times that a copy has prepared, committed or applied.
func indexTimes(root *os.Root) (map[time.Time]bool, error) {
	times := map[time.Time]bool{}
	// An index is renamed in this order, so a concurrent rename cannot hide it.
	for _, name := range []string{preparedFile, committedFile, indexFile} {
		at, err := readTimeOrZero(root, name)
		if err != nil {
			return nil, err
		}
		if !at.IsZero() {
			times[at] = true
		}
	}
	return times, nil
}

// Time returns the snapshot time that the copies of one volume group share, or the zero time if they share none. It changes nothing,
// and may be called while the copies are updated. The error is ErrDamaged if the time cannot be read.
func Time(copies []*os.Root) (time.Time, error) {
	common, err := newestCommon(copies)
	if err != nil {
		return time.Time{}, err
	}
	if !common.IsZero() {
		return lastUnchangedTime(copies, common)
	}

	// newestCommon skips damaged indexes. Report the damage if there is any.
	for _, root := range copies {
		if _, err := readTime(root, indexFile); err != nil {
			return time.Time{}, err
		}
	}
	return time.Time{}, nil
}

// lastUnchangedTime returns until when a snapshot is known to have been current for all copies. An idle volume gets no
// new snapshots. Instead, Store.MarkUnchanged advances the mtime of its index, so the result is the earliest of those
// mtimes.
func lastUnchangedTime(copies []*os.Root, snapshotTime time.Time) (time.Time, error) {
	var earliest time.Time
	for _, root := range copies {
		current, err := readTimeOrZero(root, indexFile)
		if err != nil {
			return snapshotTime, err
		}
		if !current.Equal(snapshotTime) {
			return snapshotTime, nil // this copy has not applied the snapshot yet
		}

		info, err := root.Stat(indexFile)
		if err != nil {
			return snapshotTime, err
		}
		modified := info.ModTime().UTC()
		if earliest.IsZero() || modified.Before(earliest) {
			earliest = modified
		}
	}
	return earliest, nil
}

// readTime returns the snapshot time in an index file, or the zero time if the file does not exist.
func readTime(root *os.Root, name string) (time.Time, error) {
	f, err := root.Open(name)
	if err != nil {
		return time.Time{}, ignoreNotExist(err)
	}
	defer f.Close()

	var at time.Time
	if err := gob.NewDecoder(f).Decode(&at); err != nil {
		return time.Time{}, unreadableError(name, err)
	}
	return at.UTC(), nil
}

// readTimeOrZero is like readTime, but treats a damaged file as missing.
func readTimeOrZero(root *os.Root, name string) (time.Time, error) {
	at, err := readTime(root, name)
	if errors.Is(err, ErrDamaged) {
		return time.Time{}, nil
	}
	return at, err
}
