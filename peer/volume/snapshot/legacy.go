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

	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/snapshot/retain"
	"github.com/exitae337/orchestergo/peer/volume/snapshot/sstable"
)

// Releases without checksums keep their history in legacyDir. The name of a file there is its moment, and it leads back from
// that of the next file. It has the names that differ, as a map of package gob, and then steps: for each file a Remove or a
// Resize, and a Write for each old block. Such files are renamed into the history, and converted when they have to be read.
const (
	legacyDir    = "past"
	legacySuffix = ".legacy"
)

// withLegacy adds the files of legacyDir to the records of a copy.
func withLegacy(root *os.Root, all []undoRecord) ([]undoRecord, error) {
	names, err := list(root, legacyDir)
	if err != nil || len(names) == 0 {
		return all, err
	}
	var own, moments []int64
	for _, name := range names {
		if at, err := strconv.ParseInt(name, 10, 64); err == nil {
			own = append(own, at)
		}
	}
	for _, r := range all {
		moments = append(moments, r.at)
	}
	for _, name := range []string{committedFile, indexFile} {
		if at, err := readTimeOrZero(root, name); err != nil {
			return nil, err
		} else if !at.IsZero() {
			moments = append(moments, at.UnixNano())
		}
	}
	moments = append(moments, own...)
	slices.Sort(moments)
	for _, at := range own {
		if i, _ := slices.BinarySearch(moments, at+1); i < len(moments) {
			all = append(all, undoRecord{name: path.Join(legacyDir, strconv.FormatInt(at, 10)), at: at, next: moments[i], legacy: true})
		}
	}
	return all, nil
}

// importLegacy gives the files of legacyDir the names of records.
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
	if err := s.inOrder(s.remove(erase.Unfinished, path.Join(legacyDir, newFile)), func() error { return unlessMissing(syncFile(s.root, historyDir)) }); err != nil {
		return err
	}
	if left, err := list(s.root, legacyDir); err != nil || len(left) > 0 {
		return err
	}
	return s.inOrder(s.remove(erase.Scratch, legacyDir))
}

// prepareLegacy does what Prepare would have done for a difference of a release without checksums, unless that release has
// written down what the difference replaces.
func (s *Store) prepareLegacy() error {
	sure, err := openIndex(s.root, committedFile)
	if err != nil {
		return err
	}
	defer sure.close()
	if !sure.legacy || !s.complete {
		return nil
	}
	all, err := recordsOf(s.root)
	if err != nil || slices.ContainsFunc(all, func(r undoRecord) bool { return r.next == sure.At }) {
		return err
	}
	x, err := s.checksummedIndex()
	if err != nil {
		return err
	}
	if s.pending, err = readPending(s.root, x); err != nil {
		return err
	}
	if bad, err := s.pending.completeFromSteps(s.root); err != nil || len(bad) > 0 {
		return err // the copy goes on without checksums, and gets them anew
	}
	names, err := sure.names()
	if err != nil {
		return err
	}
	change, err := changeTo(x, names)
	if err != nil {
		return err
	}
	s.size = 0
	return s.inOrder(func() error { return s.writeNext(time.Unix(0, sure.At), change) }, s.rename(newFile, committedFile), s.sync("."))
}

// legacyRecord is a file of a release without checksums, without the data of its blocks.
type legacyRecord struct {
	names  map[string]dirsync.Entry
	undos  map[uint64]undo
	blocks []legacyBlock // sorted
}

type legacyBlock struct {
	id           uint64
	n, offset    int64 // of the block in its file, and of its data in the record
	size, packed int
}

func readLegacy(f io.ReadSeeker, name string) (l legacyRecord, err error) {
	in := bufio.NewReaderSize(f, bufferSize)
	if err := gob.NewDecoder(in).Decode(&l.names); err != nil { // it reads no further, since in is buffered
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
		case !known || step.Do != dirsync.Write || step.Offset%block != 0 || step.Len() > block || step.Packed < 0:
			return unreadable(name, errors.New("it has a step that no history has"))
		case len(step.Data) > 0:
			read, err := f.Seek(0, io.SeekCurrent)
			l.blocks = append(l.blocks, legacyBlock{id, step.Offset / block, read - int64(in.Buffered()+len(step.Data)), len(step.Data), step.Packed})
			return err
		}
		return nil
	})
	order := func(a, b legacyBlock) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.n, b.n)) }
	slices.SortStableFunc(l.blocks, order)
	l.blocks = slices.CompactFunc(l.blocks, func(a, b legacyBlock) bool { return order(a, b) == 0 })
	return l, err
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
		if err := w.Add(idKey(fileKind, id), file{exists: !l.undos[id].absent, size: l.undos[id].size, unsummed: true}.encode()); err != nil {
			return err
		}
	}
	err := addNames(w, l.names)
	for i := 0; i < len(ids) && err == nil; i++ {
		err = w.Add(idKey(undoKind, ids[i]), l.undos[ids[i]].encode())
	}
	return err
}

// convert replaces a record of a release without checksums.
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
