package dirsync

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"

	"github.com/cespare/xxhash/v2"
)

// Manifest has the names of a tree, whose own name is ".".
type Manifest map[string]Item

// Item is what a [Manifest] has of a name.
type Item struct {
	Entry
	Sum uint64 // the [FileSum] of a regular file; 0 if it was not read, or changed or vanished while it was read
}

// Checksums lists all names of a tree, and reads the regular files for which only returns true, or all if only is nil. Programs
// may write meanwhile. A file with several names is read once, and holes are not read.
func Checksums(ctx context.Context, root *os.Root, only func(name string, size int64) bool) (Manifest, error) {
	type version struct {
		id            uint64
		changed, size int64
	}
	out, sums, buf := Manifest{}, map[version]uint64{}, make([]byte, ioSize)
	err := walk(root, false, func(dir *directory, base, name string, st fileStat) error {
		e, err := dir.entry(base, st)
		if err != nil {
			return err
		}
		item := Item{Entry: e}
		if v := (version{st.id, st.ctime, st.Size}); e.ID != 0 && (only == nil || only(name, e.Size)) {
			if sums[v] == 0 {
				if sums[v], err = checksum(ctx, dir, base, st, buf); err != nil && !isMoved(err) {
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

// checksum reads a file. It fails with errMoved if the file does not have this status afterwards.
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

// FileSum returns the checksum of a file from its size and the sums of its blocks, as a [State] has them. It depends only on the
// content, and is never 0.
func FileSum(size int64, blocks []uint64) uint64 {
	sum := newFileSum(size)
	for i, one := range blocks {
		sum.add(int64(i), one)
	}
	return sum.value()
}

// fileSum computes a [FileSum]. Blocks of zeros do not go into it, so that holes cost nothing.
type fileSum struct {
	hash xxhash.Digest
	size int64
}

func newFileSum(size int64) *fileSum {
	s := fileSum{size: size}
	s.hash.ResetWithSeed(uint64(size))
	return &s
}

// add takes the sum of a block. Blocks must come in ascending order.
func (s *fileSum) add(index int64, sum uint64) {
	if short := index == s.size/block; sum != zeroSum && (!short || sum != xxhash.Sum64(zeros[:s.size%block])) {
		var b [16]byte
		binary.LittleEndian.PutUint64(b[:], uint64(index))
		binary.LittleEndian.PutUint64(b[8:], sum)
		_, _ = s.hash.Write(b[:])
	}
}

func (s *fileSum) value() uint64 { return max(1, s.hash.Sum64()) }
