package snapshot

import (
	"errors"
	"path"
	"strconv"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// then combines two undos of one file into one that has the effect of applying later first, and then u.
func (u undo) then(later undo) undo {
	u.unsummed = u.unsummed || later.unsummed
	if u.absent || u.renamed {
		return u
	}
	u.keptBlocks = min(u.keptBlocks, later.keptBlocks)
	if u.keptBlocks > 0 && later.renamed {
		later.size = u.size
		later.keptBlocks = u.keptBlocks
		later.unsummed = u.unsummed
		return later
	}
	return u
}

// propagateGaps returns the blocks that cannot be restored for the snapshot of the undo record t: its own gaps, and those gaps of the
// next snapshot, later, for which it has no data.
func propagateGaps(t sstable.Stack, own, later damage) (damage, error) {
	gaps := damage{}
	gaps.join(own)
	for id, blocks := range later {
		u, ok, err := undoOf(t, id)
		if err != nil {
			return nil, err
		}
		if !ok {
			gaps.join(damage{id: blocks})
			continue
		}
		for _, one := range blocks {
			for b := one.From; b < one.To && u.needs(b); b++ {
				if data, err := t.Get(partKey(dataKind, id, b)); err != nil {
					return nil, err
				} else if len(data) == 0 {
					gaps.add(id, b)
				}
			}
		}
	}
	return gaps, nil
}

// merge writes one undo record that covers several consecutive ones, so that only the snapshot of the first remains. If one of them is
// damaged, merge marks it and returns an ErrDamaged.
func (s *Store) merge(group []undoRecord) error {
	var t tables
	defer t.close()
	err := s.openRecords(&t, group)
	if err == nil {
		err = s.writeMerged(t.Stack, group)
	}
	if errors.Is(err, ErrDamaged) {
		return errors.Join(err, s.markRecords(group))
	}
	if err != nil {
		return err
	}
	return s.inOrder(s.rename(mergedFile, recordName(group[0].at, group[len(group)-1].next)), s.sync(historyDir))
}

// openRecords opens undo records as the stack t, the first on top. It first converts those in the format of release 585abb0.
func (s *Store) openRecords(t *tables, group []undoRecord) error {
	for i := range group {
		r := &group[i]
		if r.legacy {
			if err := s.convert(r); err != nil {
				return err
			}
		}
		if err := t.open(s.root, r.name, &r.recordMeta); err != nil {
			return err
		}
	}
	return nil
}

// markRecords reads undo records in full, and marks those that are damaged.
func (s *Store) markRecords(group []undoRecord) error {
	for _, r := range group {
		var t tables
		err := s.openRecords(&t, []undoRecord{r})
		if err == nil {
			err = t.verify()
		}
		t.close()
		if errors.Is(err, ErrDamaged) {
			err = markDamaged(s.root, r.name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fileMerge is the state of one file while several undo records are merged.
type fileMerge struct {
	undo undo
	cuts []cut // at most one for each record, in the order of the records
}

// cut says that in the records from the index first on, only a file's blocks below the number left matter to the merged record.
type cut struct {
	first int
	left  int64
}

func (s *Store) writeMerged(t sstable.Stack, group []undoRecord) error {
	meta := group[0].recordMeta
	meta.Next = group[len(group)-1].next
	meta.Renamed = 0
	meta.Gaps = nil
	for i := len(group) - 1; i >= 0; i-- {
		var err error
		meta.Gaps, err = propagateGaps(t[i:i+1], group[i].Gaps, meta.Gaps)
		if err != nil {
			return err
		}
	}
	files := map[uint64]*fileMerge{}
	for i := range t {
		err := eachUndo(t[i:i+1], func(id uint64, u undo) error {
			f := files[id]
			if f == nil {
				f = &fileMerge{undo: u}
				files[id] = f
			} else {
				f.undo = f.undo.then(u)
			}
			left := f.undo.keptBlocks
			if f.undo.absent || f.undo.renamed {
				left = 0
			}
			if len(f.cuts) == 0 || left < f.cuts[len(f.cuts)-1].left {
				f.cuts = append(f.cuts, cut{i + 1, left})
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return createTable(s.root, mergedFile, &meta, func(w *sstable.Writer) error {
		return t.Ranked(nil, nil, func(rank int, key, value []byte) error {
			if key[0] != dataKind && key[0] != undoKind {
				return w.Add(key, value)
			}
			id, b, err := splitKey(key)
			f := files[id]
			switch {
			case err != nil || f == nil:
				return errValue
			case key[0] == undoKind:
				meta.Renamed += f.undo.bytes
				value = f.undo.encode()
			case !f.keepsBlock(rank, b):
				return nil
			}
			return errors.Join(s.alive(), w.Add(key, value))
		})
	})
}

// keepsBlock reports whether block b of the record with the index rank is part of the oldest snapshot, and so goes into the merge.
func (f *fileMerge) keepsBlock(rank int, b int64) bool {
	for _, c := range f.cuts {
		if rank >= c.first && b >= c.left {
			return false
		}
	}
	return true
}

// dropCovered removes the undo records that a merged record covers, after the renamed files that only they needed.
func (s *Store) dropCovered(all []undoRecord) error {
	for first, end := 0, 1; first < len(all); first, end = end, end+1 {
		for end < len(all) && all[end].covered {
			end++
		}
		if end == first+1 {
			continue
		}
		// If the merged record is damaged, the files stay until it is dropped.
		if err := s.dropUnneeded(all[first]); err != nil && !errors.Is(err, ErrDamaged) {
			return err
		}
		for _, r := range all[first+1 : end] {
			if err := s.inOrder(s.remove(erase.Pruned, r.name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// renamedIn lists the snapshot times from first up to but excluding end that have a directory in renamedDir.
func (s *Store) renamedIn(first, end int64) (times []int64, err error) {
	names, err := list(s.root, renamedDir)
	for _, name := range names {
		if at, err := strconv.ParseInt(name, 10, 64); err == nil && first <= at && at < end {
			times = append(times, at)
		}
	}
	return times, err
}

// dropUnneeded removes the renamed files of the snapshots that the merged record r skips, unless r needs them.
func (s *Store) dropUnneeded(r undoRecord) error {
	times, err := s.renamedIn(r.at+1, r.next)
	if err != nil || len(times) == 0 {
		return err
	}
	var t tables
	defer t.close()
	if err := t.open(s.root, r.name, nil); err != nil {
		return err
	}
	needed := map[uint64]int64{}
	err = eachUndo(t.Stack, func(id uint64, u undo) error {
		if u.renamed {
			needed[id] = u.from
		}
		return nil
	})
	for i := 0; i < len(times) && err == nil; i++ {
		err = s.dropFiles(times[i], needed)
	}
	return err
}

func (s *Store) dropFiles(at int64, needed map[uint64]int64) error {
	names, err := list(s.root, renamedOf(at))
	if err != nil {
		return err
	}
	empty := true
	for _, name := range names {
		id, _ := parseID(name)
		if from, ok := needed[id]; ok && from == at {
			empty = false
		} else if err := s.inOrder(s.remove(erase.Pruned, path.Join(renamedOf(at), name))); err != nil {
			return err
		}
	}
	if !empty {
		return nil
	}
	return s.inOrder(s.remove(erase.Scratch, renamedOf(at)))
}
