package snapshot

import (
	"path"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/retain"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// An undo record is an sstable. It has the old values of the index keys that the next snapshot changes, so the index of an earlier
// snapshot is a stack of records on top of the current index. For each changed file it also has an undo, and the old blocks.

// recordMeta is the metadata of an undo record. It is stored as JSON, so its fields must keep their names.
type recordMeta struct {
	retain.Transition
	Next    int64  // the time of the snapshot from which the record leads back, in ns since 1970
	Renamed int64  // the bytes in the files that were moved to renamedDir for this record
	Gaps    damage `json:",omitempty"` // old blocks that could not be saved, since they were damaged
	Undated bool   `json:",omitempty"` // converted from release 585abb0, so Clock is not known
}

// undo says how to turn a file back into what it was at the earlier snapshot. The record's old blocks are written to it afterwards.
type undo struct {
	absent     bool  // the file did not exist
	unsummed   bool  // the old checksums of the file are not known
	size       int64 // the old size of the file
	keptBlocks int64 // so many blocks at the beginning stay, and the others become zeros

	// If renamed is set, the file is first replaced with one from renamedDir, which the fields after it describe.
	renamed   bool
	damaged   bool  // the renamed file was damaged already when it was moved
	renamedAt int64 // the snapshot time that names its directory
	fileSize  int64
	bytes     int64 // the bytes in its blocks that are not zeros
	digest    digest
}

// renamedPath returns the path of the renamed file, within the replica's directory.
func (u undo) renamedPath(id uint64) string {
	return path.Join(renamedDirOf(u.renamedAt), formatID(id))
}

// The bits in the first number of an encoded undo.
const (
	absentFlag = 1 << iota
	unsummedFlag
	renamedFlag
	damagedFlag
)

// encode encodes the undo as a table value.
func (u undo) encode() []byte {
	var flags uint64
	if u.absent {
		flags |= absentFlag
	}
	if u.unsummed {
		flags |= unsummedFlag
	}
	if u.renamed {
		flags |= renamedFlag
	}
	if u.damaged {
		flags |= damagedFlag
	}

	value := appendNumbers(nil, flags, uint64(u.size), uint64(u.keptBlocks))
	return appendNumbers(value, uint64(u.renamedAt), uint64(u.fileSize), uint64(u.bytes), uint64(u.digest))
}

// decodeUndo decodes a table value that undo.encode has written.
func decodeUndo(value []byte) (undo, error) {
	var flags, size, keptBlocks, renamedAt, fileSize, dataBytes, fileDigest uint64
	_, err := readNumbers(value, &flags, &size, &keptBlocks, &renamedAt, &fileSize, &dataBytes, &fileDigest)
	if err != nil {
		return undo{}, err
	}
	if max(size, fileSize, dataBytes) > maxFileSize {
		return undo{}, errValue
	}
	if keptBlocks > maxFileSize/block {
		return undo{}, errValue
	}

	return undo{
		absent:     flags&absentFlag != 0,
		unsummed:   flags&unsummedFlag != 0,
		renamed:    flags&renamedFlag != 0,
		damaged:    flags&damagedFlag != 0,
		size:       int64(size),
		keptBlocks: int64(keptBlocks),
		renamedAt:  int64(renamedAt),
		fileSize:   int64(fileSize),
		bytes:      int64(dataBytes),
		digest:     digest(fileDigest),
	}, nil
}

// inheritedBlocks returns how many blocks at the beginning of the file come from its version in the next snapshot.
func (u undo) inheritedBlocks() int64 {
	if u.absent || u.renamed {
		return 0
	}
	return u.keptBlocks
}

// renamedIntact reports whether the undo refers to a renamed file that was not known to be damaged when it was moved.
func (u undo) renamedIntact() bool { return u.renamed && !u.damaged }

// keepsBlock reports whether block b keeps the content that it has in the next snapshot, unless the record has old data for it.
func (u undo) keepsBlock(b int64) bool { return b < u.inheritedBlocks() }

// eachUndo calls do with the undo of each file in a record, sorted by ID.
func eachUndo(record sstable.Stack, do func(id uint64, u undo) error) error {
	return record.Scan([]byte{undoKind}, func(key, value []byte) error {
		id, _, err := splitKey(key)
		if err != nil {
			return err
		}
		u, err := decodeUndo(value)
		if err != nil {
			return err
		}
		return do(id, u)
	})
}

// undoOf returns the undo of a file, and whether the record has one.
func undoOf(record sstable.Stack, id uint64) (undo, bool, error) {
	value, err := record.Get(idKey(undoKind, id))
	if err != nil {
		return undo{}, false, err
	}
	if len(value) == 0 {
		return undo{}, false, nil
	}
	u, err := decodeUndo(value)
	return u, true, err
}

// encodeData encodes the data of a step as the value of a dataKind key, reusing buf. A step without data stands for a block of zeros.
func encodeData(buf []byte, s dirsync.Step) []byte {
	return append(appendNumbers(buf[:0], uint64(s.Packed)), s.Data...)
}

// decodeData returns the uncompressed block in a table value that encodeData has written.
func decodeData(value []byte, compressor *dirsync.Compressor) ([]byte, error) {
	var uncompressedSize uint64
	data, err := readNumbers(value, &uncompressedSize)
	if err != nil {
		return nil, err
	}
	if uncompressedSize > block || len(data) > block {
		return nil, errValue
	}
	if len(data) == 0 {
		return zeros, nil
	}

	step, err := compressor.Decompress(dirsync.Step{Packed: int(uncompressedSize), Data: data})
	if err != nil {
		return nil, errValue
	}
	return step.Data, nil
}
