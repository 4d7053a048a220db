package dirsync_test

import (
	"bytes"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

// pair is a source tree and its target.
type pair struct {
	*testing.T
	at, targetDir string // the directories
	source        *dirsync.Source
	target        *dirsync.Target
	sent          int64
}

func newPair(t *testing.T) *pair { return newPairAt(t, t.TempDir()) }

func newPairAt(t *testing.T, dir string) *pair {
	p := &pair{T: t, at: dir, targetDir: filepath.Join(t.TempDir(), "copy")}
	testkit.Must(t, os.Mkdir(p.targetDir, 0o700))
	p.connect()
	return p
}

// connect starts a new Source from the current state of the target.
func (p *pair) connect() {
	p.Helper()
	from, err := os.OpenRoot(p.at)
	testkit.Must(p.T, err)
	to, err := os.OpenRoot(p.targetDir)
	testkit.Must(p.T, err)
	p.Cleanup(func() { _, _ = from.Close(), to.Close() })
	p.target, err = dirsync.OpenTarget(to)
	testkit.Must(p.T, err)
	has, err := p.target.SparseState()
	testkit.Must(p.T, err)
	p.source = dirsync.NewSource(from, has)
}

func (p *pair) round(last bool) dirsync.Round {
	p.Helper()
	r, err := p.source.Round(last, func(s dirsync.Step) error {
		s.Data = bytes.Clone(s.Data)
		return p.target.Apply(s)
	})
	testkit.Must(p.T, err)
	p.sent = r.Sent
	return r
}

// equal fails the test unless the target equals the source in content and all metadata.
func (p *pair) equal() {
	p.Helper()
	want, got := dirtest.Describe(p.T, p.at), dirtest.Describe(p.T, filepath.Join(p.targetDir, dirsync.Dir))
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if want[name] != got[name] {
			p.Errorf("%s is\n\t%.300s\nwant\n\t%.300s", name, got[name], want[name])
		}
	}
	for name := range got {
		if _, ok := want[name]; !ok {
			p.Errorf("the copy has %s, and the tree does not", name)
		}
	}
}

func TestAllKinds(t *testing.T) {
	testkit.NeedOtherUsers(t)
	p := newPair(t)
	in := func(name string) string { return filepath.Join(p.at, name) }
	testkit.Must(t, os.MkdirAll(in("a/b"), 0o750))
	testkit.Must(t, os.WriteFile(in("a/file"), []byte("content"), 0o640))
	testkit.Must(t, os.WriteFile(in("not utf-8 \xff"), nil, 0o600))
	testkit.Must(t, os.Link(in("a/file"), in("a/b/linked")))
	testkit.Must(t, os.Symlink("/etc/passwd", in("outside")))
	testkit.Must(t, os.Lchown(in("outside"), 7, 8))
	testkit.Must(t, unix.Mkfifo(in("pipe"), 0o622))
	testkit.Need(t, "CAP_MKNOD", unix.Mknod(in("null"), unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))))
	testkit.Must(t, os.WriteFile(in("program"), []byte("x"), 0o755))
	testkit.Must(t, os.Chown(in("program"), 999, 998))
	testkit.Must(t, os.Chmod(in("program"), 0o755|fs.ModeSetuid))
	testkit.Need(t, "a file system with extended attributes", unix.Setxattr(in("program"), "user.a", []byte("b\x00c"), 0))
	testkit.Need(t, "CAP_SETFCAP", unix.Setxattr(in("program"), "security.capability",
		[]byte("\x01\x00\x00\x02\x00\x04\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"), 0))
	testkit.Need(t, "a file system with ACLs", unix.Setxattr(in("a"), "system.posix_acl_access",
		[]byte("\x02\x00\x00\x00\x01\x00\x07\x00\xff\xff\xff\xff\x02\x00\x05\x00\x07\x00\x00\x00"+
			"\x04\x00\x05\x00\xff\xff\xff\xff\x10\x00\x05\x00\xff\xff\xff\xff\x20\x00\x00\x00\xff\xff\xff\xff"), 0))
	testkit.Must(t, os.Chmod(p.at, 0o711))
	testkit.Must(t, os.Chtimes(in("a"), time.Time{}, time.Unix(1e9, 5)))
	p.round(true)
	p.equal()

	testkit.Must(t, unix.Removexattr(in("program"), "user.a"))
	testkit.Must(t, os.Remove(in("pipe")))
	testkit.Must(t, os.Mkdir(in("pipe"), 0o700)) // a name that is something else now
	testkit.Must(t, os.Rename(in("a/b"), in("c")))
	p.round(true)
	p.equal()
}

// TestHoles has a file that is larger than the disk.
func TestHoles(t *testing.T) {
	testkit.NeedHoles(t)
	p := newPair(t)
	f, err := os.Create(filepath.Join(p.at, "holes"))
	testkit.Must(t, err)
	defer f.Close()
	testkit.Must(t, f.Truncate(1<<34))
	_, err = f.WriteAt([]byte("here"), 1<<33+5)
	testkit.Must(t, err)
	if r := p.round(true); r.Sent > 1<<20 || r.Read > 1<<20 {
		t.Errorf("%d bytes were read and %d sent, for 4 bytes", r.Read, r.Sent)
	}
	info, err := os.Stat(filepath.Join(p.targetDir, dirsync.Dir, "holes"))
	testkit.Must(t, err)
	if st := info.Sys().(*syscall.Stat_t); info.Size() != 1<<34 || st.Blocks*512 > 1<<20 {
		t.Errorf("the copy has %d bytes and takes %d, want %d and a few", info.Size(), st.Blocks*512, 1<<34)
	}
}

// TestLittleIsSent renames a file, and changes one block of another one.
func TestLittleIsSent(t *testing.T) {
	p := newPair(t)
	log, table := filepath.Join(p.at, "log.1"), filepath.Join(p.at, "table")
	testkit.Must(t, os.WriteFile(log, bytes.Repeat([]byte("log"), 1<<20), 0o600))
	testkit.Must(t, os.WriteFile(table, bytes.Repeat([]byte("row"), 1<<20), 0o600))
	p.round(true)
	testkit.Must(t, os.Rename(log, filepath.Join(p.at, "log.2")))
	f, err := os.OpenFile(table, os.O_WRONLY, 0)
	testkit.Must(t, err)
	_, err = f.WriteAt([]byte("ROW"), 1<<20)
	testkit.Must(t, err)
	testkit.Must(t, f.Close())
	p.round(true)
	p.equal()
	if p.sent != 8<<10 {
		t.Errorf("%d bytes were sent, want one block", p.sent)
	}
	testkit.Must(t, os.Rename(table, filepath.Join(p.at, "renamed")))
	p.connect() // as after a crash: the files that have the same names are not sent again
	p.round(true)
	p.equal()
	if p.sent != 3<<20 {
		t.Errorf("%d bytes were sent after a new start, want those of one file", p.sent)
	}
}

// TestMapped writes to a file through a mapping, which does not change its times each time.
func TestMapped(t *testing.T) {
	p := newPair(t)
	f, err := os.Create(filepath.Join(p.at, "mapped"))
	testkit.Must(t, err)
	defer f.Close()
	testkit.Must(t, f.Truncate(1<<20))
	b, err := unix.Mmap(int(f.Fd()), 0, 1<<20, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	testkit.Must(t, err)
	defer func() { testkit.Must(t, unix.Munmap(b)) }()
	for i := range 6 {
		b[i*50_000], b[500_000] = byte(i+1), byte(i)
		if i%3 == 0 {
			dirtest.Age()
		}
		p.round(false)
		b[i*50_000]++
		b[500_000] += 100
		p.round(true)
		p.equal()
	}
}

// mutateDuring changes a tree at random until do returns.
func mutateDuring(dir string, rng *rand.Rand, do func()) {
	var mutating sync.WaitGroup
	var stop atomic.Bool
	mutating.Go(func() {
		for !stop.Load() {
			dirtest.Mutate(dir, rng)
		}
	})
	defer mutating.Wait()
	defer stop.Store(true)
	do()
}

// TestBusy changes a tree at random while rounds scan it. After the last round, during which nothing writes, the target must be equal.
func TestBusy(t *testing.T) {
	for seed := range uint64(10) {
		p := newPair(t)
		rng := rand.New(rand.NewPCG(seed, 0))
		for range 3 {
			mutateDuring(p.at, rng, func() {
				for range 4 {
					p.round(false)
				}
			})
			p.round(true)
			p.equal()
			if rng.IntN(2) == 0 {
				p.connect()
			}
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func TestMark(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	testkit.Must(t, err)
	defer root.Close()
	last := ""
	for i, change := range []func() error{
		func() error { return os.Mkdir(filepath.Join(dir, "a"), 0o700) },
		func() error { return os.WriteFile(filepath.Join(dir, "a/b"), []byte("x"), 0o600) },
		func() error { return os.Chmod(filepath.Join(dir, "a/b"), 0o640) },
		func() error { return os.Rename(filepath.Join(dir, "a/b"), filepath.Join(dir, "a/c")) },
		func() error { return os.Remove(filepath.Join(dir, "a/c")) },
	} {
		testkit.Must(t, change())
		now, err := dirsync.Fingerprint(root)
		testkit.Must(t, err)
		if again, err := dirsync.Fingerprint(root); err != nil || again != now || now == last {
			t.Errorf("after change %d the mark is %q and then %q, and was %q", i, now, again, last)
		}
		last = now
	}
}

func TestBadSteps(t *testing.T) {
	p := newPair(t)
	outside := filepath.Join(p.targetDir, "..", "outside")
	for _, s := range []dirsync.Step{
		{Do: dirsync.Create, Name: "../../outside"}, {Do: dirsync.Create, Name: "/etc/x"},
		{Do: dirsync.Hardlink, Name: "a", From: "../../../etc/passwd"}, {Do: 99, Name: "a"}, {Name: "a"},
	} {
		if err := p.target.Apply(s); err == nil {
			t.Errorf("%+v was carried out", s)
		}
	}
	testkit.Must(t, p.target.Apply(dirsync.Step{Do: dirsync.Create, Name: "pipe", Entry: dirsync.Entry{Mode: fs.ModeNamedPipe}}))
	for _, do := range []dirsync.Do{dirsync.Write, dirsync.Resize, dirsync.SetAttributes} {
		if err := p.target.Apply(dirsync.Step{Do: do, Name: "pipe"}); err == nil {
			t.Errorf("step %d for a regular file was carried out on a pipe", do)
		}
	}
	testkit.Must(t, p.target.Apply(dirsync.Step{
		Do: dirsync.Create, Name: "link", Entry: dirsync.Entry{Mode: fs.ModeSymlink, Link: "../.."},
	}))
	if err := p.target.Apply(dirsync.Step{Do: dirsync.Create, Name: "link/outside"}); err == nil {
		t.Error("a file was made through a link that leads out of the tree")
	}
	if _, err := os.Lstat(outside); err == nil {
		t.Error("there is a file outside the tree")
	}
}
