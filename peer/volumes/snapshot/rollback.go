package snapshot

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// Rollback takes a [Clone] back to the snapshot with the time to, see [List], and drops its history. Afterwards the clone shares no file
// with the original. After an error or a crash, the clone is unusable.
//
// Rollback verifies all files against their checksums. If the snapshot needs damaged data, the error is an ErrDamaged that names the files.
func (s *Store) Rollback(to time.Time) error {
	if !s.clone {
		return errors.New("only a clone can be rolled back to an earlier snapshot")
	}
	defer s.release()
	x, err := s.index()
	if err != nil {
		return err
	}
	all, err := historyOf(s.root, map[string]recordMeta{})
	if err != nil {
		return err
	}
	back := chain(all, x.At, true)
	first := slices.IndexFunc(back, func(r undoRecord) bool { return r.at == to.UnixNano() })
	if !s.complete || first < 0 && x.At != to.UnixNano() {
		return fmt.Errorf("the copy no longer has snapshot %s", to.Format(time.RFC3339))
	}
	if first < 0 {
		first = len(back)
	}
	back = back[first:]
	var t tables
	defer t.close()
	if err = s.openRecords(&t, back); err == nil {
		err = s.rollback(x, back, t.Stack, to)
	}
	if errors.Is(err, ErrDamaged) {
		err = errors.Join(err, s.markRecords(back))
	}
	if err != nil {
		return err
	}
	return s.inOrder(s.remove(erase.Scratch, historyDir), s.remove(erase.Scratch, damageDir), s.dropBases)
}

// rollback applies the undo records back, which are open as records, from the last to the first. It then verifies the files, and writes
// the index of the snapshot to.
func (s *Store) rollback(x *index, back []undoRecord, records sstable.Stack, to time.Time) error {
	then := x.withChanges(records)
	r := &undoer{store: s, from: map[uint64]int{}, unsummed: map[uint64]bool{}, buf: make([]byte, chunk)}
	for i := range records {
		err := eachUndo(records[i:i+1], func(id uint64, u undo) error {
			if u.unsummed {
				r.unsummed[id] = true
			}
			if _, known := r.from[id]; !known && (u.absent || u.renamed || u.keptBlocks == 0) {
				r.from[id] = i
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	for i := range slices.Backward(records) {
		if err := r.undo(records[i:i+1], i); err != nil {
			return err
		}
	}
	if err := s.files.close(); err != nil {
		return err
	}
	bad := damage{}
	rewound := &index{indexMeta: indexMeta{At: to.UnixNano()}}
	changes, err := s.writeChange(func(w *sstable.Writer) error {
		rewound.Bytes = 0
		err := then.eachFile(func(id uint64, f file) error {
			f.unsummed = f.unsummed || x.Unsummed || r.unsummed[id]
			return errors.Join(r.check(then, id, f, bad), rewound.addFile(w, then, id, f))
		})
		if err != nil {
			return err
		}
		return then.Scan([]byte{nameKind}, w.Add)
	})
	if err != nil {
		return err
	}
	defer changes.close()
	if len(bad) > 0 {
		return errors.Join(damageError(then, bad), r.blame(bad, back, records))
	}
	rewound.Stack = changes.Stack
	return s.replaceIndex(rewound, to)
}

// addFile writes a file of the index from to w, with its checksums, and adds it to the totals of x.
func (x *index) addFile(w *sstable.Writer, from *index, id uint64, f file) error {
	x.Unsummed = x.Unsummed || f.unsummed
	if err := w.Add(idKey(fileKind, id), f.encode()); err != nil || f.unsummed {
		return err
	}
	return from.eachChunk(id, 0, func(n int64, s sums) error {
		x.Bytes += s.bytes()
		return w.Add(partKey(fileKind, id, n), s.encode())
	})
}

type undoer struct {
	store      *Store
	from       map[uint64]int // by file ID, the rank of the oldest record that replaces the whole file; later ones are skipped
	unsummed   map[uint64]bool
	compressor dirsync.Compressor
	buf        []byte
}

// do applies a step to a file of the clone. Nothing is lost, since the original replica has all the data.
func (r *undoer) do(step dirsync.Step) error {
	return r.store.inOrder(func() error { return r.store.files.apply(erase.Scratch, step) })
}

// undo applies the undo record t, whose position among the records is rank; 0 is the oldest.
func (r *undoer) undo(t sstable.Stack, rank int) error {
	s := r.store
	return eachUndo(t, func(id uint64, u undo) error {
		if from, ok := r.from[id]; ok && rank > from {
			return nil
		}
		if u.absent || u.renamed {
			if err := r.do(dirsync.Step{Do: dirsync.Remove, Name: formatID(id)}); err != nil || u.absent {
				return err
			}
			if err := unlessMissing(s.root.Rename(u.file(id), fileOf(id))); err != nil {
				return err
			}
		}
		has, err := sizeOf(s.root, fileOf(id))
		if err == nil && has > u.keptBlocks*block {
			err = r.do(resizeStep(id, u.keptBlocks*block))
		}
		if err != nil {
			return err
		}
		err = t.Scan(idKey(dataKind, id), func(key, value []byte) error {
			_, b, err := splitKey(key)
			if err != nil {
				return err
			}
			data, err := decodeData(value, &r.compressor)
			if err != nil {
				return err
			}
			return r.do(dirsync.Step{Do: dirsync.Write, Name: formatID(id), Offset: b * block, Data: data})
		})
		if err != nil {
			return err
		}
		return r.do(resizeStep(id, u.size))
	})
}

// blame marks as damaged the undo records whose renamed files have turned out to be damaged.
func (r *undoer) blame(bad damage, back []undoRecord, records sstable.Stack) error {
	for id := range bad {
		rank, ok := r.from[id]
		if !ok || slices.ContainsFunc(back, func(r undoRecord) bool { return len(r.Gaps[id]) > 0 }) {
			continue
		}
		u, _, err := undoOf(records[rank:rank+1], id)
		if err == nil && u.renamed && !u.damaged {
			err = markDamaged(r.store.root, back[rank].name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// check unshares a file of the clone, and adds it to bad unless it matches the size and checksums in x.
func (r *undoer) check(x *index, id uint64, f file, bad damage) error {
	s := r.store
	if err := s.inOrder(func() error { return s.files.unshare(fileOf(id)) }); err != nil {
		return err
	}
	c, err := openContent(s.root, fileOf(id), f.size)
	if err != nil {
		return err
	}
	defer c.close()
	for n := int64(0); n == 0 || n < c.end(); n++ {
		var found damage
		n, found, err = compareChunk(c, x, id, f, n, r.buf)
		if err != nil || len(found) > 0 {
			bad.join(found)
			return err
		}
		if err := s.alive(); err != nil {
			return err
		}
	}
	return nil
}
