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
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// Release 585abb0 keeps its history in legacyDir. Each file there is named after its snapshot time, and leads back to that snapshot from
// the next one. It has a gob map of the entries that differ, and then steps: a Remove or a Resize for each file, and a Write for each old
// block. Such files are moved to historyDir with legacySuffix, and converted when they have to be read.
const (
	legacyDir    = "past"
	legacySuffix = ".legacy"
)

// appendLegacyRecords appends the files in legacyDir to the undo records of a copy.
func appendLegacyRecords(root *os.Root, records []undoRecord) ([]undoRecord, error) {
	names, err := listDir(root, legacyDir)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return records, nil
	}

	legacyTimes := parseTimes(names)
	otherTimes, err := snapshotTimes(root, records)
	if err != nil {
		return nil, err
	}
	allTimes := slices.Concat(otherTimes, legacyTimes)
	slices.Sort(allTimes)

	// A legacy file is named only after its own snapshot. It leads back from the next later one.
	for _, at := range legacyTimes {
		nextIndex, _ := slices.BinarySearch(allTimes, at+1)
		if nextIndex == len(allTimes) {
			continue
		}
		records = append(records, undoRecord{
			name:   path.Join(legacyDir, strconv.FormatInt(at, 10)),
			at:     at,
			next:   allTimes[nextIndex],
			legacy: true,
		})
	}
	return records, nil
}

// snapshotTimes returns the snapshot times of the records, of the committed index and of the current index.
func snapshotTimes(root *os.Root, records []undoRecord) ([]int64, error) {
	var times []int64
	for _, record := range records {
		times = append(times, record.at)
	}

	for _, name := range []string{committedFile, indexFile} {
		at, err := readTimeOrZero(root, name)
		if err != nil {
			return nil, err
		}
		if !at.IsZero() {
			times = append(times, at.UnixNano())
		}
	}
	return times, nil
}

// importLegacy moves the history files of an older release from legacyDir to historyDir. Their content is converted later,
// when it is needed.
func (s *Store) importLegacy() error {
	hasLegacyDir, err := exists(s.root, legacyDir)
	if err != nil {
		return err
	}
	if !hasLegacyDir {
		return nil
	}

	records, err := listRecords(s.root)
	if err != nil {
		return err
	}
	for _, record := range records {
		if path.Dir(record.name) != legacyDir {
			continue
		}
		if err := s.moveLegacyRecord(record); err != nil {
			return err
		}
	}
	return s.cleanUpLegacyDir()
}

// moveLegacyRecord moves a file from legacyDir to historyDir.
func (s *Store) moveLegacyRecord(record undoRecord) error {
	newName := recordName(record.at, record.next) + legacySuffix
	return s.retryIfFull(func() error {
		if err := s.root.MkdirAll(historyDir, 0o700); err != nil {
			return err
		}
		return ignoreNotExist(s.root.Rename(record.name, newName))
	})
}

// cleanUpLegacyDir finishes the import of an old-format history. It makes the imported files durable, and removes the old
// directory if nothing is left in it.
func (s *Store) cleanUpLegacyDir() error {
	err := s.runSteps(
		s.remove(erase.Unfinished, path.Join(legacyDir, newIndexFile)),
		func() error { return ignoreNotExist(syncFile(s.root, historyDir)) },
	)
	if err != nil {
		return err
	}

	remaining, err := listDir(s.root, legacyDir)
	if err != nil {
		return err
	}
	if len(remaining) > 0 {
		return nil
	}
	return s.runSteps(s.remove(erase.Scratch, legacyDir))
}

// prepareLegacy handles an update that an older release (585abb0) committed but did not finish applying. It writes the
// index and the undo record that Prepare would have written.
func (s *Store) prepareLegacy() error {
	committed, err := openIndex(s.root, committedFile)
	if err != nil {
		return err
	}
	defer committed.close()
	if !committed.legacy {
		return nil
	}
	if !s.hasSnapshot {
		return nil // there is no snapshot to lead back to
	}

	records, err := listRecords(s.root)
	if err != nil {
		return err
	}
	for _, record := range records {
		if record.next == committed.At {
			return nil // that release has already saved what the delta replaces
		}
	}
	return s.upgradeCommitted(committed)
}

// upgradeCommitted rewrites the index of an update that an older release has committed. It adds checksums, and drafts the
// undo record for rolling the update back.
func (s *Store) upgradeCommitted(committed *index) error {
	current, err := s.checksummedIndex()
	if err != nil {
		return err
	}
	s.pending, err = readPending(s.root, current)
	if err != nil {
		return err
	}
	damaged, err := s.pending.sumPartialFromSteps(s.root)
	if err != nil {
		return err
	}
	if len(damaged) > 0 {
		return nil // the copy continues without checksums, which are computed later
	}

	entries, err := committed.names()
	if err != nil {
		return err
	}
	change, err := diffEntries(current, entries)
	if err != nil {
		return err
	}

	s.deltaBytes = 0 // reserve no disk space for the delta
	return s.runSteps(
		func() error { return s.writeNextIndex(time.Unix(0, committed.At), change) },
		s.rename(newIndexFile, committedFile),
		s.sync("."),
	)
}

// legacyRecord is a parsed history file of release 585abb0, without the data of its blocks.
type legacyRecord struct {
	entries map[string]dirsync.Entry
	undos   map[uint64]fileUndo
	blocks  []legacyBlock // sorted by file ID and block number
}

type legacyBlock struct {
	id             uint64
	number, offset int64 // the block's number in its file, and the offset of its data in the history file
	size, packed   int
}

// readLegacy parses a history file of release 585abb0. name is the name of the file, for errors.
func readLegacy(f io.ReadSeeker, name string) (legacyRecord, error) {
	record := legacyRecord{undos: map[uint64]fileUndo{}}

	// gob does not read ahead, since a bufio.Reader is an io.ByteReader.
	in := bufio.NewReaderSize(f, bufferSize)
	if err := gob.NewDecoder(in).Decode(&record.entries); err != nil {
		return legacyRecord{}, unreadableError(name, err)
	}

	// The first step of a file gives its undo, and the others its old blocks.
	err := eachStep(name, in, func(step dirsync.Step) error {
		id, _ := parseID(step.Name) // eachStep has validated the name
		if _, ok := record.undos[id]; !ok {
			return record.addUndo(id, step, name)
		}
		if !writesOneBlock(step) {
			return unreadableError(name, errLegacyOperation)
		}
		return record.addBlock(id, step, f, in)
	})
	if err != nil {
		return legacyRecord{}, err
	}

	record.sortBlocks()
	return record, nil
}

var errLegacyOperation = errors.New("unknown operation in the snapshot history")

// addUndo adds the undo that the first step of a file stands for. name is the name of the history file, for errors.
func (l *legacyRecord) addUndo(id uint64, step dirsync.Step, name string) error {
	switch step.Do {
	case dirsync.Remove:
		l.undos[id] = fileUndo{absent: true, noChecksums: true}
	case dirsync.Resize:
		l.undos[id] = fileUndo{size: step.Entry.Size, keptBlocks: blocksIn(step.Entry.Size), noChecksums: true}
	default:
		return unreadableError(name, errLegacyOperation)
	}
	return nil
}

// addBlock records where the data of a step is in the history file f. The step must just have been read from buffered.
func (l *legacyRecord) addBlock(id uint64, step dirsync.Step, f io.Seeker, buffered *bufio.Reader) error {
	if len(step.Data) == 0 {
		return nil
	}
	position, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}

	stepEnd := position - int64(buffered.Buffered())
	l.blocks = append(l.blocks, legacyBlock{
		id:     id,
		number: step.Offset / blockSize,
		offset: stepEnd - int64(len(step.Data)),
		size:   len(step.Data),
		packed: step.Packed,
	})
	return nil
}

// sortBlocks sorts the blocks by file ID and block number, and keeps only the first of any duplicates.
func (l *legacyRecord) sortBlocks() {
	slices.SortStableFunc(l.blocks, func(a, b legacyBlock) int {
		return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.number, b.number))
	})
	l.blocks = slices.CompactFunc(l.blocks, func(a, b legacyBlock) bool {
		return a.id == b.id && a.number == b.number
	})
}

// writesOneBlock reports whether step writes at most a block, from the start of one.
func writesOneBlock(step dirsync.Step) bool {
	if step.Do != dirsync.Write || step.Packed < 0 {
		return false
	}
	return step.Offset%blockSize == 0 && step.Len() <= blockSize
}

// write writes the record in the current format, in key order: old blocks, files, names and undos. f is the history file.
func (l *legacyRecord) write(w *sstable.Writer, f io.ReaderAt) error {
	if err := l.writeBlocks(w, f); err != nil {
		return err
	}

	ids := slices.Sorted(maps.Keys(l.undos))
	for _, id := range ids {
		u := l.undos[id]
		old := file{exists: !u.absent, size: u.size, noChecksums: true}
		if err := writeFileKey(w, id, old); err != nil {
			return err
		}
	}

	if err := addEntries(w, l.entries); err != nil {
		return err
	}

	for _, id := range ids {
		if err := w.Add(idKey(undoKind, id), l.undos[id].encode()); err != nil {
			return err
		}
	}
	return nil
}

// writeBlocks copies the old blocks from the history file f to w.
func (l *legacyRecord) writeBlocks(w *sstable.Writer, f io.ReaderAt) error {
	buf := make([]byte, blockSize)
	var value []byte
	for _, old := range l.blocks {
		data := buf[:old.size]
		if _, err := f.ReadAt(data, old.offset); err != nil {
			return err
		}

		value = encodeData(value, dirsync.Step{Packed: old.packed, Data: data})
		if err := w.Add(partKey(dataKind, old.id, old.number), value); err != nil {
			return err
		}
	}
	return nil
}

// convertLegacyRecord rewrites a history file from the old format (release 585abb0) to the current one, and points record
// at the new file.
func (s *Store) convertLegacyRecord(record *undoRecord) error {
	newName := recordName(record.at, record.next)
	converted, err := exists(s.root, newName)
	if err != nil {
		return err
	}
	if !converted {
		if err := s.writeConverted(record, newName); err != nil {
			return err
		}
	}

	legacyName := record.name
	record.name = newName
	record.legacy = false
	return s.runSteps(s.remove(erase.Scratch, legacyName))
}

// writeConverted reads a legacy record, and writes it to the file newName in the current format.
func (s *Store) writeConverted(record *undoRecord, newName string) error {
	f, err := s.root.Open(record.name)
	if err != nil {
		return err
	}
	defer f.Close()
	parsed, err := readLegacy(f, record.name)
	if err != nil {
		return err
	}

	meta := recordMeta{At: record.at, Next: record.next, Undated: true}
	writeKeys := func(w *sstable.Writer) error { return parsed.write(w, f) }
	return s.runSteps(
		func() error { return createTable(s.root, mergedFile, meta, writeKeys) },
		s.rename(mergedFile, newName),
		s.sync(historyDir),
	)
}
