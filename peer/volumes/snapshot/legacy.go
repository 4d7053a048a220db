package snapshot

import (
	"bufio"
	"cmp"
	"encoding/gob"
	"errors"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/retain"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// Release 585abb0 keeps its history in legacyDir. Each file there is named after its snapshot time, and leads back to that snapshot from
// the next one. It has a gob map of the entries that differ, and then steps: a Remove or a Resize for each file, and a Write for each old
// block. Such files are moved to historyDir with legacySuffix, and converted when they have to be read.
const (
	legacyDir    = "past"
	legacySuffix = ".legacy"
)

// withLegacy appends the files in legacyDir to all, the undo records of a replica.
func withLegacy(root *os.Root, all []undoRecord) ([]undoRecord, error) {
	names, err := list(root, legacyDir)
	if err != nil || len(names) == 0 {
		return all, err
	}
	var own, times []int64
	for _, name := range names {
		if at, err := strconv.ParseInt(name, 10, 64); err == nil {
			own = append(own, at)
		}
	}
	for _, r := range all {
		times = append(times, r.at)
	}
	for _, name := range []string{committedFile, indexFile} {
		if at, err := readTimeOrZero(root, name); err != nil {
			return nil, err
		} else if !at.IsZero() {
			times = append(times, at.UnixNano())
		}
	}
	times = append(times, own...)
	slices.Sort(times)
	for _, at := range own {
		if i, _ := slices.BinarySearch(times, at+1); i < len(times) {
			all = append(all, undoRecord{name: path.Join(legacyDir, strconv.FormatInt(at, 10)), at: at, next: times[i], legacy: true})
		}
	}
	return all, nil
}

// importLegacy moves the files in legacyDir to historyDir, named as undo records, and removes legacyDir once it is empty.
func (s *Store) importLegacy() error {
	if there, err := exists(s.root, legacyDir); err != nil || !there {
		return err
	}
	all, err := recordsOf(s.root)
	if err != nil {
		return err
	}
	for _, r := range all {
		if path.Dir(r.name) != legacyDir {
			continue
		}
		err := s.retryIfFull(func() error {
			if err := s.root.MkdirAll(historyDir, 0o700); err != nil {
				return err
			}
			return unlessMissing(s.root.Rename(r.name, recordName(r.at, r.next)+legacySuffix))
		})
		if err != nil {
			return err
		}
	}
	syncHistory := func() error { return unlessMissing(syncFile(s.root, historyDir)) }
	if err := s.inOrder(s.remove(erase.Unfinished, path.Join(legacyDir, newFile)), syncHistory); err != nil {
		return err
	}
	if left, err := list(s.root, legacyDir); err != nil || len(left) > 0 {
		return err
	}
	return s.inOrder(s.remove(erase.Scratch, legacyDir))
}

// prepareLegacy writes the index and the undo record for a delta that release 585abb0 has committed, as Prepare would have. It does
// nothing if that release has already saved what the delta replaces.
func (s *Store) prepareLegacy() error {
	committed, err := openIndex(s.root, committedFile)
	if err != nil {
		return err
	}
	defer committed.close()
	if !committed.legacy || !s.complete {
		return nil
	}
	all, err := recordsOf(s.root)
	if err != nil || slices.ContainsFunc(all, func(r undoRecord) bool { return r.next == committed.At }) {
		return err
	}
	x, err := s.checksummedIndex()
	if err != nil {
		return err
	}
	s.pending, err = readPending(s.root, x)
	if err != nil {
		return err
	}
	if bad, err := s.pending.completeFromSteps(s.root); err != nil || len(bad) > 0 {
		return err // the replica goes on without checksums, which are computed later
	}
	names, err := committed.names()
	if err != nil {
		return err
	}
	change, err := changeTo(x, names)
	if err != nil {
		return err
	}
	s.size = 0
	return s.inOrder(func() error { return s.writeNext(time.Unix(0, committed.At), change) }, s.rename(newFile, committedFile), s.sync("."))
}

// legacyRecord is a parsed history file of release 585abb0, without the data of its blocks.
type legacyRecord struct {
	names  map[string]dirsync.Entry
	undos  map[uint64]undo
	blocks []legacyBlock // sorted by file ID and block number
}

type legacyBlock struct {
	id           uint64
	n, offset    int64 // the block's number in its file, and the offset of its data in the history file
	size, packed int
}

func readLegacy(f io.ReadSeeker, name string) (l legacyRecord, err error) {
	in := bufio.NewReaderSize(f, bufferSize)
	if err := gob.NewDecoder(in).Decode(&l.names); err != nil { // gob does not read ahead, since in is an io.ByteReader
		return l, unreadable(name, err)
	}
	l.undos = map[uint64]undo{}
	err = eachStep(name, in, func(step dirsync.Step) error {
		id, _ := parseID(step.Name)
		_, known := l.undos[id]
		switch {
		case !known && step.Do == dirsync.Remove:
			l.undos[id] = undo{absent: true, unsummed: true}
		case !known && step.Do == dirsync.Resize:
			l.undos[id] = undo{size: step.Entry.Size, keptBlocks: blocksIn(step.Entry.Size), unsummed: true}
		case !known || !writesOneBlock(step):
			return unreadable(name, errors.New("unknown operation in the snapshot history"))
		case len(step.Data) > 0:
			read, err := f.Seek(0, io.SeekCurrent)
			offset := read - int64(in.Buffered()+len(step.Data))
			l.blocks = append(l.blocks, legacyBlock{id, step.Offset / block, offset, len(step.Data), step.Packed})
			return err
		}
		return nil
	})
	order := func(a, b legacyBlock) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.n, b.n)) }
	slices.SortStableFunc(l.blocks, order)
	l.blocks = slices.CompactFunc(l.blocks, func(a, b legacyBlock) bool { return order(a, b) == 0 })
	return l, err
}

// writesOneBlock reports whether step writes at most a block, from the start of one.
func writesOneBlock(step dirsync.Step) bool {
	return step.Do == dirsync.Write && step.Offset%block == 0 && step.Len() <= block && step.Packed >= 0
}

func (l legacyRecord) write(w *sstable.Writer, f io.ReaderAt) error {
	buf, value := make([]byte, block), []byte(nil)
	for _, b := range l.blocks {
		if _, err := f.ReadAt(buf[:b.size], b.offset); err != nil {
			return err
		}
		value = encodeData(value, dirsync.Step{Packed: b.packed, Data: buf[:b.size]})
		if err := w.Add(partKey(dataKind, b.id, b.n), value); err != nil {
			return err
		}
	}
	ids := slices.Sorted(maps.Keys(l.undos))
	for _, id := range ids {
		old := file{exists: !l.undos[id].absent, size: l.undos[id].size, unsummed: true}
		if err := w.Add(idKey(fileKind, id), old.encode()); err != nil {
			return err
		}
	}
	err := addNames(w, l.names)
	for i := 0; i < len(ids) && err == nil; i++ {
		err = w.Add(idKey(undoKind, ids[i]), l.undos[ids[i]].encode())
	}
	return err
}

// convert replaces a history file of release 585abb0 with an undo record in the current format, and updates r.
func (s *Store) convert(r *undoRecord) error {
	name := recordName(r.at, r.next)
	if done, err := exists(s.root, name); err != nil {
		return err
	} else if !done {
		f, err := s.root.Open(r.name)
		if err != nil {
			return err
		}
		defer f.Close()
		l, err := readLegacy(f, r.name)
		if err != nil {
			return err
		}
		meta := recordMeta{Transition: retain.Transition{At: r.at}, Next: r.next, Undated: true}
		write := func() error {
			return createTable(s.root, mergedFile, meta, func(w *sstable.Writer) error { return l.write(w, f) })
		}
		if err := s.inOrder(write, s.rename(mergedFile, name), s.sync(historyDir)); err != nil {
			return err
		}
	}
	err := s.inOrder(s.remove(erase.Scratch, r.name))
	r.name, r.legacy = name, false
	return err
}
