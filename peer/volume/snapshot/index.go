package snapshot

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/snapshot/sstable"
)

// A file with names has two values of package gob, the moment and a map of all names, and then a table. Releases without
// checksums know only the two values. The table has what differs from a larger one, the base, so a turn writes little.
const (
	basePrefix      = "base."
	minOverlayBytes = 256 << 10 // bytes of differences that never call for a new base
	overlayShare    = 32        // nor does one such part of the base
	// maxLegacyNames is how many names the map has at most. For more there is a string in its place: a release without checksums
	// then cannot use the copy until it has brought it up to date, and never uses names that are out of date.
	maxLegacyNames = 2000
)

// index is the names, files and checksums of a moment. The zero index is empty.
type index struct {
	tables
	indexMeta
	legacy bool // its file has no table
}

// indexMeta is the meta of the table in a file with names.
type indexMeta struct {
	At         int64  // in ns since 1970
	Base       string `json:",omitempty"` // the name of its file
	Bytes      int64  // in blocks that are not zeros
	Difference int64  `json:",omitempty"` // the size of the file with the steps that lead to this moment
	Unsummed   bool   `json:",omitempty"` // some files have no checksums yet
}

// openIndex opens a file with names. The error is fs.ErrNotExist only if there is no such file.
func openIndex(root *os.Root, name string) (*index, error) {
	x := &index{}
	if err := x.load(root, name); err != nil {
		x.close()
		return nil, err
	}
	return x, nil
}

func (x *index) load(root *os.Root, name string) error {
	err := x.open(root, name, &x.indexMeta)
	if x.legacy = errors.Is(err, sstable.ErrNoTable); err != nil && !x.legacy {
		return err
	}
	decode := gob.NewDecoder(bufio.NewReader(x.files[0]))
	var at time.Time
	if err := decode.Decode(&at); err != nil {
		return unreadable(name, err)
	}
	switch {
	case x.legacy:
		var names map[string]dirsync.Entry
		if err := decode.Decode(&names); err != nil {
			return unreadable(name, err)
		}
		return x.fill(at, names)
	case at.UnixNano() != x.At:
		return fmt.Errorf("%w: its file %s has two moments", ErrDamaged, name)
	case x.Base == "":
		return nil
	}
	if err = x.open(root, x.Base, nil); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: its file %s is missing", ErrDamaged, x.Base)
	}
	return err
}

// fill gives an empty index names whose files have no checksums. It keeps them in memory.
func (x *index) fill(at time.Time, names map[string]dirsync.Entry) error {
	x.indexMeta = indexMeta{At: at.UnixNano(), Unsummed: true}
	sizes := map[uint64]int64{}
	for _, e := range names {
		if e.ID != 0 {
			sizes[e.ID] = e.Size
		}
	}
	var b bytes.Buffer
	err := writeTable(&b, nil, func(w *sstable.Writer) error {
		for _, id := range slices.Sorted(maps.Keys(sizes)) {
			if err := w.Add(idKey(fileKind, id), file{exists: true, size: sizes[id], unsummed: true}.encode()); err != nil {
				return err
			}
		}
		return addNames(w, names)
	})
	if err != nil {
		return err
	}
	t, err := sstable.Open(bytes.NewReader(b.Bytes()), int64(b.Len()))
	x.Stack = sstable.Stack{t}
	return err
}

func addNames(w *sstable.Writer, names map[string]dirsync.Entry) error {
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if err := w.Add(nameKey(name), encodeEntry(names[name])); err != nil {
			return err
		}
	}
	return nil
}

// withChanges returns the index as it is after changes, of which the first is the latest. It must not be closed.
func (x *index) withChanges(changes sstable.Stack) *index {
	return &index{tables: tables{Stack: slices.Concat(changes, x.Stack)}, indexMeta: x.indexMeta}
}

// verify reads all of the tables, and so finds out whether they are damaged.
func (t *tables) verify() error { return t.Changes(nil, nil, func(_, _ []byte) error { return nil }) }

// eachName calls do for all names, sorted. So a directory comes before what is in it, but "." may come later.
func (x *index) eachName(do func(name string, e dirsync.Entry) error) error {
	return x.Scan([]byte{nameKind}, func(key, value []byte) error {
		e, err := decodeEntry(value)
		if err != nil {
			return err
		}
		return do(string(key[1:]), e)
	})
}

// eachFile calls do for all files, sorted by ID.
func (x *index) eachFile(do func(id uint64, f file) error) error {
	return x.Scan([]byte{fileKind}, func(key, value []byte) error {
		id, n, err := splitKey(key)
		if err != nil || n >= 0 {
			return err
		}
		f, err := decodeFile(value)
		if err != nil {
			return err
		}
		return do(id, f)
	})
}

func (x *index) file(id uint64) (file, error) {
	b, err := x.Get(idKey(fileKind, id))
	if err != nil {
		return file{}, err
	}
	return decodeFile(b)
}

func (x *index) sums(id uint64, n int64) (sums, error) {
	b, err := x.Get(partKey(fileKind, id, n))
	if err != nil {
		return nil, err
	}
	return decodeSums(b)
}

// eachChunk calls do, in order, for the chunks of a file from first on that are not all zeros.
func (x *index) eachChunk(id uint64, first int64, do func(n int64, s sums) error) error {
	return x.Changes(idKey(fileKind, id), partKey(fileKind, id, first), func(key, value []byte) error {
		_, n, err := splitKey(key)
		if err != nil || len(value) == 0 {
			return err
		}
		s, err := decodeSums(value)
		if err != nil {
			return err
		}
		return do(n, s)
	})
}

// namesOf returns the names of some files, sorted.
func (x *index) namesOf(files damage) (names []string, err error) {
	if len(files) == 0 {
		return nil, nil
	}
	err = x.eachName(func(name string, e dirsync.Entry) error {
		if _, ok := files[e.ID]; ok {
			names = append(names, name)
		}
		return nil
	})
	return names, err
}

// save writes the index to a file with names, whose time is its moment. It writes a new base when that pays.
func (x *index) save(root *os.Root, name string) error {
	delta, h, most := x.Stack, x.indexMeta, int64(minOverlayBytes)
	if h.Base != "" {
		delta = delta[:len(delta)-1]
		most = max(most, x.Stack[len(delta)].Size/overlayShare)
	}
	for _, t := range delta {
		most -= t.Size
	}
	if most < 0 {
		delta, h.Base = nil, basePrefix+rand.Text()
		if err := createTable(root, h.Base, nil, func(w *sstable.Writer) error { return x.Scan(nil, w.Add) }); err != nil {
			return err
		}
	}
	names, err := x.legacyNames()
	if err != nil {
		return err
	}
	at := time.Unix(0, h.At).UTC()
	err = create(root, name, func(out io.Writer) error {
		encode := gob.NewEncoder(out)
		if err := errors.Join(encode.Encode(at), encode.Encode(names)); err != nil {
			return err
		}
		return writeTable(out, h, func(w *sstable.Writer) error {
			if h.Base == "" {
				return delta.Scan(nil, w.Add)
			}
			return delta.Changes(nil, nil, w.Add)
		})
	})
	if err == nil && h.Base != x.Base {
		err = syncFile(root, ".") // the base must not be lost once a name leads to it
	}
	if err != nil {
		return err
	}
	return root.Chtimes(name, at, at)
}

// legacyNames returns what releases without checksums read as the names, see maxLegacyNames.
func (x *index) legacyNames() (any, error) {
	n := 0
	err := x.Scan([]byte{nameKind}, func(_, _ []byte) error {
		if n++; n > maxLegacyNames {
			return sstable.ErrStop
		}
		return nil
	})
	if err != nil || n > maxLegacyNames {
		return "the names are in the table", err
	}
	return x.names()
}

func (x *index) names() (map[string]dirsync.Entry, error) {
	names := map[string]dirsync.Entry{}
	return names, x.eachName(func(name string, e dirsync.Entry) error {
		names[name] = e
		return nil
	})
}
