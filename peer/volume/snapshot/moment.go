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

// TimeOfStores is like Moment, but a copy whose moment cannot be read shows none. Call it after [Store.State], which may find a copy not to
// be whole.
func TimeOfStores(all []*Store) (time.Time, error) {
	at, err := Time(rootsOf(all))
	if errors.Is(err, ErrDamaged) {
		return time.Time{}, nil
	}
	return at, err
}

// newestCommon returns the last moment for which all copies have what they need, or zero.
func newestCommon(copies []*os.Root) (last time.Time, err error) {
	count := map[time.Time]int{}
	for _, root := range copies {
		own := map[time.Time]bool{}
		for _, name := range []string{preparedFile, committedFile, indexFile} { // in the order in which one becomes the other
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
		if n == len(copies) && at.After(last) {
			last = at
		}
	}
	return last, nil
}

// Time returns the moment that the copies of volumes that belong together show, or zero if they show none. It changes
// nothing, and may be called while somebody changes them. The error is ErrDamaged if the moment cannot be read.
func Time(copies []*os.Root) (time.Time, error) {
	at, err := newestCommon(copies)
	if err != nil {
		return at, err
	}
	if at.IsZero() {
		for _, root := range copies {
			if _, err := readTime(root, indexFile); err != nil {
				return at, err
			}
		}
		return at, nil
	}
	var still time.Time // until when no volume had changed
	for _, root := range copies {
		names, err := readTimeOrZero(root, indexFile)
		if err != nil || !names.Equal(at) {
			return at, err // they are about to be replaced
		}
		info, err := root.Stat(indexFile)
		if err != nil {
			return at, err
		}
		if mod := info.ModTime().UTC(); still.IsZero() || mod.Before(still) {
			still = mod
		}
	}
	return still, nil
}

// readTime returns that of a file with names, or zero if there is none.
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

// readTimeOrZero is like moment, but takes a damaged file for none.
func readTimeOrZero(root *os.Root, name string) (time.Time, error) {
	at, err := readTime(root, name)
	if errors.Is(err, ErrDamaged) {
		return time.Time{}, nil
	}
	return at, err
}
