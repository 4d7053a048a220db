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

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// An index file has two gob values, the snapshot time and a map of all entries, followed by an sstable. Release 585abb0 knows only the
// two values. For a large index, the sstable is an overlay with only the differences from a base file, so an update writes little.
const (
	basePrefix      = "base."
	minOverlayBytes = 256 << 10 // an overlay of up to so many bytes never causes a new base
	overlayShare    = 32        // nor does an overlay of up to 1/32 of the size of the base
	// maxLegacyNames is the most entries in the gob map for release 585abb0. With more, a string is written in its place. After a
	// downgrade, that release then cannot use the replica until it has updated it, and never uses stale entries.
	maxLegacyNames = 2000
)

// index describes one snapshot: its entries by path, and the sizes and block checksums of its files. The zero index is empty.
type index struct {
	tables
	indexMeta
	legacy bool // the file has the format of release 585abb0: only the gob values, and no sstable
}

// indexMeta is the metadata of the sstable in an index file. It is stored as JSON, so its fields must keep their names.
type indexMeta struct {
	At         int64  // the snapshot time, in ns since 1970
	Base       string `json:",omitempty"` // the name of the base file, if the sstable is an overlay
	Bytes      int64  // the bytes in all blocks that are not zeros
	Difference int64  `json:",omitempty"` // the size of the delta file that leads to this snapshot
	Unsummed   bool   `json:",omitempty"` // some files have no checksums yet
}

// openIndex opens an index file, and its base. The error is fs.ErrNotExist only if the index file itself is missing.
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
	x.legacy = errors.Is(err, sstable.ErrNoTable)
	if err != nil && !x.legacy {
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
		return fmt.Errorf("%w: its file %s has conflicting snapshot times", ErrDamaged, name)
	case x.Base == "":
		return nil
	}
	if err = x.open(root, x.Base, nil); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: its file %s is missing", ErrDamaged, x.Base)
	}
	return err
}

// fill builds an empty index in memory from the entries of a snapshot. Its files have no checksums yet.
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

// withChanges returns a view of x with the tables of changes laid over it, the first on top. The result must not be closed.
func (x *index) withChanges(changes sstable.Stack) *index {
	return &index{tables: tables{Stack: slices.Concat(changes, x.Stack)}, indexMeta: x.indexMeta}
}

// verify reads all pages of the tables, and returns an ErrDamaged if one is damaged.
func (t *tables) verify() error { return t.Changes(nil, nil, func(_, _ []byte) error { return nil }) }

// eachName calls do for all entries, sorted by path. So a directory comes before its contents, but "." need not be first.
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

// eachChunk calls do, in order, with the checksums of each chunk of a file that is not all zeros, from the chunk number first on.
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

// namesOf returns the sorted paths of the files whose IDs are keys of files.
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

// save writes the index to a file, and sets the file's mtime to the snapshot time. It writes a new base if the overlay has grown too large.
func (x *index) save(root *os.Root, name string) error {
	delta := x.Stack
	h := x.indexMeta
	most := int64(minOverlayBytes)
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
		err = syncFile(root, ".") // the base must be durable before an index refers to it
	}
	if err != nil {
		return err
	}
	return root.Chtimes(name, at, at)
}

// legacyNames returns the second gob value of an index file: the map of all entries, or a string if there are more than maxLegacyNames.
func (x *index) legacyNames() (any, error) {
	n := 0
	err := x.Scan([]byte{nameKind}, func(_, _ []byte) error {
		n++
		if n > maxLegacyNames {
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
