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

func (s spans) with(one span) spans {
	from := sort.Search(len(s), func(i int) bool { return s[i].To >= one.From })
	to := sort.Search(len(s), func(i int) bool { return s[i].From > one.To })
	if from < to {
		one = span{min(one.From, s[from].From), max(one.To, s[to-1].To)}
	}
	return slices.Replace(s, from, to, one)
}

// damage lists the damaged blocks of files, by file ID. A file that is listed without blocks is missing or has the wrong size.
type damage map[uint64]spans

func (d damage) add(id uint64, b int64) { d[id] = d[id].with(span{b, b + 1}) }

func (d damage) join(other damage) {
	for id, all := range other {
		blocks := d[id]
		for _, one := range all {
			blocks = blocks.with(one)
		}
		d[id] = blocks
	}
}

// confirm rereads the suspected blocks in d, and returns those that really differ from the checksums in x.
func (d damage) confirm(root *os.Root, x *index) (damage, error) {
	bad, buf := damage{}, make([]byte, block)
	for id, blocks := range d {
		f, err := x.file(id)
		if err == nil && f.exists {
			err = bad.addConfirmed(root, x, id, f, blocks, buf)
		}
		if err != nil {
			return nil, err
		}
	}
	return bad, nil
}

func (d damage) addConfirmed(root *os.Root, x *index, id uint64, f file, blocks spans, buf []byte) error {
	c, err := openContent(root, fileOf(id), f.size)
	if err != nil {
		return err
	}
	defer c.close()
	if c.has != f.size {
		d[id] = nil
	}
	if f.unsummed {
		return nil
	}
	var want sums
	for _, one := range blocks {
		for b := one.From; b < min(one.To, blocksIn(f.size)); b++ {
			if b == one.From || b%chunkBlocks == 0 {
				want, err = x.sums(id, b/chunkBlocks)
				if err != nil {
					return err
				}
			}
			if _, good, err := c.block(buf, b, want.at(b%chunkBlocks)); err != nil {
				return err
			} else if !good {
				d.add(id, b)
			}
		}
	}
	return nil
}

// damageError returns an ErrDamaged that names the damaged files by their paths in x.
func damageError(x *index, bad damage) error {
	names, err := x.namesOf(bad)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return ErrDamaged
	}
	more := ""
	if len(names) > maxNamed {
		names, more = names[:maxNamed], fmt.Sprintf(" and %d more", len(names)-maxNamed)
	}
	for i, name := range names {
		names[i] = fmt.Sprintf("%.300q", name)
	}
	return fmt.Errorf("%w in %s%s", ErrDamaged, strings.Join(names, ", "), more)
}

func damageNotes(root *os.Root) ([]string, error) {
	names, err := list(root, damageDir)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, tempSuffix) }), err
}

// readDamage returns the union of all damage notes, and their file names. A note that is itself damaged counts as empty.
func readDamage(root *os.Root) (all damage, notes []string, err error) {
	for {
		notes, err = damageNotes(root)
		if err != nil {
			return nil, nil, err
		}
		all = damage{}
		for _, name := range notes {
			var one damage
			if err = readJSON(root, path.Join(damageDir, name), &one); errors.Is(err, ErrDamaged) {
				err = nil
			} else if err != nil {
				break
			}
			all.join(one)
		}
		if !errors.Is(err, os.ErrNotExist) { // otherwise a note was replaced meanwhile, so list them again
			return all, notes, err
		}
	}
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

// replaceNotes replaces the given damage notes with a single one that lists bad, and returns its name. If bad is empty, it only removes
// them and returns "".
func (s *Store) replaceNotes(notes []string, bad damage) (note string, err error) {
	if len(bad) > 0 {
		note = rand.Text()
		if err := s.retryIfFull(func() error { return writeDamage(s.root, note, bad) }); err != nil {
			return "", err
		}
	}
	for _, name := range notes {
		if err := s.inOrder(s.remove(erase.Scratch, path.Join(damageDir, name))); err != nil {
			return "", err
		}
	}
	return note, nil
}

// checkNewDamage returns an ErrDamaged if there is a damage note that is not among the known ones, and damage is confirmed.
func (s *Store) checkNewDamage(known map[string]bool) error {
	notes, err := damageNotes(s.root)
	if err != nil || !s.complete || !slices.ContainsFunc(notes, func(note string) bool { return !known[note] }) {
		return err
	}
	bad, notes, err := s.confirmedDamage()
	if err != nil {
		return err
	}
	if len(bad) > 0 {
		return damageError(s.current, bad)
	}
	x, err := openIndex(s.root, indexFile) // a note that lists no files is about the index
	if err != nil {
		return err
	}
	defer x.close()
	if err := x.verify(); err != nil {
		return err
	}
	_, err = s.replaceNotes(notes, nil)
	return err
}

// confirmedDamage returns the damage that the notes list and that is still there, and the file names of the notes.
func (s *Store) confirmedDamage() (bad damage, notes []string, err error) {
	suspect, notes, err := readDamage(s.root)
	if err != nil || len(notes) == 0 {
		return nil, nil, err
	}
	x, err := s.index()
	if err != nil {
		return nil, nil, err
	}
	bad, err = suspect.confirm(s.root, x)
	return bad, notes, err
}

// dropRepaired removes the blocks that a delta has repaired from the damage notes. What remains counts as not yet reported to the primary.
func (s *Store) dropRepaired() error {
	s.reported = nil
	bad, notes, err := s.confirmedDamage()
	if err == nil {
		_, err = s.replaceNotes(notes, bad)
	}
	return err
}

// fixSizes gives the files in damage notes the sizes that the index has for them, since the delta was computed against those.
func (s *Store) fixSizes() error {
	suspect, _, err := readDamage(s.root)
	if err != nil || len(suspect) == 0 || !s.complete {
		return err
	}
	x, err := s.index()
	for id := range suspect {
		if err == nil {
			err = s.fixSize(x, id)
		}
	}
	return err
}
