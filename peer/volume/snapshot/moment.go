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

// Shown is like Moment, but a copy whose moment cannot be read shows none. Call it after [Store.State], which may find a copy not to
// be whole.
func Shown(all []*Store) (time.Time, error) {
	at, err := Moment(rootsOf(all))
	if errors.Is(err, ErrDamaged) {
		return time.Time{}, nil
	}
	return at, err
}

// newest returns the last moment for which all copies have what they need, or zero.
func newest(copies []*os.Root) (last time.Time, err error) {
	count := map[time.Time]int{}
	for _, root := range copies {
		own := map[time.Time]bool{}
		for _, name := range []string{nextFile, sureFile, namesFile} { // in the order in which one becomes the other
			at, err := soundMoment(root, name)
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

// Moment returns the moment that the copies of volumes that belong together show, or zero if they show none. It changes
// nothing, and may be called while somebody changes them. The error is ErrDamaged if the moment cannot be read.
func Moment(copies []*os.Root) (time.Time, error) {
	at, err := newest(copies)
	if err != nil {
		return at, err
	}
	if at.IsZero() {
		for _, root := range copies {
			if _, err := moment(root, namesFile); err != nil {
				return at, err
			}
		}
		return at, nil
	}
	var still time.Time // until when no volume had changed
	for _, root := range copies {
		names, err := soundMoment(root, namesFile)
		if err != nil || !names.Equal(at) {
			return at, err // they are about to be replaced
		}
		info, err := root.Stat(namesFile)
		if err != nil {
			return at, err
		}
		if mod := info.ModTime().UTC(); still.IsZero() || mod.Before(still) {
			still = mod
		}
	}
	return still, nil
}

// moment returns that of a file with names, or zero if there is none.
func moment(root *os.Root, name string) (at time.Time, err error) {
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

// soundMoment is like moment, but takes a damaged file for none.
func soundMoment(root *os.Root, name string) (time.Time, error) {
	at, err := moment(root, name)
	if errors.Is(err, ErrDamaged) {
		return time.Time{}, nil
	}
	return at, err
}
