package store

import (
	"encoding/gob"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// How long a copy remembers how many moments.
const (
	hourly = 25 * time.Hour     // the last of each hour
	daily  = 8 * 24 * time.Hour // the last of each day
)

// kept returns which earlier moments to keep when a copy shows now: all of this hour and the one before, the last of each hour
// for a day, and the last of each day for a week. All begins with the oldest.
func kept(all []time.Time, now time.Time) (keep []time.Time) {
	for i, at := range all {
		next, age, span := now, now.Sub(at), 24*time.Hour
		if i+1 < len(all) {
			next = all[i+1]
		}
		if age < hourly {
			span = time.Hour
		}
		recent := now.Truncate(time.Hour).Sub(at) <= time.Hour
		if recent || age < daily && !next.Truncate(span).Equal(at.Truncate(span)) {
			keep = append(keep, at)
		}
	}
	return keep
}

// thin forgets earlier moments that are too many, or take too much room.
func (s *Store) thin() error {
	now, err := moment(s.root, namesFile)
	if err != nil {
		return err
	}
	for {
		all, err := pastOf(s.root)
		if err != nil || len(all) == 0 {
			return err
		}
		var moments []time.Time
		var size int64
		for _, e := range all {
			moments, size = append(moments, e.at), size+e.size
		}
		keep := kept(moments, now)
		if len(keep) == len(all) {
			switch {
			case size <= s.most || s.most == 0:
				return nil
			case len(all) > fewPast: // every other one
				keep = slices.DeleteFunc(keep, func(at time.Time) bool { return slices.Index(moments, at)%2 == 1 })
			default:
				keep = keep[1:]
			}
		}
		if err := s.keepOnly(moments, keep); err != nil {
			return err
		}
	}
}

// mostPast returns how many bytes all earlier moments may take: as many as the volume with these names, and half of what is
// free on the disk.
func (s *Store) mostPast(names map[string]tree.Entry) (int64, error) {
	size, room := int64(0), tree.Free(s.root)
	for _, e := range names {
		size += e.Size
	}
	all, err := pastOf(s.root)
	for _, e := range all {
		room += e.size
	}
	return min(max(size, leastPast), room/2), err
}

// keepOnly forgets all earlier moments but some. What leads back to one that goes is added to the file of the one before it.
func (s *Store) keepOnly(all, keep []time.Time) error {
	for first := 0; first < len(all); {
		end := first + 1
		for end < len(all) && !slices.Contains(keep, all[end]) {
			end++
		}
		if slices.Contains(keep, all[first]) {
			if err := s.merge(all[first:end]); err != nil {
				return err
			}
			first++
		}
		for _, at := range all[first:end] {
			if err := s.inOrder(s.remove(pastFile(at))); err != nil {
				return err
			}
		}
		first = end
	}
	return nil
}

// merge has the file of the first moment lead back from the one after the last.
func (s *Store) merge(group []time.Time) error {
	if len(group) == 1 {
		return nil
	}
	names := change{}
	for _, at := range slices.Backward(group) {
		var older change
		if err := s.read(pastFile(at), &older, nil); err != nil {
			return err
		}
		maps.Copy(names, older)
	}
	return s.record(group[0], 1<<62, func(r *recorder) error {
		if err := gob.NewEncoder(r.out).Encode(names); err != nil {
			return err
		}
		for _, at := range group {
			if err := s.read(pastFile(at), new(change), r.step); err != nil {
				return err
			}
		}
		return nil
	})
}

// step adds a step of another file.
func (r *recorder) step(step tree.Step) error {
	switch step.Do {
	case tree.Remove:
		_, err := r.file(step.Name, -1)
		return err
	case tree.Resize:
		_, err := r.file(step.Name, step.Entry.Size)
		return err
	}
	return r.write(r.files[step.Name], step)
}
