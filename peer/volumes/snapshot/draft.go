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

// writeDraft writes the draft of the undo record that leads back from the next snapshot, whose index has these changes.
// It leaves neededBytes free on the disk, even at the cost of the history.
func (s *Store) writeDraft(changes sstable.Stack, next indexMeta, neededBytes int64) error {
	if !s.complete {
		return nil // there is no snapshot to lead back to
	}
	ledger, err := s.ledger()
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
	return s.inOrder(s.sync(historyDir))
}

// dropHistoryIfFull handles a failure to store the draft. If the disk is full, it drops the draft and the whole history,
// since keeping the replica current matters more. It returns any other error unchanged.
func (s *Store) dropHistoryIfFull(draftErr error) error {
	if !isFull(draftErr) {
		return draftErr
	}
	if err := s.inOrder(s.remove(erase.Pruned, draftFile), s.dropAll); err != nil {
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
		buf:         make([]byte, block),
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

// write writes the three parts of the undo record, in the order of their keys.
func (r *recorder) write(w *sstable.Writer, changes sstable.Stack) error {
	delta := r.store.pending
	ids := slices.Sorted(maps.Keys(delta.files))

	// The old blocks of each file.
	undos := make([][]byte, len(ids))
	for i, id := range ids {
		u, saveErr := r.saveFile(w, id)
		if err := errors.Join(saveErr, r.store.alive()); err != nil {
			return err
		}
		undos[i] = u.encode()
	}

	// The old value of each index key that changes.
	err := changes.Changes(nil, nil, func(key, _ []byte) error {
		old, err := delta.before.Get(key)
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

// saveFile writes the old blocks of a file that the delta overwrites, and returns the file's undo.
func (r *recorder) saveFile(w *sstable.Writer, id uint64) (undo, error) {
	delta := r.store.pending
	old, err := delta.before.file(id)
	if err != nil {
		return undo{}, err
	}
	if old.size == 0 { // there is no data to save
		return undo{absent: !old.exists}, nil
	}

	keptBytes := delta.files[id].minSize
	if keptBytes == 0 {
		// Nothing of the file survives, so all of it will be renamed into the history.
		return r.renameUndo(id, old.size)
	}

	u := undo{size: old.size, keptBlocks: blocksIn(keptBytes)}
	return u, r.saveChangedBlocks(w, id, u)
}

// saveChangedBlocks writes the old blocks of a file that its undo alone would not restore.
func (r *recorder) saveChangedBlocks(w *sstable.Writer, id uint64, u undo) error {
	reader, err := openContent(r.store.root, fileOf(id), u.size)
	if err != nil {
		return err
	}
	defer reader.close()

	return r.store.pending.eachChunk(id, func(chunkNum int64, oldSums, newSums sums) error {
		for i := range blocksInChunk(u.size, chunkNum) {
			blockNum := chunkNum*chunkBlocks + i
			oldSum := oldSums.at(i)
			if u.restoresBlock(blockNum, oldSum, newSums.at(i)) {
				continue
			}
			if err := r.saveBlock(w, reader, id, blockNum, oldSum); err != nil {
				return err
			}
		}
		return r.store.alive()
	})
}

// restoresBlock reports whether a rollback gives a block its old checksum even if the old data is not saved.
func (u undo) restoresBlock(blockNum int64, oldSum, newSum uint64) bool {
	if u.keepsBlock(blockNum) {
		// This also holds for a repaired block, so the repair reaches earlier snapshots too.
		return oldSum == newSum
	}
	return oldSum == zeroSum
}

// saveBlock saves the old data of a block, whose checksum should be wantSum. If the block is damaged, it records a gap
// instead.
func (r *recorder) saveBlock(w *sstable.Writer, reader *content, id uint64, blockNum int64, wantSum uint64) error {
	if wantSum == zeroSum {
		return r.writeData(w, id, blockNum, dirsync.Step{}) // a step without data stands for zeros
	}

	r.meta.Lost += block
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

// renameUndo returns the undo for a file of which the delta keeps nothing, and which publish will rename into the history.
func (r *recorder) renameUndo(id uint64, size int64) (undo, error) {
	damaged, err := r.recordGaps(id, size)
	if err != nil {
		return undo{}, err
	}

	u := undo{
		size:       size,
		keptBlocks: blocksIn(size),
		renamed:    true,
		damaged:    damaged,
		renamedAt:  r.meta.At,
		fileSize:   size,
	}
	err = r.store.current.eachChunk(id, func(chunkNum int64, checksums sums) error {
		u.digest.add(chunkNum, checksums)
		u.bytes += checksums.bytes()
		return nil
	})
	if err != nil {
		return undo{}, err
	}

	r.meta.Lost += u.bytes
	r.meta.Renamed += u.bytes
	return u, nil
}

// recordGaps rereads the suspected blocks of a file, and records the damaged ones as gaps. It reports whether the file
// has damaged blocks or the wrong size.
func (r *recorder) recordGaps(id uint64, expectedSize int64) (bool, error) {
	actualSize, err := sizeOf(r.store.root, fileOf(id))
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

// publish moves the files that the draft refers to into the history, and then renames the draft to an undo record. No step of the delta
// may be applied before that.
func (s *Store) publish() error {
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

	if err := s.renameFiles(draft.Stack, meta); err != nil {
		return s.dropDraftIfDamaged(err)
	}
	name := recordName(meta.At, meta.Next)
	if err := s.inOrder(s.rename(draftFile, name), s.sync(historyDir)); err != nil {
		return err
	}

	if len(meta.Gaps) > 0 {
		s.notify(fmt.Sprintf("damaged data was replaced before it could be repaired, "+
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
	return s.inOrder(s.remove(erase.Unfinished, draftFile))
}

// renameFiles durably moves the files that the draft lists as renamed into the history.
func (s *Store) renameFiles(draft sstable.Stack, meta recordMeta) error {
	dir := renamedDirOf(meta.At)
	dirCreated := false
	err := eachUndo(draft, func(id uint64, u undo) error {
		if !u.renamed {
			return nil
		}
		if !dirCreated {
			if err := s.root.MkdirAll(dir, 0o700); err != nil {
				return err
			}
			dirCreated = true
		}
		err := s.inOrder(s.rename(fileOf(id), u.renamedPath(id)))
		return unlessMissing(err)
	})
	if err != nil {
		return err
	}

	if !dirCreated {
		return nil // no file was moved
	}
	return s.inOrder(s.sync(dir), s.sync(renamedDir), s.sync(historyDir), s.sync(filesDir))
}
