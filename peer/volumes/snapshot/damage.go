package snapshot

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
)

// damageDir holds damage notes: small files that each list blocks found to be damaged. A note never changes, so one goroutine can add
// notes while another removes those that it has read. A note is only a hint: whoever acts on it reads the blocks again.
const (
	damageDir  = "damage"
	tempSuffix = ".new" // the suffix of a file that is still being written
)

// maxNamed is the most damaged files that an error message names.
const maxNamed = 10

// span is the half-open range of block numbers from From to To. It is stored as JSON, so its fields must keep their names.
type span struct{ From, To int64 }

// spans is a set of blocks, as sorted ranges that neither overlap nor touch.
type spans []span

// with adds a range to the set, and merges it with the ranges that it overlaps or touches. It may change s in place.
func (s spans) with(added span) spans {
	first := sort.Search(len(s), func(i int) bool { return s[i].To >= added.From })
	end := sort.Search(len(s), func(i int) bool { return s[i].From > added.To })

	merged := added
	if first < end {
		merged.From = min(added.From, s[first].From)
		merged.To = max(added.To, s[end-1].To)
	}
	return slices.Replace(s, first, end, merged)
}

// damage lists the damaged blocks of files, by file ID. A file that is listed without blocks is missing or has the wrong size.
type damage map[uint64]spans

func (d damage) add(id uint64, blockNum int64) { d.addSpan(id, span{From: blockNum, To: blockNum + 1}) }

func (d damage) addSpan(id uint64, blockRange span) { d[id] = d[id].with(blockRange) }

// addFile lists a file as damaged, without adding any blocks.
func (d damage) addFile(id uint64) {
	if _, ok := d[id]; !ok {
		d[id] = nil
	}
}

// join adds all files and blocks of other.
func (d damage) join(other damage) {
	for id, blocks := range other {
		d.addFile(id)
		for _, blockRange := range blocks {
			d.addSpan(id, blockRange)
		}
	}
}

// confirm rereads the suspected blocks in d, and returns those that really differ from the checksums in the index.
func (d damage) confirm(root *os.Root, idx *index) (damage, error) {
	checker := damageChecker{root: root, index: idx, confirmed: damage{}, buf: make([]byte, blockSize)}
	for id, blocks := range d {
		if err := checker.checkFile(id, blocks); err != nil {
			return nil, err
		}
	}
	return checker.confirmed, nil
}

// damageChecker compares suspected files and blocks with an index, and collects the differences in confirmed.
type damageChecker struct {
	root      *os.Root
	index     *index
	confirmed damage
	buf       []byte
}

// checkFile checks the size of a file and its suspected blocks.
func (c *damageChecker) checkFile(id uint64, suspect spans) error {
	expected, err := c.index.file(id)
	if err != nil {
		return err
	}
	if !expected.exists {
		return nil
	}

	reader, err := openContent(c.root, dataPath(id), expected.size)
	if err != nil {
		return err
	}
	defer reader.close()
	if reader.actualSize != expected.size {
		c.confirmed.addFile(id)
	}

	if expected.noChecksums {
		return nil // there are no checksums to compare with
	}
	for _, blockRange := range suspect {
		if err := c.checkBlocks(reader, id, blockRange); err != nil {
			return err
		}
	}
	return nil
}

// checkBlocks checks a range of a file's blocks against their checksums.
func (c *damageChecker) checkBlocks(reader *contentReader, id uint64, blockRange span) error {
	var chunkSums sums
	end := min(blockRange.To, blocksIn(reader.size))
	for blockNum := blockRange.From; blockNum < end; blockNum++ {
		// Load the checksums for the first block, and again at the start of each chunk.
		position := blockNum % blocksPerChunk
		if blockNum == blockRange.From || position == 0 {
			var err error
			chunkSums, err = c.index.sums(id, blockNum/blocksPerChunk)
			if err != nil {
				return err
			}
		}

		_, intact, err := reader.readBlock(c.buf, blockNum, chunkSums.at(position))
		if err != nil {
			return err
		}
		if !intact {
			c.confirmed.add(id, blockNum)
		}
	}
	return nil
}

// damageError returns an ErrDamaged that names the damaged files by their paths in the index.
func damageError(idx *index, damaged damage) error {
	names, err := idx.damagedPaths(damaged)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return ErrDamaged
	}

	suffix := ""
	if len(names) > maxNamed {
		suffix = fmt.Sprintf(" and %d more", len(names)-maxNamed)
		names = names[:maxNamed]
	}
	for i, name := range names {
		names[i] = fmt.Sprintf("%.300q", name)
	}
	return fmt.Errorf("%w in %s%s", ErrDamaged, strings.Join(names, ", "), suffix)
}

func damageNotes(root *os.Root) ([]string, error) {
	names, err := listDir(root, damageDir)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, tempSuffix) }), err
}

// readDamage returns the union of all damage notes, and their file names.
func readDamage(root *os.Root) (damage, []string, error) {
	for {
		notes, err := damageNotes(root)
		if err != nil {
			return nil, nil, err
		}
		union, err := readNotes(root, notes)
		if errors.Is(err, os.ErrNotExist) {
			continue // a note was replaced meanwhile, so list them again
		}
		return union, notes, err
	}
}

// readNotes returns the union of the given damage notes. A note that is itself damaged counts as empty.
func readNotes(root *os.Root, notes []string) (damage, error) {
	union := damage{}
	for _, name := range notes {
		var note damage
		err := readJSON(root, path.Join(damageDir, name), &note)
		if err != nil && !errors.Is(err, ErrDamaged) {
			return nil, err
		}
		union.join(note)
	}
	return union, nil
}

func noteDamage(root *os.Root, bad damage) error { return writeDamage(root, rand.Text(), bad) }

func writeDamage(root *os.Root, note string, bad damage) error {
	if err := root.MkdirAll(damageDir, 0o700); err != nil {
		return err
	}
	name := path.Join(damageDir, note)
	if err := writeJSON(root, name+tempSuffix, name, bad); err != nil {
		return err
	}
	return errors.Join(syncFile(root, damageDir), syncFile(root, "."))
}

// replaceNotes replaces the old damage notes with a single one that lists damaged, and returns its name. If damaged is
// empty, it only removes the old notes and returns "".
func (s *Store) replaceNotes(oldNotes []string, damaged damage) (string, error) {
	var newNote string
	if len(damaged) > 0 {
		newNote = rand.Text()
		err := s.retryIfFull(func() error { return writeDamage(s.root, newNote, damaged) })
		if err != nil {
			return "", err
		}
	}

	for _, name := range oldNotes {
		if err := s.runSteps(s.remove(erase.Scratch, path.Join(damageDir, name))); err != nil {
			return "", err
		}
	}
	return newNote, nil
}

// checkNewDamage looks for damage notes other than the known ones. If there are any, it rechecks the damage, and returns
// an ErrDamaged if it is still there.
func (s *Store) checkNewDamage(known map[string]bool) error {
	notes, err := damageNotes(s.root)
	if err != nil {
		return err
	}
	if !s.hasSnapshot {
		return nil
	}

	for _, note := range notes {
		if !known[note] {
			return s.checkNotedDamage()
		}
	}
	return nil
}

// checkNotedDamage rechecks the damage that earlier reads have noted on disk. It returns an ErrDamaged if the damage is
// still there, and otherwise removes the notes.
func (s *Store) checkNotedDamage() error {
	damaged, notes, err := s.confirmedDamage()
	if err != nil {
		return err
	}
	if len(damaged) > 0 {
		return damageError(s.current, damaged)
	}

	// A note that lists no files is about the index.
	idx, err := openIndex(s.root, indexFile)
	if err != nil {
		return err
	}
	defer idx.close()
	if err := idx.verify(); err != nil {
		return err
	}

	_, err = s.replaceNotes(notes, nil)
	return err
}

// confirmedDamage rereads the blocks that earlier reads have noted on disk as damaged. It returns those that are still
// damaged, and the names of the note files.
func (s *Store) confirmedDamage() (damage, []string, error) {
	suspect, notes, err := readDamage(s.root)
	if err != nil {
		return nil, nil, err
	}
	if len(notes) == 0 {
		return nil, nil, nil
	}

	idx, err := s.index()
	if err != nil {
		return nil, nil, err
	}
	damaged, err := suspect.confirm(s.root, idx)
	return damaged, notes, err
}

// dropRepaired removes the blocks that a delta has repaired from the damage notes. What remains counts as not yet reported to the primary.
func (s *Store) dropRepaired() error {
	s.reportedNotes = nil
	damaged, notes, err := s.confirmedDamage()
	if err != nil {
		return err
	}
	_, err = s.replaceNotes(notes, damaged)
	return err
}

// fixSizes resets the files that were noted as damaged to their sizes in the index. It runs before an update is applied,
// because the primary has computed the update for those sizes.
func (s *Store) fixSizes() error {
	suspect, _, err := readDamage(s.root)
	if err != nil {
		return err
	}
	if len(suspect) == 0 {
		return nil
	}
	if !s.hasSnapshot {
		return nil // there is no index yet
	}

	idx, err := s.index()
	if err != nil {
		return err
	}
	for id := range suspect {
		if err := s.fixSize(idx, id); err != nil {
			return err
		}
	}
	return nil
}
