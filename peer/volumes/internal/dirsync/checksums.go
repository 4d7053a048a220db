package dirsync

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"

	"github.com/cespare/xxhash/v2"
)

// Manifest lists the contents of a directory tree by relative path. The root is ".".
type Manifest map[string]Item

// Item is the metadata and the checksum of one path in a [Manifest].
type Item struct {
	Entry
	Sum uint64 // the [fileSum] of a regular file; 0 if it was not read, or changed or vanished while it was read
}

// Checksums lists all paths of a tree, with the checksums of the regular files for which only returns true, or of all if only is nil.
// Programs may write to the tree meanwhile. A file with several hard links is read once, and holes are not read.
func Checksums(ctx context.Context, root *os.Root, only func(name string, size int64) bool) (Manifest, error) {
	type version struct {
		id            uint64
		changed, size int64
	}
	out := Manifest{}
	sums := map[version]uint64{}
	buf := make([]byte, ioSize)
	err := walk(root, false, func(dir *directory, base, name string, st fileStat) error {
		e, err := dir.entry(base, st)
		if err != nil {
			return err
		}
		item := Item{Entry: e}
		if v := (version{st.id, st.ctime, st.Size}); e.ID != 0 && (only == nil || only(name, e.Size)) {
			if sums[v] == 0 {
				sums[v], err = checksum(ctx, dir, base, st, buf)
				if err != nil && !isMoved(err) {
					return err
				}
			}
			item.Sum = sums[v]
		}
		out[name] = item
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// checksum reads the file base in dir and returns its [fileSum]. It fails with errMoved if the file no longer matches st afterwards.
func checksum(ctx context.Context, dir *directory, base string, st fileStat, buf []byte) (uint64, error) {
	f, err := dir.open(base, st.id)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	sum := newFileSum(st.Size)
	for at := int64(0); at < st.Size; at += ioSize {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		at = min(nextData(f, at), st.Size) / block * block
		b := buf[:min(ioSize, st.Size-at)]
		if _, err := f.ReadAt(b, at); errors.Is(err, io.EOF) {
			return 0, errMoved
		} else if err != nil {
			return 0, err
		}
		for i := 0; i < len(b); i += block {
			sum.add((at+int64(i))/block, xxhash.Sum64(b[i:min(i+block, len(b))]))
		}
	}
	now, err := dir.stat(base)
	if err != nil {
		return 0, err
	}
	if now.id != st.id || now.ctime != st.ctime || now.Entry != st.Entry {
		return 0, errMoved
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
	if short := index == s.size/block; sum != zeroSum && (!short || sum != xxhash.Sum64(zeros[:s.size%block])) {
		var b [16]byte
		binary.LittleEndian.PutUint64(b[:], uint64(index))
		binary.LittleEndian.PutUint64(b[8:], sum)
		_, _ = s.hash.Write(b[:])
	}
}

func (s *fileSum) value() uint64 { return max(1, s.hash.Sum64()) }
