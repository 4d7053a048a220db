package dirsync_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

func rootAt(t *testing.T, dir string) *os.Root {
	t.Helper()
	root, err := os.OpenRoot(dir)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = root.Close() })
	return root
}

func pack(t *testing.T, dir string) []byte {
	t.Helper()
	var archive bytes.Buffer
	testkit.Must(t, dirsync.WriteArchive(&archive, rootAt(t, dir), func() error { return nil }))
	return archive.Bytes()
}

func unpack(t *testing.T, archive []byte, dir string) error {
	t.Helper()
	return dirsync.ReadArchive(bytes.NewReader(archive), rootAt(t, dir), dirsync.Destination{}, func(int64) error { return nil })
}

func wantSameTree(t *testing.T, what, got, want string) {
	t.Helper()
	gotTree, wantTree := dirtest.Describe(t, got), dirtest.Describe(t, want)
	all := maps.Clone(wantTree)
	maps.Copy(all, gotTree)
	for name := range all {
		if gotTree[name] != wantTree[name] {
			t.Errorf("%s: %s: got %q, want %q", what, name, gotTree[name], wantTree[name])
		}
	}
}

// variedTree returns a directory with each kind of file and attribute, and holes that are too small for a sparse entry.
func variedTree(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	long := strings.Repeat("long/", 40)
	testkit.Must(t, os.MkdirAll(filepath.Join(dir, long), 0o750))
	for _, name := range []string{"program", "owned", "ünï \xff", long + "file"} {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o640))
	}
	writeSparse(t, filepath.Join(dir, "holes"), 3<<20, 1<<20)

	if os.Getuid() == 0 {
		testkit.Must(t, errors.Join(os.Chown(dir, 999, 998), os.Chown(filepath.Join(dir, "owned"), 1000650000, 7)))
	}
	testkit.Must(t, errors.Join(
		os.Chmod(dir, 0o710|os.ModeSticky),
		os.Chmod(filepath.Join(dir, "program"), 0o755|os.ModeSetuid|os.ModeSetgid),
		os.Link(filepath.Join(dir, long, "file"), filepath.Join(dir, "second")),
		os.Symlink("../elsewhere", filepath.Join(dir, "link")),
		unix.Mkfifo(filepath.Join(dir, "pipe"), 0o600),
	))
	_ = unix.Setxattr(dir, "user.a", []byte("top"), 0) // not every file system has them
	_ = unix.Setxattr(filepath.Join(dir, "owned"), "user.a", []byte("\x00\n\xff"), 0)
	_ = unix.Setxattr(filepath.Join(dir, "program"), "user.a=b%3D", nil, 0)
	return dir
}

// writeSparse creates a file of the size with a few bytes at each offset.
func writeSparse(t *testing.T, name string, size int64, offsets ...int64) {
	t.Helper()
	file, err := os.Create(name)
	testkit.Must(t, err)
	for _, offset := range offsets {
		_, err := file.WriteAt([]byte("data"), offset)
		testkit.Must(t, err)
	}
	testkit.Must(t, errors.Join(file.Truncate(size), file.Close()))
}

func allocated(t *testing.T, name string) int64 {
	t.Helper()
	var st syscall.Stat_t
	testkit.Must(t, syscall.Stat(name, &st))
	return st.Blocks * 512
}

func runTar(t *testing.T, input []byte, args ...string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command("tar", args...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil || stderr.Len() > 0 {
		t.Fatalf("tar %v: %v: %s", args, err, &stderr)
	}
	return out
}

func TestArchiveKeepsRandomTrees(t *testing.T) {
	for seed := range uint64(10) {
		source, target := t.TempDir(), t.TempDir()
		rng := rand.New(rand.NewPCG(seed, 0))
		for range 200 {
			dirtest.Mutate(source, rng)
		}
		testkit.Must(t, unpack(t, pack(t, source), target))
		wantSameTree(t, "own archive", target, source)
	}
}

func TestArchiveIsCompatibleWithGNUTar(t *testing.T) {
	testkit.Long(t)
	source := variedTree(t)
	sparse := strings.Repeat("long/", 25) + "sparse"
	writeSparse(t, filepath.Join(source, sparse), 110<<20, 0, 18<<20, 36<<20, 54<<20, 72<<20, 90<<20+5)
	_ = unix.Setxattr(filepath.Join(source, sparse), "user.a", []byte("sparse"), 0)

	ours := pack(t, source)
	if len(ours) > 4<<20 {
		t.Errorf("got an archive of %d bytes, want one without the large holes", len(ours))
	}
	byTar := t.TempDir()
	runTar(t, ours, "-xp", "--xattrs", "-C", byTar)
	wantSameTree(t, "unpacked by tar", byTar, source)

	for name, archive := range map[string][]byte{
		"own archive": ours,
		"tar --gzip":  runTar(t, nil, "-c", "--gzip", "--sparse", "--xattrs", "-C", source, "."),
	} {
		target := t.TempDir()
		testkit.Must(t, unpack(t, archive, target))
		wantSameTree(t, name, target, source)
		if got := allocated(t, filepath.Join(target, sparse)) + allocated(t, filepath.Join(target, "holes")); got > 512<<10 {
			t.Errorf("%s: the files with holes take %d bytes, want a few pages", name, got)
		}
	}
}

// archiveOf returns a complete archive with the entries. A regular file contains its Linkname.
func archiveOf(t *testing.T, headers ...tar.Header) []byte {
	t.Helper()
	var out bytes.Buffer
	archive := tar.NewWriter(&out)
	for _, h := range headers {
		var content string
		if h.Typeflag == 0 {
			content, h.Linkname = h.Linkname, ""
		}
		h.Size, h.Mode, h.Uid, h.Gid = int64(len(content)), 0o700, os.Getuid(), os.Getgid()
		testkit.Must(t, archive.WriteHeader(&h))
		_, err := io.WriteString(archive, content)
		testkit.Must(t, err)
	}
	testkit.Must(t, archive.Close())
	return out.Bytes()
}

func TestReadArchiveAcceptsLooseArchives(t *testing.T) {
	dir := t.TempDir()
	testkit.Must(t, os.Chmod(dir, 0o711))
	testkit.Must(t, unpack(t, archiveOf(t,
		tar.Header{Name: "a/b/file", Linkname: "first"},
		tar.Header{Name: "/absolute", Linkname: "inside"},
		tar.Header{Name: "a/b/file", Linkname: "last"},
		tar.Header{Name: "absolute", Typeflag: tar.TypeLink, Linkname: "/absolute"},
	), dir))

	if got := testkit.Read(t, filepath.Join(dir, "a/b/file")) + " " + testkit.Read(t, filepath.Join(dir, "absolute")); got != "last inside" {
		t.Errorf("got the contents %q, want %q", got, "last inside")
	}
	tree := dirtest.Describe(t, dir)
	for name, want := range map[string]string{".": "drwx--x--x", "a/b": "drwxr-xr-x"} {
		if !strings.HasPrefix(tree[name], want) {
			t.Errorf("%s has no entry: got %s, want the mode %s", name, tree[name], want)
		}
	}
}

func TestReadArchiveRefusesIncompleteInput(t *testing.T) {
	whole := archiveOf(t, tar.Header{Name: "a", Linkname: "first"}, tar.Header{Name: strings.Repeat("b", 200), Linkname: "second"})
	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	_, err := zip.Write(whole)
	testkit.Must(t, errors.Join(err, zip.Close()))

	inputs := [][]byte{
		[]byte(strings.Repeat("no archive\n", 200)), make([]byte, 10240), slices.Concat(whole, whole), packed.Bytes()[:packed.Len()-4],
	}
	for size := 0; size < len(whole); size += 128 {
		inputs = append(inputs, whole[:size])
	}
	for i, input := range inputs {
		if err := unpack(t, input, t.TempDir()); !errors.Is(err, dirsync.ErrBadArchive) {
			t.Errorf("input %d, of %d bytes: got %v, want %v", i, len(input), err, dirsync.ErrBadArchive)
		}
	}
}

func TestReadArchiveStaysInside(t *testing.T) {
	outside := t.TempDir()
	kept := filepath.Join(outside, "kept")
	testkit.Must(t, os.WriteFile(kept, []byte("kept"), 0o644))
	link := func(to string) tar.Header { return tar.Header{Name: "link", Typeflag: tar.TypeSymlink, Linkname: to} }
	hardLink := func(to string) tar.Header { return tar.Header{Name: "a", Typeflag: tar.TypeLink, Linkname: to} }

	for name, tt := range map[string]struct {
		entries []tar.Header
		want    error
	}{
		"dots":                    {[]tar.Header{{Name: "a/../../kept"}}, dirsync.ErrBadArchive},
		"through a link":          {[]tar.Header{link(".."), {Name: "link/kept"}}, dirsync.ErrBadArchive},
		"through a full path":     {[]tar.Header{link(outside), {Name: "link/kept"}}, dirsync.ErrBadArchive},
		"directory on a link":     {[]tar.Header{link(outside), {Name: "link", Typeflag: tar.TypeDir}}, dirsync.ErrBadArchive},
		"directory on a pipe":     {[]tar.Header{{Name: "pipe", Typeflag: tar.TypeFifo}, {Name: "pipe/file"}}, dirsync.ErrBadArchive},
		"hard link":               {[]tar.Header{hardLink("../kept")}, dirsync.ErrBadArchive},
		"hard link through link":  {[]tar.Header{link(outside), hardLink("link/kept")}, dirsync.ErrBadArchive},
		"file in place of a link": {[]tar.Header{link(kept), {Name: "link", Linkname: "new"}}, nil},
	} {
		dir := filepath.Join(outside, name)
		testkit.Must(t, os.Mkdir(dir, 0o700))
		before := dirtest.Describe(t, outside)
		if err := unpack(t, archiveOf(t, tt.entries...), dir); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", name, err, tt.want)
		}
		after := dirtest.Describe(t, outside)
		if got, want := after["."]+after["kept"], before["."]+before["kept"]; got != want {
			t.Errorf("%s: outside: got %s, want %s", name, got, want)
		}
	}
}

// A meddler calls a function before its first write.
type meddler struct {
	bytes.Buffer
	meddle func()
}

func (m *meddler) Write(p []byte) (int, error) {
	if m.Len() == 0 {
		m.meddle()
	}
	return m.Buffer.Write(p)
}

func TestWriteArchiveNoticesChanges(t *testing.T) {
	for name, change := range map[string]func(dir string) error{
		"a file that was read": func(dir string) error { return os.WriteFile(filepath.Join(dir, "a"), []byte("new"), 0o600) },
		"a new file":           func(dir string) error { return os.WriteFile(filepath.Join(dir, "new"), nil, 0o600) },
		"a shorter file":       func(dir string) error { return os.Truncate(filepath.Join(dir, "b"), 0) },
		"a removed file":       func(dir string) error { return os.Remove(filepath.Join(dir, "c")) },
	} {
		dir := t.TempDir()
		for file, size := range map[string]int64{"a": 3, "b": 1 << 20, "c": 0} {
			writeSparse(t, filepath.Join(dir, file), size)
		}
		dirtest.Age()

		out := &meddler{meddle: func() { testkit.Must(t, change(dir)) }}
		err := dirsync.WriteArchive(struct{ io.Writer }{out}, rootAt(t, dir), func() error { return nil })
		if !errors.Is(err, dirsync.ErrChanged) {
			t.Errorf("%s: got %v, want %v", name, err, dirsync.ErrChanged)
		}
		if err := unpack(t, out.Bytes(), t.TempDir()); !errors.Is(err, dirsync.ErrBadArchive) {
			t.Errorf("%s: unpacking the rest: got %v, want %v", name, err, dirsync.ErrBadArchive)
		}
	}
}
