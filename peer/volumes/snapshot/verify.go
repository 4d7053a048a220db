package snapshot

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"os"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

const verifiedFile = "verified"

// Verified returns when Verify last read the replica to its end, by this node's clock, or the zero time.
func Verified(root *os.Root) (at time.Time) {
	if readJSON(root, verifiedFile, &at) != nil {
		return time.Time{}
	}
	return at
}

// Verify reads a replica and its history against their checksums, and returns the sorted paths of the damaged files. It writes damage
// notes as it goes: the Store that updates the replica then fails with ErrDamaged, and [Store.SparseState] makes the primary resend the
// blocks. [List] leaves out snapshots whose undo records are damaged. Files without checksums are only tested for I/O errors.
//
// The replica may be updated meanwhile. progress, unless nil, is called after each MiB and each file. It may block, and its error ends
// Verify. The error is ErrIncomplete if the replica is not complete, and ErrDamaged if its index cannot be read.
func Verify(ctx context.Context, root *os.Root, progress func(read, size int64) error) (damaged []string, err error) {
	v := &verifier{observer: observer{root: root}, buf: make([]byte, chunk), found: damage{}}
	defer v.close()
	v.progress = func(read int64) error {
		v.stop = ctx.Err()
		if v.stop == nil && progress != nil {
			v.stop = progress(min(read, v.size), v.size)
		}
		return v.stop
	}
	if err = v.run(); v.stop != nil {
		return nil, err
	} else if Consumed(root) {
		return nil, ErrIncomplete
	} else if errors.Is(err, ErrDamaged) {
		err = errors.Join(err, noteDamage(root, damage{})) // an empty note makes the Store check its index
	}
	if err != nil {
		return nil, err
	}
	bad, err := v.confirm(v.found) // some blocks may have been repaired meanwhile
	if err != nil {
		return nil, err
	}
	damaged, err = v.index.namesOf(bad)
	if err != nil {
		return nil, err
	}
	return damaged, writeJSON(root, verifiedFile+"."+rand.Text(), verifiedFile, time.Now().UTC())
}

type verifier struct {
	observer
	buf        []byte
	found      damage
	read, size int64 // the bytes that are verified so far, and the total
	progress   func(read int64) error
	stop       error // the error of progress or of the context, which ends the run
}

func (v *verifier) run() error {
	if Consumed(v.root) {
		return ErrIncomplete
	}
	bad, err := v.quickCheck()
	if err == nil {
		err = v.note(bad)
	}
	if err != nil {
		return err
	}
	type sized struct {
		id   uint64
		size int64
	}
	var all []sized
	err = v.index.eachFile(func(id uint64, f file) error {
		all, v.size = append(all, sized{id, f.size}), v.size+f.size
		return nil
	})
	if err != nil {
		return err
	}
	records, err := historyOf(v.root, map[string]recordMeta{})
	if err != nil {
		return err
	}
	for _, r := range records {
		v.size += r.size + r.Renamed
	}
	for _, f := range all {
		if err := v.file(f.id, f.size); err != nil {
			return err
		}
	}
	for _, r := range records {
		if err := v.record(r); err != nil {
			return err
		}
	}
	return v.progress(v.size)
}

func (v *verifier) note(bad damage) error {
	if len(bad) == 0 {
		return nil
	}
	if Consumed(v.root) { // the replica was promoted or removed meanwhile
		return ErrIncomplete
	}
	v.found.join(bad)
	return noteDamage(v.root, bad)
}

// file verifies one file, which had the given size when Verify began, and writes a damage note if necessary.
func (v *verifier) file(id uint64, size int64) error {
	bad := damage{}
	for n, more := int64(0), true; more; n++ {
		var suspect damage
		var err error
		n, suspect, more, err = v.compare(id, n)
		if err == nil && len(suspect) > 0 { // an update may also have changed the blocks
			suspect, err = v.confirm(suspect)
			maps.DeleteFunc(suspect, func(id uint64, blocks spans) bool { _, known := v.found[id]; return known && len(blocks) == 0 })
			bad.join(suspect)
		}
		if err == nil {
			err = v.progress(v.read + min(size, (n+1)*chunk))
		}
		if err != nil {
			return errors.Join(err, v.note(bad))
		}
	}
	v.read += size
	return v.note(bad)
}

// compare verifies the first chunk of a file, from the number first on, that has data or should have some. It returns the chunk's number,
// the blocks that differ from the index, and whether more chunks follow.
func (v *verifier) compare(id uint64, first int64) (n int64, suspect damage, more bool, err error) {
	f, err := v.index.file(id)
	if err != nil || !f.exists {
		return first, nil, false, err
	}
	c, err := openContent(v.root, fileOf(id), f.size)
	if err != nil {
		return first, nil, false, err
	}
	defer c.close()
	n, suspect, err = compareChunk(c, v.index, id, f, first, v.buf)
	return n, suspect, n+1 < c.end(), err
}

// compareChunk verifies the first chunk of c, from the number first on, that has data or should have some. It returns the chunk's number
// and the blocks that differ from the index x.
func compareChunk(c *content, x *index, id uint64, f file, first int64, buf []byte) (n int64, bad damage, err error) {
	var want sums
	n, bad = c.nextData(first), damage{}
	if !f.unsummed {
		err = x.eachChunk(id, first, func(stored int64, s sums) error {
			if stored <= n {
				n, want = stored, s
			}
			return sstable.ErrStop
		})
	}
	if err != nil {
		return n, nil, err
	}
	if c.has != f.size {
		bad[id] = nil
	}
	got, err := c.sums(buf, n)
	for i := range int64(len(got)) {
		if got[i] == unknown || !f.unsummed && got[i] != want.at(i) {
			bad.add(id, n*chunkBlocks+i)
		}
	}
	return n, bad, err
}

// record verifies an undo record and its renamed files, and marks the record if any of them is damaged.
func (v *verifier) record(r undoRecord) error {
	end := v.read + r.size + r.Renamed
	defer func() { v.read = end }()
	if r.legacy || r.damaged {
		return nil
	}
	var t tables
	defer t.close()
	err := t.open(v.root, r.name, nil)
	if err == nil {
		told := v.read
		err = t.Changes(nil, nil, func(key, value []byte) error {
			v.read += int64(len(key) + len(value))
			if v.read < told+chunk {
				return nil
			}
			told = v.read
			return v.progress(min(v.read, end))
		})
	}
	if err == nil {
		err = eachUndo(t.Stack, func(id uint64, u undo) error {
			if !u.renamed || u.damaged {
				return nil
			}
			return v.renamed(id, u, end)
		})
	}
	if v.stop != nil {
		return v.stop
	}
	if !errors.Is(err, ErrDamaged) {
		return unlessMissing(err) // a missing record was pruned meanwhile
	}
	// Pruning removes a record's files only once it is marked or covered by a merged one, so marking it then does no harm.
	return unlessMissing(markDamaged(v.root, r.name))
}

func (v *verifier) renamed(id uint64, u undo, end int64) error {
	c, err := openContent(v.root, u.file(id), u.fileSize)
	if err != nil {
		return err
	}
	defer c.close()
	var got digest
	err = c.each(v.buf, func(n int64, s sums) error {
		got.add(n, s)
		v.read += s.bytes()
		return v.progress(min(v.read, end))
	})
	if err == nil && (got != u.digest || c.has != u.fileSize) {
		return ErrDamaged
	}
	return err
}
