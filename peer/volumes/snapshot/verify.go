package snapshot

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

const verifiedFile = "verified"

// LastVerified returns when Verify last read the copy to its end, by this node's clock, or the zero time.
func LastVerified(root *os.Root) (at time.Time) {
	if readJSON(root, verifiedFile, &at) != nil {
		return time.Time{}
	}
	return at
}

// Verify reads a copy and its history against their checksums, and returns the sorted paths of the damaged files. It writes damage
// notes as it goes: the Store that updates the copy then fails with ErrDamaged, and [Store.SparseState] makes the primary resend the
// blocks. [List] leaves out snapshots whose undo records are damaged. Files without checksums are only tested for I/O errors.
//
// The copy may be updated meanwhile. progress, unless nil, is called after each MiB and each file. It may block, and its error ends
// Verify. The error is ErrIncomplete if the copy is not complete, and ErrDamaged if its index cannot be read.
func Verify(ctx context.Context, root *os.Root, progress func(read, size int64) error) (damaged []string, err error) {
	v := newVerifier(ctx, root, progress)
	defer v.close()

	err = v.run()
	if v.stopErr != nil { // the caller has stopped the run
		return nil, err
	}
	if IsDetachedOrLost(root) {
		return nil, ErrIncomplete
	}
	if errors.Is(err, ErrDamaged) {
		// An empty note makes the Store check its index.
		return nil, errors.Join(err, noteDamage(root, damage{}))
	}
	if err != nil {
		return nil, err
	}

	// Some blocks may have been repaired meanwhile.
	confirmed, err := v.confirm(v.found)
	if err != nil {
		return nil, err
	}
	damaged, err = v.index.damagedPaths(confirmed)
	if err != nil {
		return nil, err
	}

	tempName := verifiedFile + "." + rand.Text()
	return damaged, writeJSON(root, tempName, verifiedFile, time.Now().UTC())
}

// verifier is the state of one call of Verify.
type verifier struct {
	observer
	buf                   []byte
	found                 damage
	bytesRead, totalBytes int64 // the bytes that are verified so far, and the total
	progress              func(read int64) error
	stopErr               error // the error of progress or of the context, which ends the run
}

// newVerifier returns a verifier that stops when ctx ends or progress fails. progress may be nil.
func newVerifier(ctx context.Context, root *os.Root, progress func(read, size int64) error) *verifier {
	v := &verifier{root: root, buf: make([]byte, chunkSize), found: damage{}}
	v.progress = func(read int64) error {
		v.stopErr = ctx.Err()
		if v.stopErr != nil {
			return v.stopErr
		}
		if progress != nil {
			v.stopErr = progress(min(read, v.totalBytes), v.totalBytes)
		}
		return v.stopErr
	}
	return v
}

// run makes a quick check of the copy, and then verifies all its files and undo records.
func (v *verifier) run() error {
	if IsDetachedOrLost(v.root) {
		return ErrIncomplete
	}
	damaged, err := v.quickCheck()
	if err != nil {
		return err
	}
	if err := v.recordDamage(damaged); err != nil {
		return err
	}

	files, err := v.listFiles()
	if err != nil {
		return err
	}
	records, err := loadRecords(v.root, map[string]recordMeta{})
	if err != nil {
		return err
	}
	v.totalBytes = totalSize(files, records)

	for _, f := range files {
		if err := v.verifyFile(f.id, f.size); err != nil {
			return err
		}
	}
	for _, record := range records {
		if err := v.verifyRecord(record); err != nil {
			return err
		}
	}
	return v.progress(v.totalBytes)
}

// sizedFile is a file with the size that it had when Verify began.
type sizedFile struct {
	id   uint64
	size int64
}

func (v *verifier) listFiles() ([]sizedFile, error) {
	var files []sizedFile
	err := v.index.eachFile(func(id uint64, f file) error {
		files = append(files, sizedFile{id: id, size: f.size})
		return nil
	})
	return files, err
}

// totalSize returns the bytes in the files, in the undo records, and in the records' archived files.
func totalSize(files []sizedFile, records []undoRecord) int64 {
	var total int64
	for _, f := range files {
		total += f.size
	}
	for _, record := range records {
		total += record.size + record.Renamed
	}
	return total
}

func (v *verifier) recordDamage(bad damage) error {
	if len(bad) == 0 {
		return nil
	}
	if IsDetachedOrLost(v.root) { // the copy was promoted or removed meanwhile
		return ErrIncomplete
	}
	v.found.join(bad)
	return noteDamage(v.root, bad)
}

// verifyFile verifies one file, which had the given size when Verify began, and writes a damage note if necessary.
func (v *verifier) verifyFile(id uint64, size int64) error {
	damaged := damage{}
	if err := v.verifyChunks(id, size, damaged); err != nil {
		return errors.Join(err, v.recordDamage(damaged))
	}
	v.bytesRead += size
	return v.recordDamage(damaged)
}

// verifyChunks verifies a file chunk by chunk, reports the progress, and adds what it finds to damaged.
func (v *verifier) verifyChunks(id uint64, size int64, damaged damage) error {
	var nextChunk int64
	for {
		chunkNum, suspect, more, err := v.compareNextChunk(id, nextChunk)
		if err != nil {
			return err
		}
		if err := v.addConfirmed(damaged, suspect); err != nil {
			return err
		}

		nextChunk = chunkNum + 1
		verifiedBytes := min(size, nextChunk*chunkSize)
		if err := v.progress(v.bytesRead + verifiedBytes); err != nil {
			return err
		}
		if !more {
			return nil
		}
	}
}

// addConfirmed rereads the blocks in suspect, and adds those that still mismatch to damaged. The second read rules out
// mismatches that a concurrent update has caused.
func (v *verifier) addConfirmed(damaged, suspect damage) error {
	if len(suspect) == 0 {
		return nil
	}

	confirmed, err := v.confirm(suspect)
	for id, blocks := range confirmed {
		_, alreadyFound := v.found[id]
		if alreadyFound && len(blocks) == 0 {
			continue // a wrong size alone adds nothing new
		}
		damaged.join(damage{id: blocks})
	}
	return err
}

// compareNextChunk checks one chunk of a file against its checksums: the first from firstChunk on that is not a hole. It
// returns the chunk's number, the mismatching blocks, and whether more chunks follow.
func (v *verifier) compareNextChunk(id uint64, firstChunk int64) (chunkNum int64, suspect damage, more bool, err error) {
	f, err := v.index.file(id)
	if err != nil {
		return firstChunk, nil, false, err
	}
	if !f.exists { // an update has removed the file
		return firstChunk, nil, false, nil
	}

	reader, err := openContent(v.root, dataPath(id), f.size)
	if err != nil {
		return firstChunk, nil, false, err
	}
	defer reader.close()

	chunkNum, suspect, err = compareChunk(reader, v.index, id, f, firstChunk, v.buf)
	more = chunkNum+1 < reader.chunkCount()
	return chunkNum, suspect, more, err
}

// compareChunk verifies the size of a file and its next chunk, starting at firstChunk and skipping holes. It returns the
// chunk's number and the differences from the index.
func compareChunk(reader *contentReader, idx *index, id uint64, f file, firstChunk int64, buf []byte) (int64, damage, error) {
	chunkNum, wantSums, err := nextChunkToVerify(reader, idx, id, f, firstChunk)
	if err != nil {
		return chunkNum, nil, err
	}

	damaged := damage{}
	if reader.actualSize != f.size {
		damaged.addFile(id)
	}

	gotSums, err := reader.sums(buf, chunkNum) // after an error, the unread blocks have unknownSum
	for i := range int64(len(gotSums)) {
		if f.isBlockDamaged(gotSums[i], wantSums.at(i)) {
			damaged.add(id, chunkNum*blocksPerChunk+i)
		}
	}
	return chunkNum, damaged, err
}

// isBlockDamaged reports whether a block of the file is damaged, given its actual checksum and the one in the index.
func (f file) isBlockDamaged(gotSum, wantSum uint64) bool {
	if gotSum == unknownSum { // the block cannot be read
		return true
	}
	if f.noChecksums {
		return false
	}
	return gotSum != wantSum
}

// nextChunkToVerify returns the first chunk from firstChunk on that has data on the disk or checksums in the index. It
// also returns those checksums, if there are any.
func nextChunkToVerify(reader *contentReader, idx *index, id uint64, f file, firstChunk int64) (int64, sums, error) {
	chunkNum := reader.nextData(firstChunk)
	if f.noChecksums {
		return chunkNum, nil, nil
	}

	var wantSums sums
	err := idx.eachChunkFrom(id, firstChunk, func(indexedChunk int64, checksums sums) error {
		if indexedChunk <= chunkNum {
			chunkNum = indexedChunk
			wantSums = checksums
		}
		return sstable.ErrStop // only the first chunk matters
	})
	return chunkNum, wantSums, err
}

// verifyRecord checks one undo record of the snapshot history, and the deleted files that are archived with it. Damage is
// not an error: the record is marked as damaged instead.
func (v *verifier) verifyRecord(record undoRecord) error {
	// The record counts in full towards the progress, however much of it is read.
	progressEnd := v.bytesRead + record.size + record.Renamed
	defer func() { v.bytesRead = progressEnd }()
	if record.legacy || record.damaged {
		return nil
	}

	err := v.readRecord(record.name, progressEnd)
	if v.stopErr != nil {
		return v.stopErr
	}
	if errors.Is(err, ErrDamaged) {
		// Pruning may have removed the archived files. But then the record is already marked or covered by a merged
		// one, so marking it does no harm.
		return ignoreNotExist(markDamaged(v.root, record.name))
	}
	return ignoreNotExist(err) // a missing record was pruned meanwhile
}

// readRecord reads an undo record and its archived files, and returns an ErrDamaged if any of them is damaged. The
// reported progress does not exceed progressEnd.
func (v *verifier) readRecord(name string, progressEnd int64) error {
	var table tables
	defer table.close()
	if err := table.open(v.root, name, nil); err != nil {
		return err
	}

	// Reading all keys verifies the table's checksums.
	lastReported := v.bytesRead
	err := table.ScanWithTombstones(nil, nil, func(key, value []byte) error {
		v.bytesRead += int64(len(key) + len(value))
		if v.bytesRead < lastReported+chunkSize {
			return nil
		}
		lastReported = v.bytesRead
		return v.progress(min(v.bytesRead, progressEnd))
	})
	if err != nil {
		return err
	}

	return eachUndo(table.Stack, func(id uint64, u fileUndo) error {
		if !u.hasIntactArchive() {
			return nil
		}
		return v.verifyArchivedFile(id, u, progressEnd)
	})
}

// verifyArchivedFile checks a deleted file that the history keeps for rollbacks. It returns ErrDamaged if the file's
// checksum or size differs from the one recorded in u.
func (v *verifier) verifyArchivedFile(id uint64, u fileUndo, progressEnd int64) error {
	reader, err := openContent(v.root, u.archivePath(id), u.archivedSize)
	if err != nil {
		return err
	}
	defer reader.close()

	var actualDigest digest
	err = reader.eachChunk(v.buf, func(chunkNum int64, checksums sums) error {
		actualDigest.add(chunkNum, checksums)
		v.bytesRead += checksums.bytes()
		return v.progress(min(v.bytesRead, progressEnd))
	})
	if err != nil {
		return err
	}

	if actualDigest != u.digest || reader.actualSize != u.archivedSize {
		return ErrDamaged
	}
	return nil
}
