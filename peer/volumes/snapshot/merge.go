package snapshot

import (
	"errors"
	"path"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// combine merges the instructions for two consecutive rollbacks of one file. The result has the effect of applying later
// first, and then u.
func (u fileUndo) combine(later fileUndo) fileUndo {
	merged := u
	merged.noChecksums = u.noChecksums || later.noChecksums
	if u.absent || u.archived {
		return merged // u replaces the whole file, whatever later has restored
	}

	// A block stays in place only if both rollbacks keep it.
	merged.keptBlocks = min(u.keptBlocks, later.keptBlocks)
	if merged.keptBlocks > 0 && later.archived {
		// The kept blocks come from the archived file of later, so refer to that file.
		fromArchive := later
		fromArchive.size = merged.size
		fromArchive.keptBlocks = merged.keptBlocks
		fromArchive.noChecksums = merged.noChecksums
		return fromArchive
	}
	return merged
}

// propagateGaps returns the gaps (blocks that cannot be restored) of the snapshot that an undo record restores. ownGaps
// are the blocks that the record failed to save. laterGaps are the gaps of the next snapshot, which carry over unless the
// record replaces those blocks.
func propagateGaps(record sstable.Stack, ownGaps, laterGaps damage) (damage, error) {
	gaps := damage{}
	gaps.join(ownGaps)

	for id, blocks := range laterGaps {
		u, found, err := undoOf(record, id)
		if err != nil {
			return nil, err
		}
		if !found { // the file is the same in both snapshots
			gaps.join(damage{id: blocks})
			continue
		}
		for _, blockRange := range blocks {
			if err := gaps.addUnsaved(record, id, u, blockRange); err != nil {
				return nil, err
			}
		}
	}
	return gaps, nil
}

// addUnsaved takes a range of blocks that is lost in the next snapshot, and adds those to d that are still lost after the
// undo record is applied. u is the record's entry for the file.
func (d damage) addUnsaved(record sstable.Stack, id uint64, u fileUndo, blockRange span) error {
	for blockNum := blockRange.From; blockNum < blockRange.To; blockNum++ {
		if !u.keepsBlock(blockNum) {
			break // no later block is kept either
		}
		data, err := record.Get(partKey(dataKind, id, blockNum))
		if err != nil {
			return err
		}
		if len(data) == 0 {
			d.add(id, blockNum)
		}
	}
	return nil
}

// mergeGroups finds the undo records to merge. Each group is a kept record and the unwanted records that directly follow
// it. isKept is called with an index into records.
func mergeGroups(records []undoRecord, isKept func(i int) bool) [][]undoRecord {
	var groups [][]undoRecord
	for start := range records {
		if !isKept(start) {
			continue
		}

		end := start + 1
		for end < len(records) && !isKept(end) {
			end++
		}
		if group := records[start:end]; len(group) > 1 {
			groups = append(groups, group)
		}
	}
	return groups
}

// merge writes one undo record that covers several consecutive ones, so that only the snapshot of the first remains. If one of them is
// damaged, merge marks it and returns an ErrDamaged.
func (s *Store) merge(group []undoRecord) error {
	var recordTables tables
	defer recordTables.close()
	if err := s.openRecords(&recordTables, group); err != nil {
		return s.markIfDamaged(group, err)
	}
	if err := s.writeMerged(recordTables.Stack, group); err != nil {
		return s.markIfDamaged(group, err)
	}

	name := recordName(group[0].at, group[len(group)-1].next)
	return s.runSteps(s.rename(mergedFile, name), s.sync(historyDir))
}

// openRecords opens undo records and adds them to stack, the first on top. It converts legacy records before it opens them.
func (s *Store) openRecords(stack *tables, records []undoRecord) error {
	for i := range records {
		record := &records[i]
		if record.legacy {
			if err := s.convertLegacyRecord(record); err != nil {
				return err
			}
		}
		if err := stack.open(s.root, record.name, &record.recordMeta); err != nil {
			return err
		}
	}
	return nil
}

// markIfDamaged returns err, a failure to use the records. If it is an ErrDamaged, the damaged records are marked first.
func (s *Store) markIfDamaged(records []undoRecord, err error) error {
	if errors.Is(err, ErrDamaged) {
		return errors.Join(err, s.markCorruptRecords(records))
	}
	return err
}

// markCorruptRecords reads undo records in full, and marks those that are damaged.
func (s *Store) markCorruptRecords(records []undoRecord) error {
	for _, record := range records {
		err := s.checkRecord(record)
		if err == nil {
			continue
		}
		if !errors.Is(err, ErrDamaged) {
			return err
		}
		if err := markDamaged(s.root, record.name); err != nil {
			return err
		}
	}
	return nil
}

// checkRecord reads an undo record in full, and returns an ErrDamaged if it is damaged.
func (s *Store) checkRecord(record undoRecord) error {
	var table tables
	defer table.close()
	if err := s.openRecords(&table, []undoRecord{record}); err != nil {
		return err
	}
	return table.verify()
}

// fileMerge is the state of one file while several undo records are merged.
type fileMerge struct {
	undo fileUndo
	cuts []cut // at most one for each record, in the order of the records
}

// cut says that in the records from firstRank on, only a file's blocks below blockLimit matter to the merged record.
type cut struct {
	firstRank  int
	blockLimit int64
}

// writeMerged writes the merge of a group of undo records to mergedFile. stack has the open tables of the records.
func (s *Store) writeMerged(stack sstable.Stack, group []undoRecord) error {
	gaps, err := mergeGaps(stack, group)
	if err != nil {
		return err
	}
	merges, err := mergeUndos(stack)
	if err != nil {
		return err
	}

	meta := group[0].recordMeta
	meta.Next = group[len(group)-1].next
	meta.Gaps = gaps
	meta.Renamed = 0 // writeMergedKeys counts these bytes again
	return createTable(s.root, mergedFile, &meta, func(w *sstable.Writer) error {
		return s.writeMergedKeys(w, stack, merges, &meta)
	})
}

// mergeGaps returns the blocks that a group of undo records cannot restore for its oldest snapshot.
func mergeGaps(stack sstable.Stack, group []undoRecord) (damage, error) {
	var gaps damage
	for rank, record := range slices.Backward(group) {
		var err error
		gaps, err = propagateGaps(tableAt(stack, rank), record.Gaps, gaps)
		if err != nil {
			return nil, err
		}
	}
	return gaps, nil
}

// mergeUndos combines the restore instructions of consecutive undo records into one per file, by file ID. The oldest
// record comes first.
func mergeUndos(records sstable.Stack) (map[uint64]*fileMerge, error) {
	merges := map[uint64]*fileMerge{}
	for rank := range records {
		err := eachUndo(tableAt(records, rank), func(id uint64, u fileUndo) error {
			if merge, ok := merges[id]; ok {
				merge.undo = merge.undo.combine(u)
			} else {
				merges[id] = &fileMerge{undo: u}
			}
			merges[id].limitLaterRecords(rank)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return merges, nil
}

// limitLaterRecords notes that the records after rank only matter for the blocks that the undo so far inherits.
func (f *fileMerge) limitLaterRecords(rank int) {
	limit := f.undo.inheritedBlocks()
	if len(f.cuts) > 0 && f.cuts[len(f.cuts)-1].blockLimit <= limit {
		return // an earlier cut is at least as strict
	}
	f.cuts = append(f.cuts, cut{firstRank: rank + 1, blockLimit: limit})
}

// writeMergedKeys writes the content of several undo records to w as one record, without the blocks that are no longer
// needed. merges is the result of mergeUndos. The size of the archived files is added to meta.
func (s *Store) writeMergedKeys(w *sstable.Writer, records sstable.Stack, merges map[uint64]*fileMerge, meta *recordMeta) error {
	return records.ScanWithRank(nil, nil, func(rank int, key, value []byte) error {
		kind := key[0]
		if kind != dataKind && kind != undoKind {
			return w.Add(key, value) // an index key keeps the value from the oldest record
		}

		id, blockNum, err := splitKey(key)
		if err != nil {
			return err
		}
		merge := merges[id]
		if merge == nil {
			return errMalformedValue
		}

		if kind == undoKind {
			meta.Renamed += merge.undo.archivedBytes
			return errors.Join(s.checkAborted(), w.Add(key, merge.undo.encode()))
		}
		if !merge.keepsBlock(rank, blockNum) {
			return nil
		}
		return errors.Join(s.checkAborted(), w.Add(key, value))
	})
}

// keepsBlock reports whether block b of the record with the index rank is part of the oldest snapshot, and so goes into the merge.
func (f *fileMerge) keepsBlock(rank int, b int64) bool {
	for _, c := range f.cuts {
		if rank >= c.firstRank && b >= c.blockLimit {
			return false
		}
	}
	return true
}

// dropCovered cleans up after undo records were merged. It removes the original records, and the archived files that only
// they needed.
func (s *Store) dropCovered(records []undoRecord) error {
	isKept := func(i int) bool { return !records[i].covered }
	for _, group := range mergeGroups(records, isKept) {
		// If the merged record is damaged, the files stay until it is dropped.
		merged := group[0]
		err := s.dropUnneededArchives(merged)
		if err != nil && !errors.Is(err, ErrDamaged) {
			return err
		}

		for _, covered := range group[1:] {
			if err := s.runSteps(s.remove(erase.Pruned, covered.name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// archiveDirTimes returns the times in [first, end) of the snapshots for which the history keeps a directory of deleted
// files.
func (s *Store) archiveDirTimes(first, end int64) ([]int64, error) {
	names, err := listDir(s.root, archiveDir)
	if err != nil {
		return nil, err
	}

	var times []int64
	for _, at := range parseTimes(names) {
		if first <= at && at < end {
			times = append(times, at)
		}
	}
	return times, nil
}

// parseTimes parses file names as snapshot times, and skips those that are not numbers.
func parseTimes(names []string) []int64 {
	var times []int64
	for _, name := range names {
		if at, err := strconv.ParseInt(name, 10, 64); err == nil {
			times = append(times, at)
		}
	}
	return times
}

// dropUnneededArchives cleans up after a merge has removed snapshots. It deletes the files that were archived for those
// snapshots, unless the merged record still refers to them.
func (s *Store) dropUnneededArchives(merged undoRecord) error {
	skipped, err := s.archiveDirTimes(merged.at+1, merged.next) // both ends are excluded
	if err != nil {
		return err
	}
	if len(skipped) == 0 {
		return nil
	}

	var table tables
	defer table.close()
	if err := table.open(s.root, merged.name, nil); err != nil {
		return err
	}
	needed := map[uint64]int64{}
	err = eachUndo(table.Stack, func(id uint64, u fileUndo) error {
		if u.archived {
			needed[id] = u.archivedAt
		}
		return nil
	})
	if err != nil {
		return err
	}

	for _, at := range skipped {
		if err := s.pruneArchiveDir(at, needed); err != nil {
			return err
		}
	}
	return nil
}

// pruneArchiveDir removes the unneeded files that the history keeps for the snapshot time at, and their directory if it
// becomes empty. A file stays if needed maps its ID to that time.
func (s *Store) pruneArchiveDir(at int64, needed map[uint64]int64) error {
	dir := archiveDirOf(at)
	names, err := listDir(s.root, dir)
	if err != nil {
		return err
	}

	kept := 0
	for _, name := range names {
		id, _ := parseID(name)
		neededAt, ok := needed[id]
		if ok && neededAt == at {
			kept++
			continue
		}
		if err := s.runSteps(s.remove(erase.Pruned, path.Join(dir, name))); err != nil {
			return err
		}
	}

	if kept > 0 {
		return nil
	}
	return s.runSteps(s.remove(erase.Scratch, dir))
}
