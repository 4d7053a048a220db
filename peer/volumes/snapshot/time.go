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
// may find that a replica is not complete.
func TimeOfStores(all []*Store) (time.Time, error) {
	at, err := Time(rootsOf(all))
	if errors.Is(err, ErrDamaged) {
		return time.Time{}, nil
	}
	return at, err
}

// newestCommon returns the latest snapshot time that all replicas have prepared, committed or applied, or the zero time.
func newestCommon(replicas []*os.Root) (last time.Time, err error) {
	count := map[time.Time]int{}
	for _, root := range replicas {
		own := map[time.Time]bool{}
		for _, name := range []string{preparedFile, committedFile, indexFile} { // the order of the renames, so that none is missed
			at, err := readTimeOrZero(root, name)
			if err != nil {
				return last, err
			}
			if !at.IsZero() && !own[at] {
				own[at] = true
				count[at]++
			}
		}
	}
	for at, n := range count {
		if n == len(replicas) && at.After(last) {
			last = at
		}
	}
	return last, nil
}

// Time returns the snapshot time that the replicas of one volume group share, or the zero time if they share none. It changes nothing,
// and may be called while the replicas are updated. The error is ErrDamaged if the time cannot be read.
func Time(replicas []*os.Root) (time.Time, error) {
	at, err := newestCommon(replicas)
	if err != nil {
		return at, err
	}
	if at.IsZero() {
		for _, root := range replicas {
			if _, err := readTime(root, indexFile); err != nil {
				return at, err
			}
		}
		return at, nil
	}
	var unchangedUntil time.Time // the latest time at which all volumes were known to be unchanged, see Store.MarkUnchanged
	for _, root := range replicas {
		names, err := readTimeOrZero(root, indexFile)
		if err != nil || !names.Equal(at) {
			return at, err // the index is about to be replaced by that of at
		}
		info, err := root.Stat(indexFile)
		if err != nil {
			return at, err
		}
		if mod := info.ModTime().UTC(); unchangedUntil.IsZero() || mod.Before(unchangedUntil) {
			unchangedUntil = mod
		}
	}
	return unchangedUntil, nil
}

// readTime returns the snapshot time in an index file, or the zero time if the file does not exist.
func readTime(root *os.Root, name string) (at time.Time, err error) {
	f, err := root.Open(name)
	if err != nil {
		return at, unlessMissing(err)
	}
	defer f.Close()
	if err := gob.NewDecoder(f).Decode(&at); err != nil {
		return time.Time{}, unreadable(name, err)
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
