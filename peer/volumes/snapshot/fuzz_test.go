package snapshot

import (
	"bufio"
	"bytes"
	"encoding/gob"
	"errors"
	"io"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// FuzzValues decodes any bytes as each kind of value. What is accepted has to be the same after it was encoded and decoded again.
func FuzzValues(f *testing.F) {
	f.Add(encodeEntry(dirsync.Entry{ID: 7, Mode: 0o600, Size: 5, Modified: -1, Link: "a", Extended: "{}"}))
	f.Add(file{exists: true, size: 1 << 40}.encode())
	f.Add(fileUndo{archived: true, size: 9, keptBlocks: 1, archivedAt: -5, digest: 7}.encode())
	f.Add(sums{1, zeroSum, 2}.encode())
	f.Add(encodeData(nil, new(dirsync.Compressor).Compress(dirsync.Step{Data: zeros})))
	f.Add(partKey(dataKind, 1, 2))
	f.Fuzz(func(t *testing.T, b []byte) {
		roundTrip(t, b, decodeFile, file.encode)
		roundTrip(t, b, decodeUndo, fileUndo.encode)
		if e, _ := decodeEntry(b); e != (dirsync.Entry{}) {
			roundTrip(t, b, decodeEntry, encodeEntry)
		}
		if s, err := decodeSums(b); err == nil && !bytes.HasPrefix(b, s.encode()) {
			t.Errorf("%x are the sums %x", b, s)
		}
		if data, err := decodeData(b, new(dirsync.Compressor)); err == nil && len(data) > blockSize {
			t.Errorf("a block has %d bytes", len(data))
		}
		if id, n, err := splitKey(b); err == nil && n >= 0 && !bytes.Equal(b, partKey(b[0], id, n)) {
			t.Errorf("the key %x has %d and %d", b, id, n)
		}
	})
}

func roundTrip[T comparable](t *testing.T, b []byte, decode func([]byte) (T, error), encode func(T) []byte) {
	want, err := decode(b)
	if err != nil {
		return
	}
	if got, err := decode(encode(want)); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

// FuzzLegacy converts an arbitrary file as a history file of release 585abb0.
func FuzzLegacy(f *testing.F) {
	var b bytes.Buffer
	out := bufio.NewWriter(&b)
	testkit.Must(f, errors.Join(gob.NewEncoder(out).Encode(map[string]dirsync.Entry{"a": {ID: 1, Size: 3}}),
		writeStep(out, resizeStep(1, 3)),
		writeStep(out, dirsync.Step{Do: dirsync.Write, Name: "1", Data: []byte("abc")}),
		writeStep(out, dirsync.Step{Do: dirsync.Remove, Name: "2"}), out.Flush()))
	f.Add(b.Bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		l, err := readLegacy(bytes.NewReader(b), "a")
		if err == nil {
			err = l.write(sstable.NewWriter(io.Discard), bytes.NewReader(b))
		}
		if err != nil && !errors.Is(err, ErrDamaged) {
			t.Errorf("got %v, want none or ErrDamaged", err)
		}
	})
}

// FuzzNames opens an arbitrary file as the index of a copy.
func FuzzNames(f *testing.F) {
	root, err := os.OpenRoot(f.TempDir())
	testkit.Must(f, err)
	defer root.Close()
	x := &index{}
	testkit.Must(f, errors.Join(x.fill(time.Unix(1, 0), map[string]dirsync.Entry{"a": {ID: 1, Size: 3}}), x.save(root, indexFile)))
	b, err := root.ReadFile(indexFile)
	testkit.Must(f, err)
	f.Add(b)
	f.Add(slices.Clone(b[:len(b)-1]))
	f.Fuzz(func(t *testing.T, b []byte) {
		testkit.Must(t, root.WriteFile(indexFile, b, 0o600))
		if _, err := Check(root); err != nil && !errors.Is(err, ErrDamaged) {
			t.Errorf("got %v, want none or ErrDamaged", err)
		}
	})
}
