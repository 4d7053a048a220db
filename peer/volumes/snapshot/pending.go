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
	unwritten = 0
	partial   = 1 // steps have changed only a part of the block, so its checksum is still to be computed
)

// pending tracks the steps of a delta as they arrive, and computes the checksums that the files will have after it.
type pending struct {
	before     *index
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
	n    int64
	sums []uint64
}

func newPending(before *index) *pending {
	return &pending{before: before, files: map[uint64]*pendingFile{}}
}

// readPending rebuilds a pending from the delta file on the disk.
func readPending(root *os.Root, before *index) (*pending, error) {
	p := newPending(before)
	return p, readSteps(root, p.add)
}

func (p *pending) add(step dirsync.Step) error {
	id, err := idOf(step)
	if err != nil {
		return err
	}
	step, err = p.compressor.Decompress(step)
	if err != nil {
		return err
	}
	f := p.files[id]
	if f == nil {
		old, err := p.before.file(id)
		if err != nil {
			return err
		}
		f = &pendingFile{size: old.size, minSize: old.size}
		p.files[id] = f
	}
	f.removed = step.Do == dirsync.Remove
	switch step.Do {
	case dirsync.Resize:
		f.resize(step.Entry.Size)
	case dirsync.Write:
		f.write(step.Offset, step.Data)
	default:
		f.resize(0)
	}
	return nil
}

func (f *pendingFile) find(n int64) (int, bool) {
	return slices.BinarySearchFunc(f.chunks, n, func(c pendingChunk, n int64) int { return cmp.Compare(c.n, n) })
}

func (f *pendingFile) sum(b int64) uint64 {
	if i, ok := f.find(b / chunkBlocks); ok && b%chunkBlocks < int64(len(f.chunks[i].sums)) {
		return f.chunks[i].sums[b%chunkBlocks]
	}
	return unwritten
}

func (f *pendingFile) set(b int64, sum uint64) {
	i, ok := f.find(b / chunkBlocks)
	if !ok {
		f.chunks = slices.Insert(f.chunks, i, pendingChunk{n: b / chunkBlocks})
	}
	c := &f.chunks[i]
	for int64(len(c.sums)) <= b%chunkBlocks {
		c.sums = append(c.sums, unwritten)
	}
	c.sums[b%chunkBlocks] = sum
}

// touches reports whether the delta changes block b of the file.
func (f *pendingFile) touches(b int64) bool { return b >= blocksIn(f.minSize) || f.sum(b) != unwritten }

func (f *pendingFile) resize(size int64) {
	if size == f.size {
		return
	}
	edge := min(size, f.size)
	f.size, f.minSize = size, min(f.minSize, size)
	end := blocksIn(edge)
	i, ok := f.find(end / chunkBlocks)
	if ok {
		c := &f.chunks[i]
		c.sums = c.sums[:min(int64(len(c.sums)), end%chunkBlocks)]
		i++
	}
	f.chunks = f.chunks[:i]
	if last := end - 1; edge%block != 0 && (last < blocksIn(f.minSize) || f.sum(last) != unwritten) {
		f.set(last, partial)
	}
}

func (f *pendingFile) write(offset int64, data []byte) {
	if len(data) > 0 {
		f.resize(max(f.size, offset+int64(len(data))))
	}
	for len(data) > 0 {
		n := min(int64(len(data)), block-offset%block)
		sum := uint64(partial)
		if offset%block == 0 && (n == block || offset+n == f.size) {
			sum = sumOf(data[:n])
		}
		f.set(offset/block, sum)
		offset, data = offset+n, data[n:]
	}
}

// eachPartial calls do for the partly written blocks, whose checksums are still to be computed.
func (p *pending) eachPartial(do func(id uint64, f *pendingFile, b int64) error) error {
	for id, f := range p.files {
		for _, c := range f.chunks {
			for i, sum := range c.sums {
				if sum != partial {
					continue
				}
				if err := do(id, f, c.n*chunkBlocks+int64(i)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// completeFromFiles computes the checksums of partly written blocks by reading the files. It is for an initial sync, whose steps have
// already been applied.
func (p *pending) completeFromFiles(root *os.Root) error {
	buf := make([]byte, block)
	return p.eachPartial(func(id uint64, f *pendingFile, b int64) error {
		c, err := openContent(root, fileOf(id), f.size)
		if err != nil {
			return err
		}
		defer c.close()
		data, _, err := c.read(buf, b*block)
		f.set(b, sumOf(data))
		return err
	})
}

// patched is a block to which the steps of a delta are applied in memory.
type patched struct {
	n    int64
	data []byte
	bad  int64 // how many bytes at its beginning may still be damaged
}

// completeFromSteps computes the checksums of partly written blocks from their old data and the delta file. A primary sends whole blocks,
// so there seldom are any. It returns the blocks that would keep a part of damaged old data.
func (p *pending) completeFromSteps(root *os.Root) (damage, error) {
	blocks := map[uint64][]*patched{}
	err := p.eachPartial(func(id uint64, _ *pendingFile, b int64) error {
		one, err := p.readOld(root, id, b)
		blocks[id] = append(blocks[id], one)
		return err
	})
	if err != nil || len(blocks) == 0 {
		return nil, err
	}
	err = readSteps(root, func(step dirsync.Step) error {
		id, err := idOf(step)
		if err == nil && blocks[id] != nil {
			step, err = p.compressor.Decompress(step)
		}
		for _, one := range blocks[id] {
			one.apply(step)
		}
		return err
	})
	bad := damage{}
	for id, all := range blocks {
		for _, one := range all {
			if f := p.files[id]; one.bad > 0 {
				bad.add(id, one.n)
			} else {
				f.set(one.n, sumOf(one.data[:min(block, f.size-one.n*block)]))
			}
		}
	}
	return bad, err
}

func (p *pending) readOld(root *os.Root, id uint64, b int64) (*patched, error) {
	old, err := p.before.file(id)
	if err != nil {
		return nil, err
	}
	want, err := p.before.sums(id, b/chunkBlocks)
	if err != nil {
		return nil, err
	}
	c, err := openContent(root, fileOf(id), old.size)
	if err != nil {
		return nil, err
	}
	defer c.close()
	one := &patched{n: b, data: make([]byte, block)}
	data, good, err := c.block(one.data, b, want.at(b%chunkBlocks))
	if !good {
		one.bad = int64(len(data))
	}
	return one, err
}

func (p *patched) apply(step dirsync.Step) {
	begin := p.n * block
	if step.Do != dirsync.Write {
		size := int64(0)
		if step.Do == dirsync.Resize {
			size = min(max(0, step.Entry.Size-begin), block)
		}
		clear(p.data[size:])
		p.bad = min(p.bad, size)
		return
	}
	from, to := max(0, step.Offset-begin), min(block, step.Offset+int64(len(step.Data))-begin)
	if from < to {
		copy(p.data[from:to], step.Data[begin+from-step.Offset:])
		if to >= p.bad {
			p.bad = min(p.bad, from)
		}
	}
}

// writeFiles writes the index keys of the files and checksums that the delta changes. grown is by how many bytes the data grow, and fresh
// is how many bytes need newly allocated disk space.
func (p *pending) writeFiles(w *sstable.Writer) (grown, fresh int64, err error) {
	for _, id := range slices.Sorted(maps.Keys(p.files)) {
		f := p.files[id]
		if err := w.Add(idKey(fileKind, id), file{exists: !f.removed, size: f.size}.encode()); err != nil {
			return 0, 0, err
		}
		err := p.eachChunk(id, func(n int64, old, now sums) error {
			grown += now.bytes() - old.bytes()
			if f.minSize == 0 { // the old file moves to the history, so it frees no space
				old = nil
			}
			fresh += max(0, now.bytes()-old.bytes())
			return w.Add(partKey(fileKind, id, n), now.encode())
		})
		if err != nil {
			return 0, 0, err
		}
	}
	return grown, fresh, nil
}

// eachChunk calls do, in order, with the old and new checksums of each chunk of a file that the delta writes to or truncates.
func (p *pending) eachChunk(id uint64, do func(n int64, old, now sums) error) error {
	f := p.files[id]
	var changed []int64
	left := blocksIn(f.minSize)
	err := p.before.eachChunk(id, left/chunkBlocks, func(n int64, _ sums) error {
		changed = append(changed, n)
		return nil
	})
	if err != nil {
		return err
	}
	for _, c := range f.chunks {
		changed = append(changed, c.n)
	}
	slices.Sort(changed)
	for _, n := range slices.Compact(changed) {
		old, err := p.before.sums(id, n)
		if err != nil {
			return err
		}
		now := make(sums, max(0, min(chunkBlocks, blocksIn(f.size)-n*chunkBlocks)))
		for i := range int64(len(now)) {
			b := n*chunkBlocks + i
			now[i] = f.sum(b)
			if now[i] == unwritten && b < left {
				now[i] = old.at(i)
			} else if now[i] == unwritten {
				now[i] = zeroSum
			}
		}
		if err := do(n, old, now); err != nil {
			return err
		}
	}
	return nil
}

// scanFiles reads the files of a replica that has no index yet, and returns them as if a delta had just written them. That lets an
// interrupted initial sync resume.
func scanFiles(root *os.Root, before *index, alive func() error) (*pending, error) {
	p, buf := newPending(before), make([]byte, chunk)
	names, err := list(root, filesDir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		id, ok := parseID(name)
		if !ok {
			continue
		}
		c, err := openContent(root, fileOf(id), 0)
		if err != nil {
			return nil, err
		}
		c.size = max(0, c.has)
		f := &pendingFile{size: c.size}
		p.files[id] = f
		err = c.each(buf, func(n int64, s sums) error {
			for i, sum := range s {
				if sum == unknown { // the block cannot be read, so the primary has to send it again
					s[i] = partial
				}
			}
			f.chunks = append(f.chunks, pendingChunk{n, s})
			return alive()
		})
		c.close()
		if err != nil {
			return nil, fmt.Errorf("read the copy: %w", err)
		}
	}
	return p, nil
}
