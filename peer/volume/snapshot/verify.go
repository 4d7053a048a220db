package snapshot

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"os"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/snapshot/sstable"
)

const verifiedFile = "verified"

// Verified returns when Verify last read the copy to its end, by the clock of this node, or zero.
func Verified(root *os.Root) (at time.Time) {
	if readJSON(root, verifiedFile, &at) != nil {
		return time.Time{}
	}
	return at
}

// Verify reads a copy and its history against their checksums, and returns the names of the damaged files, sorted. It notes
// the damage on the disk as it finds it: the Store that keeps the copy up to date then fails with ErrDamaged, and [Store.State]
// has the home repair it. [List] leaves out moments whose history is damaged. Files without checksums are only read.
//
// Somebody else may bring the copy up to date meanwhile. Progress, which may be nil, is called after each MiB and each file. It
// may wait, and its error ends Verify. The error is ErrIncomplete if the copy is not whole, and ErrDamaged if its names cannot be read.
func Verify(ctx context.Context, root *os.Root, progress func(read, size int64) error) (damaged []string, err error) {
	v := &verifier{observer: observer{root: root}, buf: make([]byte, chunk), found: damage{}}
	defer v.close()
	v.progress = func(read int64) error {
		if v.stop = ctx.Err(); v.stop == nil && progress != nil {
			v.stop = progress(min(read, v.size), v.size)
		}
		return v.stop
	}
	if err = v.run(); v.stop != nil {
		return nil, err
	} else if Consumed(root) {
		return nil, ErrIncomplete
	} else if errors.Is(err, ErrDamaged) {
		err = errors.Join(err, noteDamage(root, damage{})) // has the Store look at its names
	}
	if err != nil {
		return nil, err
	}
	bad, err := v.confirm(v.found) // a part may have been repaired since
	if err != nil {
		return nil, err
	}
	if damaged, err = v.index.namesOf(bad); err != nil {
		return nil, err
	}
	return damaged, writeJSON(root, verifiedFile+"."+rand.Text(), verifiedFile, time.Now().UTC())
}

type verifier struct {
	observer
	buf        []byte
	found      damage
	read, size int64 // bytes: of the files that are done, and of all
	progress   func(read int64) error
	stop       error // that tell has returned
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
	if Consumed(v.root) { // the copy was taken or removed meanwhile
		return ErrIncomplete
	}
	v.found.join(bad)
	return noteDamage(v.root, bad)
}

// file reads a file, which had that size when Verify began.
func (v *verifier) file(id uint64, size int64) error {
	bad := damage{}
	for n, more := int64(0), true; more; n++ {
		var suspect damage
		var err error
		if n, suspect, more, err = v.compare(id, n); err == nil && len(suspect) > 0 { // or the index is out of date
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

// compare reads the first chunk from first on that has data or should have. It returns its number, the blocks that differ from
// the index, and whether the file goes on.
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

// compareChunk reads the first chunk from first on that has data or should have, and returns its number and the blocks that
// differ from an index.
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

// record reads a record of the history and the files that were renamed for it, and marks it if they are damaged.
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
			if v.read += int64(len(key) + len(value)); v.read < told+chunk {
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
		return unlessMissing(err) // it was thinned
	}
	// The files of a record go only when it is marked or another one covers it. Then a mark does no harm.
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
