package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// blocksPerPart is the number of block checksums in one list of [dirsync.State.Sparse]. It is a multiple of blocksPerChunk.
const blocksPerPart = 512

// Names returns the entries of the current snapshot by path, or none if the copy is not complete. If the index is damaged, the copy
// becomes incomplete, so that the primary can rebuild it.
func (s *Store) Names() (map[string]dirsync.Entry, error) {
	x, err := s.verifiedIndex()
	if err != nil {
		return nil, err
	}
	return x.names()
}

// verifiedIndex checks the whole index against its checksums, and returns it. A damaged index is replaced with an empty
// one, so that the primary rebuilds it. During an update, the damage is returned as an error instead.
func (s *Store) verifiedIndex() (*index, error) {
	if s.pending == nil {
		s.dropCachedState() // drop the cached index, so that all is read from the disk
	}
	err := s.verifyCurrentIndex()
	if err == nil {
		return s.current, nil
	}
	if !errors.Is(err, ErrDamaged) {
		return nil, err
	}

	deltaInProgress := s.delta != nil || s.prepared
	if deltaInProgress {
		return nil, err
	}
	if err := s.invalidateIndex(); err != nil {
		return nil, err
	}
	return s.index()
}

// verifyCurrentIndex opens s.current if necessary, and reads all its pages.
func (s *Store) verifyCurrentIndex() error {
	idx, err := s.index()
	if err != nil {
		return err
	}
	return idx.verify()
}

// SparseState returns the files and block checksums of the copy, for the primary's [dirsync.NewStoreSource]. It must not be called
// while a delta arrives.
//
// It reads only files that have no checksums yet, and checks the sizes of the others. Blocks that are known to be damaged or missing get
// the checksum 0, so that the primary sends them again. Files with large holes are in Sparse.
func (s *Store) SparseState() (dirsync.State, error) {
	builder := newStateBuilder()
	if _, err := s.verifiedIndex(); err != nil {
		return builder.State, err
	}
	if err := s.beginDelta(); err != nil {
		return builder.State, err
	}

	// During the initial sync there is no index yet.
	if !s.hasSnapshot {
		builder.addPendingFiles(s.pending)
		return builder.State, nil
	}

	damaged, err := s.findDamage()
	if err != nil {
		return builder.State, err
	}
	err = builder.addIndexedFiles(s.current, damaged)
	return builder.State, err
}

// stateBuilder builds a dirsync.State, one file after the other: beginFile, addChunk for each chunk, and endFile.
type stateBuilder struct {
	dirsync.State
	size  int64              // the size of the current file
	parts map[int64][]uint64 // the checksums of the current file, in the form of dirsync.State.Sparse
}

func newStateBuilder() *stateBuilder {
	return &stateBuilder{
		Entries: map[string]dirsync.Entry{".": {Mode: fs.ModeDir}},
		Sums:    map[uint64][]uint64{},
	}
}

// addPendingFiles adds the files that a pending delta has written.
func (sb *stateBuilder) addPendingFiles(delta *pending) {
	for id, f := range delta.files {
		if f.removed {
			continue
		}
		sb.beginFile(f.size)
		for _, written := range f.chunks {
			sb.addChunk(written.number, written.sums)
		}
		sb.endFile(id)
	}
}

// addIndexedFiles adds all files of an index. Damaged blocks get the checksum unknownSum.
func (sb *stateBuilder) addIndexedFiles(idx *index, damaged damage) error {
	return idx.eachFile(func(id uint64, f file) error {
		sb.beginFile(f.size)
		err := idx.eachChunk(id, func(chunkNum int64, checksums sums) error {
			sb.addChunk(chunkNum, checksums)
			return nil
		})
		sb.markUnknown(damaged[id])
		sb.endFile(id)
		return err
	})
}

func (sb *stateBuilder) beginFile(size int64) {
	sb.size = size
	if sb.parts == nil {
		sb.parts = map[int64][]uint64{}
	}
	clear(sb.parts)
}

// sumsFrom returns a writable slice of the current file's checksums, starting at blockNum. Checksums are stored in parts
// of blocksPerPart, and the slice ends with its part. It is nil beyond the end of the file.
func (sb *stateBuilder) sumsFrom(blockNum int64) []uint64 {
	fileBlocks := blocksIn(sb.size)
	if blockNum >= fileBlocks {
		return nil
	}

	partNum := blockNum / blocksPerPart
	if sb.parts[partNum] == nil {
		// A new part starts out as blocks of zeros. The last part of a file may be shorter.
		remainingBlocks := fileBlocks - partNum*blocksPerPart
		length := min(blocksPerPart, remainingBlocks)
		sb.parts[partNum] = slices.Repeat([]uint64{zeroSum}, int(length))
	}
	return sb.parts[partNum][blockNum%blocksPerPart:]
}

func (sb *stateBuilder) addChunk(chunkNum int64, checksums sums) {
	copy(sb.sumsFrom(chunkNum*blocksPerChunk), checksums)
}

// markUnknown gives blocks of the current file the checksum unknownSum, so that the primary sends them again.
func (sb *stateBuilder) markUnknown(blocks spans) {
	for _, blockRange := range blocks {
		end := min(blockRange.To, blocksIn(sb.size))
		for blockNum := blockRange.From; blockNum < end; blockNum++ {
			sb.sumsFrom(blockNum)[0] = unknownSum
		}
	}
}

// endFile adds the current file to the state. Its checksums go into Sparse if it has large holes, otherwise into Sums.
func (sb *stateBuilder) endFile(id uint64) {
	sb.convertShortBlock()
	sb.Entries[formatID(id)] = dirsync.Entry{ID: id, Size: sb.size}

	partCount := int64(len(sb.parts))
	hasHoles := partCount*blocksPerPart < blocksIn(sb.size)
	if hasHoles {
		if sb.Sparse == nil {
			sb.Sparse = map[uint64]map[int64][]uint64{}
		}
		sb.Sparse[id] = sb.parts
		sb.parts = nil // the state owns the map now
		return
	}

	checksums := make([]uint64, 0, blocksIn(sb.size))
	for partNum := range partCount {
		checksums = append(checksums, sb.parts[partNum]...)
	}
	sb.Sums[id] = checksums
}

// convertShortBlock gives a short last block of zeros the checksum that package dirsync expects. See zeroSum.
func (sb *stateBuilder) convertShortBlock() {
	tail := sb.sumsFrom(sb.size / blockSize)
	if len(tail) > 0 && tail[0] == zeroSum {
		tail[0] = xxhash.Sum64(zeros[:sb.size%blockSize])
	}
}

// findDamage returns the damaged or missing blocks that the primary has to send again. It also replaces the damage notes
// on disk with a single, current one.
func (s *Store) findDamage() (damage, error) {
	idx := s.current
	suspect, notes, err := readDamage(s.root)
	if err != nil {
		return nil, err
	}
	err = idx.eachFile(func(id uint64, f file) error {
		return s.suspectIfWrongSize(suspect, id, f.size)
	})
	if err != nil {
		return nil, err
	}
	damaged, err := suspect.confirm(s.root, idx)
	if err != nil {
		return nil, err
	}

	for id, blocks := range damaged {
		if len(blocks) > 0 {
			continue
		}
		// Only the size is wrong. The primary would send nothing for this file, so fix it here.
		delete(damaged, id)
		fixSize := func() error { return s.fixSize(idx, id) }
		if err := s.runSteps(fixSize, s.files.close); err != nil {
			return nil, err
		}
	}

	note, err := s.replaceNotes(notes, damaged)
	s.reportedNotes = map[string]bool{note: true}
	return damaged, err
}

// suspectIfWrongSize adds a file to suspect if it does not have the expected size, together with the chunks that it may
// have lost.
func (s *Store) suspectIfWrongSize(suspect damage, id uint64, expectedSize int64) error {
	actualSize, err := sizeOf(s.root, dataPath(id))
	if err != nil {
		return errors.Join(err, s.checkAborted())
	}
	if actualSize == expectedSize {
		return s.checkAborted()
	}

	suspect.addFile(id)
	firstLostChunk := max(0, actualSize) / chunkSize // a missing file has the size -1
	return s.current.eachChunkFrom(id, firstLostChunk, func(chunkNum int64, checksums sums) error {
		firstBlock := chunkNum * blocksPerChunk
		suspect.addSpan(id, span{From: firstBlock, To: firstBlock + int64(len(checksums))})
		return nil
	})
}

// sizeOf returns the size of a file, or -1 if it does not exist.
func sizeOf(root *os.Root, name string) (int64, error) {
	info, err := root.Lstat(name)
	if err != nil {
		return -1, ignoreNotExist(err)
	}
	return info.Size(), nil
}

// fixSize truncates or extends a file to the size that the index has for it.
func (s *Store) fixSize(idx *index, id uint64) error {
	expected, err := idx.file(id)
	if err != nil {
		return err
	}
	if !expected.exists {
		return nil
	}

	actualSize, err := sizeOf(s.root, dataPath(id))
	if err != nil {
		return err
	}
	if actualSize == expected.size {
		return nil
	}
	return s.applyStep(erase.Replicated, resizeStep(id, expected.size))
}

// checksummedIndex returns the current index. It first computes and saves the checksums of files that have none yet.
func (s *Store) checksummedIndex() (*index, error) {
	idx, err := s.index()
	if err != nil {
		return nil, err
	}
	if !idx.Unsummed {
		return idx, nil
	}
	info, err := s.root.Stat(indexFile) // the new index must keep this mtime, see MarkUnchanged
	if err != nil {
		return nil, err
	}

	var addedBytes int64
	changes, err := s.writeTempTable(func(w *sstable.Writer) (err error) {
		addedBytes, err = s.writeMissingSums(w, idx)
		return err
	})
	if err != nil {
		return nil, err
	}
	defer changes.close()

	updated := idx.withChanges(changes.Stack)
	updated.Bytes += addedBytes
	updated.Unsummed = false
	if err := s.replaceIndex(updated, info.ModTime()); err != nil {
		return nil, err
	}
	return s.index()
}

// writeMissingSums computes the checksums of the files that have none in idx, and writes them to w. It returns the bytes
// of data in those files.
func (s *Store) writeMissingSums(w *sstable.Writer, idx *index) (int64, error) {
	var dataBytes int64
	buf := make([]byte, chunkSize)
	err := idx.eachFile(func(id uint64, f file) error {
		if !f.noChecksums {
			return nil
		}
		if err := writeFileKey(w, id, file{exists: true, size: f.size}); err != nil {
			return err
		}
		return s.readSums(buf, id, f.size, func(chunkNum int64, checksums sums) error {
			dataBytes += checksums.bytes()
			return errors.Join(s.checkAborted(), writeChunkKey(w, id, chunkNum, checksums))
		})
	})
	return dataBytes, err
}

// readSums reads a file that should have the given size, and calls do with the checksums of each chunk that is not a hole. Blocks beyond
// the file's real end get the checksum unknownSum.
func (s *Store) readSums(buf []byte, id uint64, size int64, do func(chunkNum int64, checksums sums) error) error {
	reader, err := openContent(s.root, dataPath(id), size)
	if err != nil {
		return err
	}
	defer reader.close()

	firstMissing := reader.firstMissingBlock()
	chunkNum := reader.nextDataOrMissing(0)
	for chunkNum < reader.chunkCount() {
		checksums, err := reader.sums(buf, chunkNum)
		if err != nil {
			return err
		}
		for i := range checksums {
			blockNum := chunkNum*blocksPerChunk + int64(i)
			if blockNum >= firstMissing {
				checksums[i] = unknownSum
			}
		}

		if err := do(chunkNum, checksums); err != nil {
			return err
		}
		chunkNum = reader.nextDataOrMissing(chunkNum + 1)
	}
	return nil
}
