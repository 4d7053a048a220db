package snapshot

import (
	"os"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// This file computes the checksums of partly written blocks.

// eachPartial calls do for the partly written blocks, whose checksums are still to be computed.
func (p *pending) eachPartial(do func(id uint64, f *pendingFile, blockNum int64) error) error {
	for id, f := range p.files {
		for _, written := range f.chunks {
			for i, sum := range written.sums {
				if sum != partialSum {
					continue
				}
				blockNum := written.number*blocksPerChunk + int64(i)
				if err := do(id, f, blockNum); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// sumPartialFromFiles computes the checksums of partly written blocks by reading the files. It is for an initial sync, whose steps have
// already been applied.
func (p *pending) sumPartialFromFiles(root *os.Root) error {
	buf := make([]byte, blockSize)
	return p.eachPartial(func(id uint64, f *pendingFile, blockNum int64) error {
		reader, err := openContent(root, dataPath(id), f.size)
		if err != nil {
			return err
		}
		defer reader.close()

		data, _, err := reader.read(buf, blockNum*blockSize)
		f.set(blockNum, sumOf(data))
		return err
	})
}

// patchedBlock is a block to which the steps of a delta are applied in memory.
type patchedBlock struct {
	number        int64
	data          []byte
	damagedPrefix int64 // how many bytes at its beginning may still be damaged
}

// sumPartialFromSteps computes the new checksums of blocks that the pending update overwrites only in part, by patching
// their old data in memory. Such blocks are rare. It returns the blocks in which damaged old data would survive.
func (p *pending) sumPartialFromSteps(root *os.Root) (damage, error) {
	blocksByFile := map[uint64][]*patchedBlock{}
	err := p.eachPartial(func(id uint64, _ *pendingFile, blockNum int64) error {
		old, err := p.readOld(root, id, blockNum)
		if err != nil {
			return err
		}
		blocksByFile[id] = append(blocksByFile[id], old)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(blocksByFile) == 0 {
		return nil, nil
	}

	// After an error the blocks may lack some steps, so their checksums must not be stored.
	if err := p.patchBlocks(root, blocksByFile); err != nil {
		return nil, err
	}
	return p.setPatchedSums(blocksByFile), nil
}

// patchBlocks replays the pending update on the given blocks, in memory only.
func (p *pending) patchBlocks(root *os.Root, blocksByFile map[uint64][]*patchedBlock) error {
	return readSteps(root, func(compressed dirsync.Step) error {
		id, err := validateStep(compressed)
		if err != nil {
			return err
		}
		blocks := blocksByFile[id]
		if len(blocks) == 0 {
			return nil
		}

		step, err := p.compressor.Decompress(compressed)
		if err != nil {
			return err
		}
		for _, patched := range blocks {
			patched.apply(step)
		}
		return nil
	})
}

// setPatchedSums stores the checksums of the patched blocks. It skips and returns those that still have damaged data.
func (p *pending) setPatchedSums(blocksByFile map[uint64][]*patchedBlock) damage {
	damaged := damage{}
	for id, blocks := range blocksByFile {
		f := p.files[id]
		for _, patched := range blocks {
			if patched.damagedPrefix > 0 {
				damaged.add(id, patched.number)
				continue
			}
			length := min(blockSize, f.size-patched.number*blockSize) // the last block may be short
			f.set(patched.number, sumOf(patched.data[:length]))
		}
	}
	return damaged
}

// readOld reads a block as it is before the delta. If it does not match its checksum, all its bytes count as damaged.
func (p *pending) readOld(root *os.Root, id uint64, blockNum int64) (*patchedBlock, error) {
	old, err := p.oldIndex.file(id)
	if err != nil {
		return nil, err
	}
	checksums, err := p.oldIndex.sums(id, blockNum/blocksPerChunk)
	if err != nil {
		return nil, err
	}
	wantSum := checksums.at(blockNum % blocksPerChunk)

	reader, err := openContent(root, dataPath(id), old.size)
	if err != nil {
		return nil, err
	}
	defer reader.close()

	patched := &patchedBlock{number: blockNum, data: make([]byte, blockSize)}
	data, intact, err := reader.readBlock(patched.data, blockNum, wantSum)
	if err != nil {
		return nil, err
	}
	if !intact {
		patched.damagedPrefix = int64(len(data))
	}
	return patched, nil
}

// apply applies a step of the block's file to the block.
func (p *patchedBlock) apply(step dirsync.Step) {
	switch step.Do {
	case dirsync.Write:
		p.write(step.Offset, step.Data)
	case dirsync.Resize:
		p.truncate(step.Entry.Size)
	default: // Create and Remove discard the old content
		p.truncate(0)
	}
}

// clampOffset converts an offset in the file to the nearest offset in the block.
func (p *patchedBlock) clampOffset(fileOffset int64) int64 {
	relative := fileOffset - p.number*blockSize
	return min(max(0, relative), blockSize)
}

// truncate zeroes the bytes of the block that lie beyond the given file size.
func (p *patchedBlock) truncate(fileSize int64) {
	keptBytes := p.clampOffset(fileSize)
	clear(p.data[keptBytes:])
	p.damagedPrefix = min(p.damagedPrefix, keptBytes)
}

// write applies the part of a write that overlaps the block.
func (p *patchedBlock) write(fileOffset int64, data []byte) {
	start := p.clampOffset(fileOffset)
	end := p.clampOffset(fileOffset + int64(len(data)))
	if start >= end {
		return
	}

	bytesBeforeBlock := max(0, p.number*blockSize-fileOffset)
	copy(p.data[start:end], data[bytesBeforeBlock:])

	// Overwriting the end of the damaged prefix shortens it.
	if start < p.damagedPrefix && p.damagedPrefix <= end {
		p.damagedPrefix = start
	}
}
