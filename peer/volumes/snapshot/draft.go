package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/retain"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// writeDraft saves the data that the pending update will overwrite, as a draft undo record. changes and next describe the
// index after the update. If fewer than neededBytes would stay free on the disk, it deletes old snapshots.
func (s *Store) writeDraft(changes sstable.Stack, next indexMeta, neededBytes int64) error {
	if !s.hasSnapshot {
		return nil // there is no snapshot to lead back to
	}
	ledger, err := s.loadLedger()
	if err != nil {
		return err
	}
	knownDamage, _, err := readDamage(s.root)
	if err != nil {
		return err
	}

	err = s.retryIfFull(func() error {
		return newRecorder(s, next, ledger.Clock, knownDamage).createDraft(changes)
	})
	if err != nil {
		return s.dropHistoryIfFull(err)
	}
	if err := s.ensureFree(neededBytes, neededBytes); err != nil {
		return s.dropHistoryIfFull(err)
	}
	return s.runSteps(s.sync(historyDir))
}

// dropHistoryIfFull handles a failure to store the draft. If the disk is full, it drops the draft and the whole history,
// since keeping the copy current matters more. It returns any other error unchanged.
func (s *Store) dropHistoryIfFull(draftErr error) error {
	if !isDiskFull(draftErr) {
		return draftErr
	}
	if err := s.runSteps(s.remove(erase.Pruned, draftFile), s.dropAll); err != nil {
		return err
	}
	s.notify(fmt.Sprintf("not enough disk space to keep snapshot %s", formatTime(s.current.At)))
	return nil
}

func formatTime(at int64) string { return time.Unix(0, at).UTC().Format(time.RFC3339) }

// recorder writes the undo record for the pending delta of a store: it saves what the delta will overwrite.
type recorder struct {
	store       *Store
	knownDamage damage
	meta        recordMeta
	compressor  dirsync.Compressor
	buf, value  []byte
}

// newRecorder returns a recorder for the transition from the store's current snapshot to next.
func newRecorder(store *Store, next indexMeta, clock time.Duration, knownDamage damage) *recorder {
	transition := retain.Transition{
		At:     store.current.At,
		Clock:  clock,
		Before: store.current.Bytes,
		After:  next.Bytes,
	}
	return &recorder{
		store:       store,
		knownDamage: knownDamage,
		meta:        recordMeta{Transition: transition, Next: next.At, Gaps: damage{}},
		buf:         make([]byte, blockSize),
	}
}

// createDraft writes the undo record to draftFile.
func (r *recorder) createDraft(changes sstable.Stack) error {
	if err := r.store.root.MkdirAll(historyDir, 0o700); err != nil {
		return err
	}
	return createTable(r.store.root, draftFile, &r.meta, func(w *sstable.Writer) error {
		return r.write(w, changes)
	})
}

// write writes the undo record for the pending update to w. changes holds the index keys that the update changes. The
// three parts must be written in this order, because a table's keys are sorted.
func (r *recorder) write(w *sstable.Writer, changes sstable.Stack) error {
	delta := r.store.pending
	ids := slices.Sorted(maps.Keys(delta.files))

	// The old blocks of each file.
	undos := make([][]byte, len(ids))
	for i, id := range ids {
		u, saveErr := r.saveFile(w, id)
		if err := errors.Join(saveErr, r.store.checkAborted()); err != nil {
			return err
		}
		undos[i] = u.encode()
	}

	// The old value of each index key that changes.
	err := changes.ScanWithTombstones(nil, nil, func(key, _ []byte) error {
		old, err := delta.oldIndex.Get(key)
		if err != nil {
			return err
		}
		return w.Add(key, old)
	})
	if err != nil {
		return err
	}

	// The undo of each file.
	for i, id := range ids {
		if err := w.Add(idKey(undoKind, id), undos[i]); err != nil {
			return err
		}
	}
	return nil
}

// saveFile saves the data that the pending update destroys in one file. It returns the instructions for restoring the
// file.
func (r *recorder) saveFile(w *sstable.Writer, id uint64) (fileUndo, error) {
	delta := r.store.pending
	old, err := delta.oldIndex.file(id)
	if err != nil {
		return fileUndo{}, err
	}
	if old.size == 0 { // there is no data to save
		return fileUndo{absent: !old.exists}, nil
	}

	keptBytes := delta.files[id].minSize
	if keptBytes == 0 {
		// Nothing of the file survives, so all of it will be moved into the history.
		return r.undoFromArchive(id, old.size)
	}

	u := fileUndo{size: old.size, keptBlocks: blocksIn(keptBytes)}
	return u, r.saveChangedBlocks(w, id, u)
}

// saveChangedBlocks saves the old data of the blocks that the pending update changes in a file, so that a rollback can
// restore them.
func (r *recorder) saveChangedBlocks(w *sstable.Writer, id uint64, u fileUndo) error {
	reader, err := openContent(r.store.root, dataPath(id), u.size)
	if err != nil {
		return err
	}
	defer reader.close()

	return r.store.pending.eachChunk(id, func(chunkNum int64, oldSums, newSums sums) error {
		for i := range blocksInChunk(u.size, chunkNum) {
			blockNum := chunkNum*blocksPerChunk + i
			oldSum := oldSums.at(i)
			if u.restoresBlock(blockNum, oldSum, newSums.at(i)) {
				continue
			}
			if err := r.saveBlock(w, reader, id, blockNum, oldSum); err != nil {
				return err
			}
		}
		return r.store.checkAborted()
	})
}

// restoresBlock reports whether a rollback gives a block its old checksum even if the old data is not saved.
func (u fileUndo) restoresBlock(blockNum int64, oldSum, newSum uint64) bool {
	if u.keepsBlock(blockNum) {
		// This also holds for a repaired block, so the repair reaches earlier snapshots too.
		return oldSum == newSum
	}
	return oldSum == zeroSum
}

// saveBlock saves the old data of a block before it is overwritten. If the data does not match wantSum, the block is
// listed in Gaps as impossible to restore.
func (r *recorder) saveBlock(w *sstable.Writer, reader *contentReader, id uint64, blockNum int64, wantSum uint64) error {
	if wantSum == zeroSum {
		return r.writeData(w, id, blockNum, dirsync.Step{}) // a step without data stands for zeros
	}

	r.meta.Lost += blockSize
	data, intact, err := reader.readBlock(r.buf, blockNum, wantSum)
	if err != nil {
		return err
	}
	if !intact {
		r.meta.Gaps.add(id, blockNum)
		return nil
	}

	compressed := r.compressor.Compress(dirsync.Step{Data: data})
	return r.writeData(w, id, blockNum, compressed)
}

// writeData writes the data of step as the old content of a block.
func (r *recorder) writeData(w *sstable.Writer, id uint64, blockNum int64, step dirsync.Step) error {
	r.value = encodeData(r.value, step)
	return w.Add(partKey(dataKind, id, blockNum), r.value)
}

// undoFromArchive returns the instructions for restoring a file that the pending update deletes or replaces entirely. No
// blocks are copied, because publishDraft later moves the whole file into the history.
func (r *recorder) undoFromArchive(id uint64, size int64) (fileUndo, error) {
	damaged, err := r.recordGaps(id, size)
	if err != nil {
		return fileUndo{}, err
	}

	undo := fileUndo{
		size:         size,
		keptBlocks:   blocksIn(size),
		archived:     true,
		damaged:      damaged,
		archivedAt:   r.meta.At,
		archivedSize: size,
	}
	err = r.store.current.eachChunk(id, func(chunkNum int64, checksums sums) error {
		undo.digest.add(chunkNum, checksums)
		undo.archivedBytes += checksums.bytes()
		return nil
	})
	if err != nil {
		return fileUndo{}, err
	}

	// The file's bytes count in two totals: data that the update removes, and data that is moved into the history.
	r.meta.Lost += undo.archivedBytes
	r.meta.Renamed += undo.archivedBytes
	return undo, nil
}

// recordGaps checks a file for damage before it is moved into the history, and lists damaged blocks in Gaps. It reports
// whether the file has damaged blocks or the wrong size.
func (r *recorder) recordGaps(id uint64, expectedSize int64) (bool, error) {
	actualSize, err := sizeOf(r.store.root, dataPath(id))
	if err != nil {
		return false, err
	}
	suspectBlocks := r.knownDamage[id]
	if actualSize != expectedSize { // suspect the whole file
		suspectBlocks = spans{{From: 0, To: blocksIn(expectedSize)}}
	}
	if len(suspectBlocks) == 0 {
		return false, nil
	}

	suspect := damage{id: suspectBlocks}
	confirmed, err := suspect.confirm(r.store.root, r.store.current)
	if err != nil {
		return false, err
	}
	damagedBlocks, isDamaged := confirmed[id]
	if len(damagedBlocks) > 0 {
		r.meta.Gaps.join(confirmed)
	}
	return isDamaged, nil
}

// publishDraft adds the undo record that Prepare has drafted to the snapshot history. It first moves the files that the
// update deletes into the history. It must run before the update changes any file.
func (s *Store) publishDraft() error {
	var draft tables
	defer draft.close()
	var meta recordMeta
	err := draft.open(s.root, draftFile, &meta)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return s.dropDraftIfDamaged(err)
	}

	committed, err := readTime(s.root, committedFile)
	if err != nil {
		return err
	}
	if committed.UnixNano() != meta.Next {
		return nil // the draft is left over from another delta
	}

	if err := s.archiveFiles(draft.Stack, meta); err != nil {
		return s.dropDraftIfDamaged(err)
	}
	name := recordName(meta.At, meta.Next)
	if err := s.runSteps(s.rename(draftFile, name), s.sync(historyDir)); err != nil {
		return err
	}

	if len(meta.Gaps) > 0 {
		s.notify(fmt.Sprintf("damaged data in the copy was overwritten before it could be repaired, "+
			"so snapshot %s and earlier snapshots with the same data can no longer be restored", formatTime(meta.At)))
	}
	return nil
}

// dropDraftIfDamaged handles a failure to publish the draft. It removes a damaged draft: the delta is committed, so it
// is applied without an undo record. It returns any other error unchanged.
func (s *Store) dropDraftIfDamaged(draftErr error) error {
	if !errors.Is(draftErr, ErrDamaged) {
		return draftErr
	}
	return s.runSteps(s.remove(erase.Unfinished, draftFile))
}

// archiveFiles moves the files that the update deletes or replaces into the history, and makes that durable. The draft
// undo record lists those files.
func (s *Store) archiveFiles(draft sstable.Stack, meta recordMeta) error {
	dir := archiveDirOf(meta.At)
	dirCreated := false
	err := eachUndo(draft, func(id uint64, u fileUndo) error {
		if !u.archived {
			return nil
		}
		if !dirCreated {
			if err := s.root.MkdirAll(dir, 0o700); err != nil {
				return err
			}
			dirCreated = true
		}
		err := s.runSteps(s.rename(dataPath(id), u.archivePath(id)))
		return ignoreNotExist(err)
	})
	if err != nil {
		return err
	}

	if !dirCreated {
		return nil // no file was moved
	}
	return s.runSteps(s.sync(dir), s.sync(archiveDir), s.sync(historyDir), s.sync(filesDir))
}
