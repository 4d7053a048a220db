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
	Renamed int64  // the bytes in the files that were moved to archiveDir for this record
	Gaps    damage `json:",omitempty"` // old blocks that could not be saved, since they were damaged
	Undated bool   `json:",omitempty"` // converted from release 585abb0, so Clock is not known
}

// fileUndo says how to turn a file back into what it was at the earlier snapshot. The record's old blocks are written to it afterwards.
type fileUndo struct {
	absent      bool  // the file did not exist
	noChecksums bool  // the old checksums of the file are not known
	size        int64 // the old size of the file
	keptBlocks  int64 // so many blocks at the beginning stay, and the others become zeros

	// If archived is set, the file is first replaced with one from archiveDir, which the fields after it describe.
	archived      bool
	damaged       bool  // the archived file was damaged already when it was moved
	archivedAt    int64 // the snapshot time that names its directory
	archivedSize  int64
	archivedBytes int64 // the bytes in its blocks that are not zeros
	digest        digest
}

// archivePath returns the path of the archived file, within the copy's directory.
func (u fileUndo) archivePath(id uint64) string {
	return path.Join(archiveDirOf(u.archivedAt), formatID(id))
}

// The bits in the first number of an encoded undo.
const (
	absentFlag = 1 << iota
	noChecksumsFlag
	archivedFlag
	damagedFlag
)

// encode encodes the undo as a table value.
func (u fileUndo) encode() []byte {
	var flags uint64
	if u.absent {
		flags |= absentFlag
	}
	if u.noChecksums {
		flags |= noChecksumsFlag
	}
	if u.archived {
		flags |= archivedFlag
	}
	if u.damaged {
		flags |= damagedFlag
	}

	value := appendNumbers(nil, flags, uint64(u.size), uint64(u.keptBlocks))
	return appendNumbers(value, uint64(u.archivedAt), uint64(u.archivedSize), uint64(u.archivedBytes), uint64(u.digest))
}

// decodeUndo decodes a table value that fileUndo.encode has written.
func decodeUndo(value []byte) (fileUndo, error) {
	var flags, size, keptBlocks, renamedAt, fileSize, dataBytes, fileDigest uint64
	_, err := readNumbers(value, &flags, &size, &keptBlocks, &renamedAt, &fileSize, &dataBytes, &fileDigest)
	if err != nil {
		return fileUndo{}, err
	}
	if max(size, fileSize, dataBytes) > maxFileSize {
		return fileUndo{}, errMalformedValue
	}
	if keptBlocks > maxFileSize/blockSize {
		return fileUndo{}, errMalformedValue
	}

	return fileUndo{
		absent:        flags&absentFlag != 0,
		noChecksums:   flags&noChecksumsFlag != 0,
		archived:      flags&archivedFlag != 0,
		damaged:       flags&damagedFlag != 0,
		size:          int64(size),
		keptBlocks:    int64(keptBlocks),
		archivedAt:    int64(renamedAt),
		archivedSize:  int64(fileSize),
		archivedBytes: int64(dataBytes),
		digest:        digest(fileDigest),
	}, nil
}

// inheritedBlocks returns how many blocks at the beginning of the file come from its version in the next snapshot.
func (u fileUndo) inheritedBlocks() int64 {
	if u.absent || u.archived {
		return 0
	}
	return u.keptBlocks
}

// hasIntactArchive reports whether the undo refers to an archived file that was not known to be damaged when it was moved.
func (u fileUndo) hasIntactArchive() bool { return u.archived && !u.damaged }

// keepsBlock reports whether block b keeps the content that it has in the next snapshot, unless the record has old data for it.
func (u fileUndo) keepsBlock(b int64) bool { return b < u.inheritedBlocks() }

// eachUndo calls do with the restore instructions for each file in an undo record, sorted by file ID.
func eachUndo(record sstable.Stack, do func(id uint64, u fileUndo) error) error {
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
func undoOf(record sstable.Stack, id uint64) (fileUndo, bool, error) {
	value, err := record.Get(idKey(undoKind, id))
	if err != nil {
		return fileUndo{}, false, err
	}
	if len(value) == 0 {
		return fileUndo{}, false, nil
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
	if uncompressedSize > blockSize || len(data) > blockSize {
		return nil, errMalformedValue
	}
	if len(data) == 0 {
		return zeros, nil
	}

	step, err := compressor.Decompress(dirsync.Step{Packed: int(uncompressedSize), Data: data})
	if err != nil {
		return nil, errMalformedValue
	}
	return step.Data, nil
}
