package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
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
	renamed  bool
	damaged  bool  // the renamed file was damaged already when it was moved
	from     int64 // the snapshot time that names its directory
	fileSize int64
	bytes    int64 // the bytes in its blocks that are not zeros
	digest   digest
}

// file returns the path of the renamed file, within the replica's directory.
func (u undo) file(id uint64) string { return path.Join(renamedOf(u.from), formatID(id)) }

func (u undo) encode() []byte {
	flags := bit(u.absent) | bit(u.unsummed)<<1 | bit(u.renamed)<<2 | bit(u.damaged)<<3
	return appendNumbers(nil, flags,
		uint64(u.size), uint64(u.keptBlocks), uint64(u.from), uint64(u.fileSize), uint64(u.bytes), uint64(u.digest))
}

func decodeUndo(b []byte) (undo, error) {
	var n [7]uint64
	if _, err := readNumbers(b, n[:]); err != nil || max(n[1], n[4], n[5]) > maxFileSize || n[2] > maxFileSize/block {
		return undo{}, errValue
	}
	return undo{
		absent: n[0]&1 != 0, unsummed: n[0]&2 != 0, renamed: n[0]&4 != 0, damaged: n[0]&8 != 0,
		size: int64(n[1]), keptBlocks: int64(n[2]), from: int64(n[3]), fileSize: int64(n[4]), bytes: int64(n[5]), digest: digest(n[6]),
	}, nil
}

// needs reports whether block b keeps the content that it has in the next snapshot, unless the record has old data for it.
func (u undo) needs(b int64) bool { return !u.absent && !u.renamed && b < u.keptBlocks }

func eachUndo(t sstable.Stack, do func(id uint64, u undo) error) error {
	return t.Scan([]byte{undoKind}, func(key, value []byte) error {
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

func undoOf(t sstable.Stack, id uint64) (u undo, ok bool, err error) {
	b, err := t.Get(idKey(undoKind, id))
	if err != nil || len(b) == 0 {
		return u, false, err
	}
	u, err = decodeUndo(b)
	return u, true, err
}

// encodeData encodes the data of a step as the value of a dataKind key, reusing buf. A step without data stands for a block of zeros.
func encodeData(buf []byte, s dirsync.Step) []byte {
	return append(appendNumbers(buf[:0], uint64(s.Packed)), s.Data...)
}

func decodeData(b []byte, packer *dirsync.Compressor) ([]byte, error) {
	var packed [1]uint64
	b, err := readNumbers(b, packed[:])
	if err != nil || packed[0] > block || len(b) > block {
		return nil, errValue
	}
	if len(b) == 0 {
		return zeros, nil
	}
	s, err := packer.Decompress(dirsync.Step{Packed: int(packed[0]), Data: b})
	if err != nil {
		return nil, errValue
	}
	return s.Data, nil
}

// writeDraft writes the draft of the undo record that leads back from the next snapshot, whose index has these changes. If the disk has
// no room for the draft and fresh more bytes even without the older records, the whole history is dropped: keeping the replica current
// matters more.
func (s *Store) writeDraft(changes sstable.Stack, next indexMeta, fresh int64) error {
	if !s.complete {
		return nil
	}
	l, err := s.ledger()
	if err != nil {
		return err
	}
	known, _, err := readDamage(s.root)
	if err != nil {
		return err
	}
	err = s.retryIfFull(func() error {
		r := &recorder{store: s, known: known, buf: make([]byte, block)}
		r.meta = recordMeta{
			Transition: retain.Transition{At: s.current.At, Clock: l.Clock, Before: s.current.Bytes, After: next.Bytes},
			Next:       next.At,
			Gaps:       damage{},
		}
		if err := s.root.MkdirAll(historyDir, 0o700); err != nil {
			return err
		}
		return createTable(s.root, draftFile, &r.meta, func(w *sstable.Writer) error { return r.write(w, changes) })
	})
	if err == nil {
		if err = s.ensureFree(fresh, fresh); err == nil {
			return s.inOrder(s.sync(historyDir))
		}
	}
	if !isFull(err) {
		return err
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
	store      *Store
	known      damage
	meta       recordMeta
	compressor dirsync.Compressor
	buf, value []byte
}

func (r *recorder) write(w *sstable.Writer, changes sstable.Stack) error {
	p := r.store.pending
	ids := slices.Sorted(maps.Keys(p.files))
	undos := make([][]byte, len(ids))
	for i, id := range ids {
		u, err := r.file(w, id)
		if err = errors.Join(err, r.store.alive()); err != nil {
			return err
		}
		undos[i] = u.encode()
	}
	err := changes.Changes(nil, nil, func(key, _ []byte) error {
		old, err := p.before.Get(key)
		if err != nil {
			return err
		}
		return w.Add(key, old)
	})
	for i := 0; i < len(ids) && err == nil; i++ {
		err = w.Add(idKey(undoKind, ids[i]), undos[i])
	}
	return err
}

// file returns the undo of a file, and writes the old blocks that the delta overwrites. If nothing of the file survives, it writes none,
// since the whole file will be renamed into the history.
func (r *recorder) file(w *sstable.Writer, id uint64) (undo, error) {
	p := r.store.pending
	old, err := p.before.file(id)
	if err != nil || old.size == 0 {
		return undo{absent: !old.exists}, err
	}
	if p.files[id].minSize == 0 {
		return r.renameUndo(id, old.size)
	}
	c, err := openContent(r.store.root, fileOf(id), old.size)
	if err != nil {
		return undo{}, err
	}
	defer c.close()
	u := undo{size: old.size, keptBlocks: blocksIn(p.files[id].minSize)}
	return u, p.eachChunk(id, func(n int64, was, now sums) error {
		for i := range min(chunkBlocks, blocksIn(old.size)-n*chunkBlocks) {
			b, without := n*chunkBlocks+i, zeroSum // without is the checksum that a rollback would yield if the block were not saved
			if u.needs(b) {
				without = now.at(i)
			}
			if was.at(i) == without { // also true for a repaired block, so the repair reaches earlier snapshots too
				continue
			}
			if err := r.block(w, c, id, b, was.at(i)); err != nil {
				return err
			}
		}
		return r.store.alive()
	})
}

// block saves the old data of a block, whose checksum should be want. If the block is damaged, it records a gap instead.
func (r *recorder) block(w *sstable.Writer, c *content, id uint64, b int64, want uint64) error {
	var step dirsync.Step
	if want != zeroSum {
		r.meta.Lost += block
		data, good, err := c.block(r.buf, b, want)
		if err != nil {
			return err
		}
		if !good {
			r.meta.Gaps.add(id, b)
			return nil
		}
		step = r.compressor.Compress(dirsync.Step{Data: data})
	}
	r.value = encodeData(r.value, step)
	return w.Add(partKey(dataKind, id, b), r.value)
}

// renameUndo returns the undo for a file of which the delta keeps nothing, and which publish will rename into the history.
func (r *recorder) renameUndo(id uint64, size int64) (undo, error) {
	u := undo{size: size, keptBlocks: blocksIn(size), renamed: true, from: r.meta.At, fileSize: size}
	has, err := sizeOf(r.store.root, fileOf(id))
	if err != nil {
		return u, err
	}
	bad := damage{id: r.known[id]}
	if has != size {
		bad[id] = spans{{0, u.keptBlocks}}
	}
	if len(bad[id]) > 0 {
		bad, err = bad.confirm(r.store.root, r.store.current)
		if err != nil {
			return u, err
		}
		_, u.damaged = bad[id]
		if len(bad[id]) > 0 {
			r.meta.Gaps.join(bad)
		}
	}
	err = r.store.current.eachChunk(id, 0, func(n int64, s sums) error {
		u.digest.add(n, s)
		u.bytes += s.bytes()
		return nil
	})
	r.meta.Lost, r.meta.Renamed = r.meta.Lost+u.bytes, r.meta.Renamed+u.bytes
	return u, err
}

// publish moves the files that the draft refers to into the history, and then renames the draft to an undo record. No step of the delta
// may be applied before that.
func (s *Store) publish() error {
	var t tables
	var meta recordMeta
	defer t.close()
	err := t.open(s.root, draftFile, &meta)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		if committed, err := readTime(s.root, committedFile); err != nil || committed.UnixNano() != meta.Next {
			return err // the draft is left over from another delta
		}
		err = s.renameFiles(t.Stack, meta)
	}
	if errors.Is(err, ErrDamaged) { // the delta is committed, so it is applied without an undo record
		return s.inOrder(s.remove(erase.Unfinished, draftFile))
	}
	if err != nil {
		return err
	}
	if err := s.inOrder(s.rename(draftFile, recordName(meta.At, meta.Next)), s.sync(historyDir)); err != nil {
		return err
	}
	if len(meta.Gaps) > 0 {
		s.notify(fmt.Sprintf("damaged data was replaced before it could be repaired, "+
			"so snapshot %s and earlier snapshots with the same data can no longer be restored", formatTime(meta.At)))
	}
	return nil
}

func (s *Store) renameFiles(draft sstable.Stack, meta recordMeta) error {
	some := false
	err := eachUndo(draft, func(id uint64, u undo) error {
		if !u.renamed {
			return nil
		}
		if !some {
			if err := s.root.MkdirAll(renamedOf(meta.At), 0o700); err != nil {
				return err
			}
			some = true
		}
		return unlessMissing(s.inOrder(s.rename(fileOf(id), u.file(id))))
	})
	if err != nil || !some {
		return err
	}
	return s.inOrder(s.sync(renamedOf(meta.At)), s.sync(renamedDir), s.sync(historyDir), s.sync(filesDir))
}
