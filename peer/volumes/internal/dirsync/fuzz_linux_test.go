package dirsync_test

import (
	"bytes"
	"encoding/gob"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

// FuzzSteps checks that no steps change anything outside the directory of a target.
func FuzzSteps(f *testing.F) {
	own := dirsync.Entry{Mode: 0o640, UID: uint32(os.Getuid()), GID: uint32(os.Getgid()), Extended: `{"user.a":"Yg=="}`}
	link := func(to string) dirsync.Step {
		return dirsync.Step{Do: dirsync.Create, Name: "link", Entry: dirsync.Entry{Mode: fs.ModeSymlink, Link: to}}
	}
	change := func(name string) []dirsync.Step {
		return []dirsync.Step{
			{Do: dirsync.Write, Name: name, Offset: 2, Data: []byte("new")},
			{Do: dirsync.Resize, Name: name, Entry: dirsync.Entry{Size: 1}},
			{Do: dirsync.SetAttributes, Name: name, Entry: own}, {Do: dirsync.Hardlink, Name: "hard", From: name},
			{Do: dirsync.Write, Name: "hard", Data: []byte("new")},
			{Do: dirsync.Park, Name: name}, {Do: dirsync.Unpark, Name: "moved"}, {Do: dirsync.DropParked},
			{Do: dirsync.Remove, Name: name}, {Do: dirsync.Create, Name: name},
		}
	}
	types, _ := testkit.Gob[dirsync.Step](f)
	for _, steps := range [][]dirsync.Step{
		append([]dirsync.Step{
			{Do: dirsync.Create, Name: "dir", Entry: dirsync.Entry{Mode: fs.ModeDir}}, {Do: dirsync.Create, Name: "dir/file"},
		}, change("dir/file")...),
		change("../../kept/file"),
		append([]dirsync.Step{link("../../kept")}, change("link/file")...),
		append([]dirsync.Step{link("../../kept/file")}, change("link")...),
	} {
		_, b := testkit.Gob(f, steps...)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		top := t.TempDir()
		for _, dir := range []string{"copy", "kept"} {
			testkit.Must(t, os.Mkdir(filepath.Join(top, dir), 0o700))
		}
		testkit.Write(t, filepath.Join(top, "kept/file"), "old content")
		before := dirtest.Describe(t, filepath.Join(top, "kept"))
		target, err := dirsync.OpenTarget(openRoot(t, filepath.Join(top, "copy")))
		testkit.Must(t, err)
		for in := gob.NewDecoder(bytes.NewReader(slices.Concat(types, b))); ; {
			var s dirsync.Step
			if in.Decode(&s) != nil {
				break
			}
			if dirtest.Harmless(s.Entry.Mode, s.Name, s.From, s.Entry.Link) {
				_ = target.Apply(s) // the next step is tried all the same
			}
		}
		_ = target.Close() // the steps may have removed its directories
		if got := dirtest.Describe(t, filepath.Join(top, "kept")); !maps.Equal(got, before) {
			t.Errorf("beside the copy there is %v, want %v", got, before)
		}
		if all, err := os.ReadDir(top); err != nil || len(all) != 2 {
			t.Errorf("above the copy there are %v, %v, want only copy and kept", all, err)
		}
	})
}

// FuzzState checks that a source sends only what its files contain, whatever state a target claims to have.
func FuzzState(f *testing.F) {
	dir, content := f.TempDir(), strings.Repeat("0123456789", 1000)
	testkit.Must(f, os.WriteFile(filepath.Join(dir, "file"), []byte(content), 0o600))
	testkit.Must(f, os.Symlink("file", filepath.Join(dir, "link")))
	root := openRoot(f, dir)
	same, err := dirsync.ScanSparse(root)
	testkit.Must(f, err)
	types, _ := testkit.Gob[dirsync.State](f)
	for _, has := range []dirsync.State{
		same,
		{
			Entries: map[string]dirsync.Entry{"file": {ID: 1, Size: 9000}, "1": {ID: 1, Size: 9000}, "gone": {ID: 2}},
			Sums:    map[uint64][]uint64{1: {7, 0, 9}},
		},
		{
			Entries: map[string]dirsync.Entry{"file": {ID: 1, Size: 1 << 30}, "1": {ID: 1, Size: 1 << 30}},
			Sparse:  map[uint64]map[int64][]uint64{1: {0: {7}, 3: {8, 9}}},
		},
	} {
		_, b := testkit.Gob(f, has)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, store := range []bool{false, true} {
			var has dirsync.State
			if gob.NewDecoder(bytes.NewReader(testkit.WholeGob(slices.Concat(types, b)))).Decode(&has) != nil {
				return
			}
			source := dirsync.NewSource(root, has)
			if store {
				source = dirsync.NewStoreSource(root, has)
				source.Match(has.Entries)
			}
			_, err := source.Round(true, func(s dirsync.Step) error {
				if s.Do == dirsync.Write &&
					(s.Offset < 0 || s.Offset > int64(len(content)) || !strings.HasPrefix(content[s.Offset:], string(s.Data))) {
					t.Errorf("the source sends %.40q for %s at %d, want what its file has there", s.Data, s.Name, s.Offset)
				}
				return nil
			})
			testkit.Must(t, err)
		}
	})
}

// FuzzUnpack checks that compressed data have the size that they announce, which is bounded, and that compression loses nothing.
func FuzzUnpack(f *testing.F) {
	packed := new(dirsync.Compressor).Compress(dirsync.Step{Data: bytes.Repeat([]byte("row "), 1000)})
	f.Add(packed.Data, packed.Packed)
	f.Add(packed.Data, -1)
	f.Add([]byte("\xff\xff\xff\xff\x07"), 1<<31-1)
	f.Fuzz(func(t *testing.T, data []byte, size int) {
		got, err := new(dirsync.Compressor).Decompress(dirsync.Step{Data: data, Packed: size})
		if err != nil {
			return
		}
		if size != 0 && (len(got.Data) != size || size > 16<<20) {
			t.Errorf("unpacked %d bytes, want the %d that were announced, and no more than 16 MiB", len(got.Data), size)
		}
		again, err := new(dirsync.Compressor).Decompress(new(dirsync.Compressor).Compress(got))
		if err != nil || !bytes.Equal(again.Data, got.Data) {
			t.Errorf("packed and unpacked again: got %.40q, %v, want %.40q", again.Data, err, got.Data)
		}
	})
}
