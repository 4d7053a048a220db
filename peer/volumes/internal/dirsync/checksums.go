package dirsync

import (
	"context"
	"encoding/binary"
	"os"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Manifest lists the contents of a directory tree by relative path. The root is ".".
type Manifest map[string]Item

// Item is the metadata and the checksum of one path in a [Manifest].
type Item struct {
	Entry
	Sum uint64 // the [fileSum] of a regular file; 0 if it was not read, or changed or vanished while it was read
}

// Checksums lists all paths of a tree, with checksums for the regular files that filter selects. A nil filter selects
// all files. Programs may write to the tree meanwhile.
func Checksums(ctx context.Context, root *os.Root, filter func(name string, size int64) bool) (Manifest, error) {
	isSelected := func(name string, size int64) bool { return filter == nil || filter(name, size) }
	cache := checksumCache{sums: map[fileVersion]uint64{}, buf: make([]byte, ioSize)}

	manifest := Manifest{}
	err := walk(root, writersRunning, func(dir *directory, base, name string, st fileStat) error {
		entry, err := dir.entry(base, st)
		if err != nil {
			return err
		}

		item := Item{Entry: entry}
		if entry.isFile() && isSelected(name, entry.Size) {
			item.Sum, err = cache.get(ctx, dir, base, st)
			if err != nil {
				return err
			}
		}
		manifest[name] = item
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	return manifest, nil
}

// fileVersion identifies one state of a file.
type fileVersion struct {
	id          uint64
	ctime, size int64
}

// checksumCache computes and remembers checksums, so that a file with several hard links is read only once.
type checksumCache struct {
	sums map[fileVersion]uint64
	buf  []byte
}

// get returns the checksum of the file base in dir, or 0 if the file changed or vanished while it was read.
func (c *checksumCache) get(ctx context.Context, dir *directory, base string, st fileStat) (uint64, error) {
	version := fileVersion{id: st.id, ctime: st.ctime, size: st.Size}
	if sum, ok := c.sums[version]; ok {
		return sum, nil
	}

	sum, err := checksum(ctx, dir, base, st, c.buf)
	if isMoved(err) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	c.sums[version] = sum
	return sum, nil
}

// checksum reads the file base in dir and returns its [fileSum]. It fails with errMoved if the file no longer matches st afterwards.
func checksum(ctx context.Context, dir *directory, base string, st fileStat, buf []byte) (uint64, error) {
	file, err := dir.open(base, st.id)
	if err != nil {
		return 0, err
	}
	defer file.Close()

	sum, err := hashContent(ctx, file, st.Size, buf)
	if err != nil {
		return 0, err
	}

	after, err := dir.stat(base)
	if err != nil {
		return 0, err
	}
	if after.id != st.id || after.ctime != st.ctime || after.Entry != st.Entry {
		return 0, errMoved
	}
	return sum, nil
}

// hashContent computes the [fileSum] of a file with the given size, without reading its holes.
func hashContent(ctx context.Context, file *os.File, size int64, buf []byte) (uint64, error) {
	sum := newFileSum(size)
	var offset int64
	for offset < size {
		if err := ctx.Err(); err != nil {
			return 0, err
		}

		// Skip to the next block that contains data.
		dataOffset := min(nextData(file, offset), size)
		firstBlock := dataOffset / blockSize
		start := firstBlock * blockSize

		data := buf[:min(ioSize, size-start)]
		if _, err := readFullAt(file, data, start); err != nil {
			return 0, err
		}
		sum.addBlocks(firstBlock, data)
		offset = start + ioSize
	}
	return sum.value(), nil
}

// fileSum computes the checksum of a whole file from the hashes of its blocks. The result depends only on the content, and is never 0.
// It skips blocks of zeros, so that holes cost nothing.
type fileSum struct {
	hash xxhash.Digest
	size int64
}

func newFileSum(size int64) *fileSum {
	s := fileSum{size: size}
	s.hash.ResetWithSeed(uint64(size))
	return &s
}

// add adds the hash of the block with the given index. Blocks must be added in ascending order.
func (s *fileSum) add(index int64, sum uint64) {
	if s.isZeroBlock(index, sum) {
		return
	}

	var record [16]byte
	binary.LittleEndian.PutUint64(record[:8], uint64(index))
	binary.LittleEndian.PutUint64(record[8:], sum)
	_, _ = s.hash.Write(record[:])
}

// addBlocks hashes and adds the blocks in data, which starts at the block with the index first.
func (s *fileSum) addBlocks(first int64, data []byte) {
	index := first
	for block := range slices.Chunk(data, blockSize) {
		s.add(index, xxhash.Sum64(block))
		index++
	}
}

// isZeroBlock reports whether the block with this index and hash contains only zeros.
func (s *fileSum) isZeroBlock(index int64, sum uint64) bool {
	if sum == zeroSum {
		return true
	}

	// A partial block at the end of the file has fewer zeros, and therefore another hash.
	partialIndex := s.size / blockSize
	partialSize := s.size % blockSize
	return index == partialIndex && sum == xxhash.Sum64(zeros[:partialSize])
}

func (s *fileSum) value() uint64 { return max(1, s.hash.Sum64()) }
