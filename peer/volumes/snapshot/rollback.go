package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// Rollback restores a [Clone] to the snapshot taken at snapshotTime, and drops its history. [List] returns the valid times. Afterwards the
// clone shares no file with the original. After an error or a crash, the clone is unusable.
//
// Rollback verifies all files against their checksums. If the snapshot needs damaged data, the error is an ErrDamaged that names the files.
func (s *Store) Rollback(snapshotTime time.Time) error {
	if !s.isClone {
		return errors.New("only a clone can be rolled back to an earlier snapshot")
	}
	defer s.dropCachedState()

	current, err := s.index()
	if err != nil {
		return err
	}
	all, err := loadRecords(s.root, map[string]recordMeta{})
	if err != nil {
		return err
	}
	records, found := recordsBackTo(all, current.At, snapshotTime.UnixNano())
	if !s.hasSnapshot || !found {
		return fmt.Errorf("the copy no longer has snapshot %s", snapshotTime.Format(time.RFC3339))
	}

	var recordTables tables
	defer recordTables.close()
	if err := s.openRecords(&recordTables, records); err != nil {
		return s.markIfDamaged(records, err)
	}
	if err := s.rollback(current, records, recordTables.Stack, snapshotTime); err != nil {
		return s.markIfDamaged(records, err)
	}
	return s.runSteps(s.remove(erase.Scratch, historyDir), s.remove(erase.Scratch, damageDir), s.dropUnusedBases)
}

// recordsBackTo returns the undo records that lead from the current snapshot back to the target snapshot, the oldest first. It returns
// false if the target cannot be reached.
func recordsBackTo(all []undoRecord, current, target int64) ([]undoRecord, bool) {
	linked := chain(all, current)
	for i, record := range linked {
		if record.at == target {
			return linked[i:], true
		}
	}
	return nil, current == target
}

// rollback applies undo records to the files, verifies the result, and writes the index of the restored snapshot. stack
// has the open tables of the records.
func (s *Store) rollback(current *index, records []undoRecord, stack sstable.Stack, to time.Time) error {
	undoer := newUndoer(s)
	if err := undoer.applyAll(stack); err != nil {
		return err
	}

	// The records on top of the current index describe the earlier snapshot. Flatten them into one table.
	earlier := current.withChanges(stack)
	restored := &index{At: to.UnixNano()}
	damaged := damage{}
	table, err := s.writeTempTable(func(w *sstable.Writer) error {
		return undoer.verifyAndWriteIndex(w, earlier, restored, damaged)
	})
	if err != nil {
		return err
	}
	defer table.close()

	if len(damaged) > 0 {
		err := damageError(earlier, damaged)
		return errors.Join(err, undoer.markDamagedRecords(damaged, records, stack))
	}
	restored.Stack = table.Stack
	return s.replaceIndex(restored, to)
}

// addFile copies a file's entry and checksums from the source index to w, and adds the file to the totals of x.
func (x *index) addFile(w *sstable.Writer, source *index, id uint64, f file) error {
	if f.noChecksums {
		x.Unsummed = true
		return writeFileKey(w, id, f)
	}

	if err := writeFileKey(w, id, f); err != nil {
		return err
	}
	return source.eachChunk(id, func(chunkNum int64, checksums sums) error {
		x.Bytes += checksums.bytes()
		return writeChunkKey(w, id, chunkNum, checksums)
	})
}

// undoer applies undo records to the files of a clone. The rank of a record is its position among them; 0 is the oldest.
type undoer struct {
	store       *Store
	replacedBy  map[uint64]int  // by file ID, the rank of the oldest record that replaces the whole file
	noChecksums map[uint64]bool // the IDs of the files whose old checksums are not known
	compressor  dirsync.Compressor
	buf         []byte
}

func newUndoer(store *Store) *undoer {
	return &undoer{
		store:       store,
		replacedBy:  map[uint64]int{},
		noChecksums: map[uint64]bool{},
		buf:         make([]byte, chunkSize),
	}
}

// applyAll scans the undo records, and then applies them from the newest to the oldest.
func (r *undoer) applyAll(records sstable.Stack) error {
	for rank := range records {
		if err := r.scanRecord(tableAt(records, rank), rank); err != nil {
			return err
		}
	}

	for rank := range slices.Backward(records) {
		if err := r.applyRecord(tableAt(records, rank), rank); err != nil {
			return err
		}
	}
	return r.store.files.close()
}

// scanRecord prepares a rollback by noting which files an undo record replaces entirely, and which lack checksums. rank is
// the record's position, with 0 for the oldest. Records must be scanned in that order.
func (r *undoer) scanRecord(record sstable.Stack, rank int) error {
	return eachUndo(record, func(id uint64, u fileUndo) error {
		if u.noChecksums {
			r.noChecksums[id] = true
		}
		if _, ok := r.replacedBy[id]; ok {
			return nil // an older record already replaces the file
		}
		if u.inheritedBlocks() == 0 {
			r.replacedBy[id] = rank
		}
		return nil
	})
}

// applyStep applies a step to a file of the clone. Nothing is lost, since the original copy has all the data.
func (r *undoer) applyStep(step dirsync.Step) error {
	return r.store.runSteps(func() error { return r.store.files.apply(erase.Scratch, step) })
}

// applyRecord applies one undo record. It skips the files that an older record replaces entirely.
func (r *undoer) applyRecord(record sstable.Stack, rank int) error {
	return eachUndo(record, func(id uint64, u fileUndo) error {
		replacingRank, replaced := r.replacedBy[id]
		if replaced && replacingRank < rank {
			return nil
		}
		return r.restoreFile(record, id, u)
	})
}

// restoreFile rolls one file back by one undo record. u is the record's entry for the file.
func (r *undoer) restoreFile(record sstable.Stack, id uint64, u fileUndo) error {
	if u.absent {
		return r.removeFile(id)
	}

	root := r.store.root
	if u.archived { // move the old file back from the history
		if err := r.removeFile(id); err != nil {
			return err
		}
		err := root.Rename(u.archivePath(id), dataPath(id))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}

	// Cut off the blocks that are not kept.
	size, err := sizeOf(root, dataPath(id))
	if err != nil {
		return err
	}
	if keptBytes := u.keptBlocks * blockSize; size > keptBytes {
		if err := r.applyStep(resizeStep(id, keptBytes)); err != nil {
			return err
		}
	}

	if err := r.writeOldBlocks(record, id); err != nil {
		return err
	}
	return r.applyStep(resizeStep(id, u.size))
}

func (r *undoer) removeFile(id uint64) error {
	return r.applyStep(dirsync.Step{Do: dirsync.Remove, Name: formatID(id)})
}

// writeOldBlocks writes the blocks that an undo record has saved for a file back to the file.
func (r *undoer) writeOldBlocks(record sstable.Stack, id uint64) error {
	return record.Scan(idKey(dataKind, id), func(key, value []byte) error {
		_, blockNum, err := splitKey(key)
		if err != nil {
			return err
		}
		data, err := decodeData(value, &r.compressor)
		if err != nil {
			return err
		}
		return r.applyStep(dirsync.Step{Do: dirsync.Write, Name: formatID(id), Offset: blockNum * blockSize, Data: data})
	})
}

// markDamagedRecords runs after a rollback has produced damaged files. If such a file came from the archive of an undo
// record, it marks that record as damaged. stack has the open tables of the records.
func (r *undoer) markDamagedRecords(damaged damage, records []undoRecord, stack sstable.Stack) error {
	for id := range damaged {
		rank, replaced := r.replacedBy[id]
		if !replaced {
			continue
		}
		if hasGaps(records, id) {
			continue // a known gap may explain the damage
		}

		u, _, err := undoOf(tableAt(stack, rank), id)
		if err != nil {
			return err
		}
		if u.hasIntactArchive() { // so the file was damaged while it was in the history
			if err := markDamaged(r.store.root, records[rank].name); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasGaps reports whether any of the records lacks old blocks of a file.
func hasGaps(records []undoRecord, id uint64) bool {
	return slices.ContainsFunc(records, func(record undoRecord) bool { return len(record.Gaps[id]) > 0 })
}

// verifyAndWriteIndex checks the rolled-back files against earlier, the index of the snapshot being restored, and adds
// mismatches to damaged. In the same pass it copies that index to w, and stores its totals in restored.
func (r *undoer) verifyAndWriteIndex(w *sstable.Writer, earlier, restored *index, damaged damage) error {
	restored.Bytes = 0 // this may be a retry after the disk was full
	err := earlier.eachFile(func(id uint64, f file) error {
		if earlier.Unsummed || r.noChecksums[id] {
			f.noChecksums = true
		}
		verifyErr := r.verifyFile(earlier, id, f, damaged)
		writeErr := restored.addFile(w, earlier, id, f)
		return errors.Join(verifyErr, writeErr)
	})
	if err != nil {
		return err
	}
	return earlier.Scan([]byte{nameKind}, w.Add)
}

// verifyFile checks a rolled-back file against the index, and adds the first mismatch to damaged. It first breaks the
// file's hard link to the original copy.
func (r *undoer) verifyFile(idx *index, id uint64, f file, damaged damage) error {
	store := r.store
	if err := store.checkAborted(); err != nil {
		return err
	}
	if err := store.files.unshare(dataPath(id)); err != nil {
		return err
	}
	reader, err := openContent(store.root, dataPath(id), f.size)
	if err != nil {
		return err
	}
	defer reader.close()

	// Even an empty file is compared once, which checks its size.
	var nextChunk int64
	for {
		chunkNum, found, err := compareChunk(reader, idx, id, f, nextChunk, r.buf)
		damaged.join(found)
		if err != nil {
			return err
		}
		if len(found) > 0 {
			return nil
		}
		if err := store.checkAborted(); err != nil {
			return err
		}

		nextChunk = chunkNum + 1
		if nextChunk >= reader.chunkCount() {
			return nil
		}
	}
}
