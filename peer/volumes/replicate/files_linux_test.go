package replicate_test

import (
	"context"
	"crypto/rand"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
	"github.com/exitae337/orchestergo/peer/volumes/internal/watch"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/runtime"
)

// writer is a runtime.ProcessFreezer for this process, which writes one last time just before it is frozen.
type writer struct {
	runtime.Freezer
	write func()
	asked int // how often it was asked for its processes
}

func (w *writer) FreezeProcesses(context.Context, []string, time.Duration) (runtime.Frozen, error) {
	w.write()
	return runtime.Frozen{
		Resume:    func() (time.Duration, error) { return time.Millisecond, nil },
		Processes: func() ([]int, error) { w.asked++; return []int{os.Getpid()}, nil },
	}, nil
}

// setFreezer gives a primary another Freezer.
func (n *node) setFreezer(t *testing.T, f runtime.Freezer) {
	n.Replicator = replicate.Open(replicate.Config{
		Engine: n.Engine, Freezer: f, Tunnel: n.Tunnel, Log: testkit.Quiet(), Locks: &paths.Locks{}, Aside: n.Saver(),
	})
	t.Cleanup(n.Close)
}

// wantPromoted promotes the copy of db, and fails the test unless it then equals the primary's volume.
func (n *node) wantPromoted(t *testing.T, primary *node) {
	t.Helper()
	n.promote(t)
	if got, want := dirtest.Describe(t, n.At("db")), dirtest.Describe(t, primary.At("db")); !maps.Equal(got, want) {
		t.Errorf("the copy has\n%q\nwant\n%q", got, want)
	}
}

// The write lands at the last possible instant, in a volume in which nothing else has changed.
func TestMoveHasAWriteThatLandsLate(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", strings.Repeat("x", 128<<10))
	w := &writer{write: func() {}}
	primary.setFreezer(t, w)
	land := dirtest.LateWrite(t, filepath.Join(primary.At("db"), "rows"))
	primary.update(t, b)
	last := updateFor(b)
	w.write, last.TasksStopped, last.MaxPause = land, true, 1
	if out, err := primary.Update(t.Context(), last); err != nil || len(out.Failed) > 0 {
		t.Fatalf("the last update: %+v, %v", out, err)
	}
	land()
	b.wantPromoted(t, primary)
}

func TestNextUpdateHasAWriteThatLandsLate(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", strings.Repeat("x", 128<<10))
	land := dirtest.LateWrite(t, filepath.Join(primary.At("db"), "rows"))
	primary.update(t, b)
	land()
	primary.update(t, b)
	b.wantPromoted(t, primary)
}

// Files change between each round and its pause, where only the kernel's reports tell of them. Connections break now and then.
func TestWatchedVolume(t *testing.T) {
	testkit.Long(t)
	replicate.AllAreLarge(t)
	nodes, rng := newNodes(t, 3), mathrand.New(mathrand.NewPCG(1, 0))
	primary, others := nodes[0], nodes[1:]
	root, err := os.OpenRoot(primary.At("db"))
	testkit.Must(t, err)
	defer root.Close()
	probe, err := watch.Start(root)
	if err != nil {
		t.Skipf("the kernel reports nothing: %v", err)
	}
	probe.Close()
	if dirsync.NewSource(root, dirsync.State{}).CtimeUnreliable() {
		t.Skip("the times of files prove nothing on this file system")
	}
	w := &writer{write: func() {
		for range 60 {
			dirtest.Mutate(primary.At("db"), rng)
		}
	}}
	primary.setFreezer(t, w)
	for i := range 10 {
		if i%4 == 1 {
			others[0].Break()
		}
		for current := false; !current; { // a node whose connection broke catches up in the background
			primary.write(t, "log", "lines", rand.Text())
			out, err := primary.Update(t.Context(), updateFor(others...))
			testkit.Must(t, err)
			current = len(out.Failed) == 0
		}
	}
	for _, n := range others {
		n.wantPromoted(t, primary)
	}
	if w.asked == 0 {
		t.Error("no pause has used a report")
	}
}

func TestNewHomeSendsOnlyDifferences(t *testing.T) {
	nodes := newNodes(t, 3)
	primary, b, c := nodes[0], nodes[1], nodes[2]
	p2ptest.Connect(t, b.Host, c.Host)
	primary.write(t, "db", "photo", strings.Repeat("x", 1<<20))
	primary.write(t, "db", "rows", "1")
	first := primary.update(t, b, c).SnapshotTime
	primary.settle(t, b, c)
	moved := b.promote(t)
	primary.demote(t, replicate.Demotion{TasksLeftAt: moved, FinalSnapshotTime: moved})
	photos := func() (files []os.FileInfo) {
		for _, n := range []*node{primary, c} {
			names, err := filepath.Glob(filepath.Join(n.At("db"), "../orch-copy/files/*"))
			testkit.Must(t, err)
			for _, name := range names {
				if info, err := os.Stat(name); err == nil && info.Size() == 1<<20 {
					files = append(files, info)
				}
			}
		}
		return files
	}
	before := photos()
	b.write(t, "db", "rows", "2")
	b.update(t, primary, c)
	b.settle(t, primary, c)
	untouched := func(a, b os.FileInfo) bool { return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) }
	if after := photos(); len(before) != 2 || !slices.EqualFunc(after, before, untouched) {
		t.Errorf("the copies have the photo as %v, want the two files that they had, %v", after, before)
	}
	if past, err := c.Snapshots(t.Context(), "db"); err != nil || !slices.ContainsFunc(past, first.Equal) {
		t.Errorf("the history has %v, %v, want %v in it", past, err, first)
	}
	primary.wantPromoted(t, b)
	c.wantPromoted(t, b)
}

func TestSparseFileLargerThanTheDisk(t *testing.T) {
	testkit.NeedHoles(t)
	primary, b := newPair(t)
	primary.write(t, "db", "disk.img", "boot")
	testkit.Must(t, os.Truncate(filepath.Join(primary.At("db"), "disk.img"), 1<<40))
	primary.update(t, b)
	b.Break()
	primary.update(t, b)
	b.promote(t)
	var st unix.Stat_t
	testkit.Must(t, unix.Stat(filepath.Join(b.At("db"), "disk.img"), &st))
	if st.Size != 1<<40 || st.Blocks > 100 {
		t.Errorf("got %d bytes in %d sectors, want 1 TiB in a few", st.Size, st.Blocks)
	}
}

func TestLongPauseSaysThatAllFilesAreRead(t *testing.T) {
	primary, b := newPair(t)
	if err := unix.Mount("tmpfs", primary.At("db"), "tmpfs", 0, ""); err != nil {
		t.Skipf("nothing can be mounted: %v", err)
	}
	t.Cleanup(func() { testkit.Must(t, unix.Unmount(primary.At("db"), unix.MNT_DETACH)) })
	primary.write(t, "db", "rows", "1")
	short := updateFor(b)
	short.MaxPause = 1
	if _, err := primary.Update(t.Context(), short); err == nil || !strings.Contains(err.Error(), "every pause must read all files of db") {
		t.Errorf("got %v, want an error that says that all files are read", err)
	}
}
