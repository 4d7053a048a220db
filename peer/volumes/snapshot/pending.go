package snapshot

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// Values with a special meaning among the block checksums of a pendingFile.
const (
	unwrittenSum = 0
	partialSum   = 1 // steps have changed only a part of the block, so its checksum is still to be computed
)

// pending tracks the steps of a delta as they arrive, and computes the checksums that the files will have after it.
type pending struct {
	oldIndex   *index
	files      map[uint64]*pendingFile
	compressor dirsync.Compressor
}

// pendingFile is the state of a file after the steps of the delta so far.
type pendingFile struct {
	size    int64
	minSize int64 // the smallest size that it had during the delta; none of its old data survive beyond that
	removed bool
	chunks  []pendingChunk // the checksums of written blocks, sorted by chunk number
}

type pendingChunk struct {
	number int64
	sums   []uint64
}

func newPending(before *index) *pending {
	return &pending{oldIndex: before, files: map[uint64]*pendingFile{}}
}

// readPending rebuilds a pending from the delta file on the disk.
func readPending(root *os.Root, before *index) (*pending, error) {
	p := newPending(before)
	return p, readSteps(root, p.add)
}

// add tracks the effect of one step on the size and the checksums of its file.
func (p *pending) add(compressed dirsync.Step) error {
	id, err := validateStep(compressed)
	if err != nil {
		return err
	}
	step, err := p.compressor.Decompress(compressed)
	if err != nil {
		return err
	}
	f, err := p.trackFile(id)
	if err != nil {
		return err
	}

	f.removed = step.Do == dirsync.Remove
	switch step.Do {
	case dirsync.Resize:
		f.resize(step.Entry.Size)
	case dirsync.Write:
		f.write(step.Offset, step.Data)
	default: // Create and Remove discard the old content
		f.resize(0)
	}
	return nil
}

// trackFile returns the pending state of a file. On first use, it initializes that state from the index.
func (p *pending) trackFile(id uint64) (*pendingFile, error) {
	if f := p.files[id]; f != nil {
		return f, nil
	}

	old, err := p.oldIndex.file(id)
	if err != nil {
		return nil, err
	}
	f := &pendingFile{size: old.size, minSize: old.size}
	p.files[id] = f
	return f, nil
}

func (f *pendingFile) find(n int64) (int, bool) {
	return slices.BinarySearchFunc(f.chunks, n, func(c pendingChunk, n int64) int { return cmp.Compare(c.number, n) })
}

// sum returns the new checksum of a block, or unwrittenSum if the update has not written to the block.
func (f *pendingFile) sum(blockNum int64) uint64 {
	i, found := f.find(blockNum / blocksPerChunk)
	if !found {
		return unwrittenSum
	}

	checksums := f.chunks[i].sums
	position := blockNum % blocksPerChunk
	if position >= int64(len(checksums)) {
		return unwrittenSum
	}
	return checksums[position]
}

// set stores the checksum of a block. It adds or extends the block's chunk as needed.
func (f *pendingFile) set(blockNum int64, sum uint64) {
	chunkNum := blockNum / blocksPerChunk
	i, found := f.find(chunkNum)
	if !found {
		f.chunks = slices.Insert(f.chunks, i, pendingChunk{number: chunkNum})
	}

	target := &f.chunks[i]
	position := blockNum % blocksPerChunk
	for int64(len(target.sums)) <= position {
		target.sums = append(target.sums, unwrittenSum)
	}
	target.sums[position] = sum
}

// touches reports whether the delta changes block b of the file.
func (f *pendingFile) touches(b int64) bool { return !f.keepsOldData(b) || f.sum(b) != unwrittenSum }

// resize records that the update truncates or extends the file, and drops the checksums that this invalidates.
func (f *pendingFile) resize(size int64) {
	if size == f.size {
		return
	}
	keptBytes := min(size, f.size)
	f.size = size
	f.minSize = min(f.minSize, size)
	f.dropSumsFrom(blocksIn(keptBytes))

	if keptBytes%blockSize == 0 {
		return
	}
	// The kept bytes end inside a block. Its length changes, so it needs a new checksum if it has any data.
	lastBlock := keptBytes / blockSize
	if f.keepsOldData(lastBlock) || f.sum(lastBlock) != unwrittenSum {
		f.set(lastBlock, partialSum)
	}
}

// keepsOldData reports whether a block existed before the delta, and has not been truncated away since.
func (f *pendingFile) keepsOldData(blockNum int64) bool { return blockNum < blocksIn(f.minSize) }

// dropSumsFrom forgets the checksums of the given block and all later ones.
func (f *pendingFile) dropSumsFrom(blockNum int64) {
	i, found := f.find(blockNum / blocksPerChunk)
	if !found {
		f.chunks = f.chunks[:i]
		return
	}

	// The block's chunk becomes the last one, and is cut before the block.
	f.chunks = f.chunks[:i+1]
	last := &f.chunks[i]
	position := blockNum % blocksPerChunk
	if position < int64(len(last.sums)) {
		last.sums = last.sums[:position]
	}
}

// write tracks a write to the file, block by block.
func (f *pendingFile) write(offset int64, data []byte) {
	if len(data) == 0 {
		return
	}
	if end := offset + int64(len(data)); end > f.size {
		f.resize(end)
	}

	for len(data) > 0 {
		restOfBlock := blockSize - offset%blockSize
		length := min(int64(len(data)), restOfBlock)
		if f.isWholeBlock(offset, length) {
			f.set(offset/blockSize, sumOf(data[:length]))
		} else {
			f.set(offset/blockSize, partialSum)
		}
		offset += length
		data = data[length:]
	}
}

// isWholeBlock reports whether a range of bytes within one block covers all of it. A file's last block may be short.
func (f *pendingFile) isWholeBlock(offset, length int64) bool {
	if offset%blockSize != 0 {
		return false
	}
	return length == blockSize || offset+length == f.size
}

// writeFiles writes the new sizes and checksums of all changed files to the index table w. growth is the net change in
// bytes of data, and allocation is the new disk space that the update needs.
func (p *pending) writeFiles(w *sstable.Writer) (growth, allocation int64, err error) {
	for _, id := range slices.Sorted(maps.Keys(p.files)) {
		f := p.files[id]
		if err := writeFileKey(w, id, file{exists: !f.removed, size: f.size}); err != nil {
			return 0, 0, err
		}

		err := p.eachChunk(id, func(chunkNum int64, oldSums, newSums sums) error {
			growth += newSums.bytes() - oldSums.bytes()
			allocation += f.allocationFor(oldSums, newSums)
			return writeChunkKey(w, id, chunkNum, newSums)
		})
		if err != nil {
			return 0, 0, err
		}
	}
	return growth, allocation, nil
}

// allocationFor returns how many bytes of disk space must be newly allocated to change one chunk of the file.
func (f *pendingFile) allocationFor(oldSums, newSums sums) int64 {
	if f.minSize == 0 {
		return newSums.bytes() // the old file moves to the history, so it frees no space
	}
	return max(0, newSums.bytes()-oldSums.bytes())
}

// eachChunk calls do, in order, with the old and new checksums of each chunk of a file that the delta writes to or truncates.
func (p *pending) eachChunk(id uint64, do func(chunkNum int64, oldSums, newSums sums) error) error {
	changed, err := p.changedChunks(id)
	if err != nil {
		return err
	}

	f := p.files[id]
	for _, chunkNum := range changed {
		oldSums, err := p.oldIndex.sums(id, chunkNum)
		if err != nil {
			return err
		}
		newSums := f.sumsAfterDelta(chunkNum, oldSums)
		if err := do(chunkNum, oldSums, newSums); err != nil {
			return err
		}
	}
	return nil
}

// changedChunks returns the sorted numbers of a file's chunks that the delta truncates or writes to.
func (p *pending) changedChunks(id uint64) ([]int64, error) {
	f := p.files[id]

	var changed []int64
	firstTruncated := blocksIn(f.minSize) / blocksPerChunk
	err := p.oldIndex.eachChunkFrom(id, firstTruncated, func(chunkNum int64, _ sums) error {
		changed = append(changed, chunkNum)
		return nil
	})
	if err != nil {
		return nil, err
	}

	for _, written := range f.chunks {
		changed = append(changed, written.number)
	}
	slices.Sort(changed)
	return slices.Compact(changed), nil
}

// sumsAfterDelta returns the checksums that a chunk will have after the delta, given those that it had before.
func (f *pendingFile) sumsAfterDelta(chunkNum int64, oldSums sums) sums {
	blockCount := blocksInChunk(f.size, chunkNum)
	newSums := make(sums, blockCount)
	for i := range blockCount {
		blockNum := chunkNum*blocksPerChunk + i
		sum := f.sum(blockNum)
		switch {
		case sum != unwrittenSum:
			newSums[i] = sum
		case f.keepsOldData(blockNum):
			newSums[i] = oldSums.at(i)
		default:
			newSums[i] = zeroSum
		}
	}
	return newSums
}

// scanFiles reads the files of a copy that has no index yet, and returns them as if a delta had just written them. That lets an
// interrupted initial sync resume.
func scanFiles(root *os.Root, before *index, checkAborted func() error) (*pending, error) {
	names, err := listDir(root, filesDir)
	if err != nil {
		return nil, err
	}

	delta := newPending(before)
	buf := make([]byte, chunkSize)
	for _, name := range names {
		id, ok := parseID(name)
		if !ok {
			continue
		}
		f, err := scanFile(root, id, buf, checkAborted)
		if err != nil {
			return nil, err
		}
		delta.files[id] = f
	}
	return delta, nil
}

// scanFile reads one file of a copy, and returns its size and checksums.
func scanFile(root *os.Root, id uint64, buf []byte, checkAborted func() error) (*pendingFile, error) {
	// No index says how large the file should be, so expect the size that it has.
	reader, err := openContent(root, dataPath(id), 0)
	if err != nil {
		return nil, err
	}
	defer reader.close()
	reader.size = max(0, reader.actualSize) // actualSize is negative for a missing file

	f := &pendingFile{size: reader.size}
	err = reader.eachChunk(buf, func(chunkNum int64, checksums sums) error {
		for i, sum := range checksums {
			if sum == unknownSum { // the block cannot be read, so the primary has to send it again
				checksums[i] = partialSum
			}
		}
		f.chunks = append(f.chunks, pendingChunk{number: chunkNum, sums: checksums})
		return checkAborted()
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the copy: %w", err)
	}
	return f, nil
}
