package migrate_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
	"github.com/exitae337/orchestergo/peer/volumes/migrate"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
)

type node struct {
	*migrate.Migrator
	*volumetest.Node
	left atomic.Int64 // when tasks left its volume, in ns since 1970; 0 if they never did
}

// newPair returns two nodes, the first of which has an empty volume db.
func newPair(t *testing.T) (a, b *node) {
	t.Helper()
	open := func(n *volumetest.Node) *node {
		out := &node{Node: n}
		out.Migrator = migrate.Open(migrate.Config{
			Dir: filepath.Join(t.TempDir(), "notes"), Engine: n.Engine, Tunnel: n.Tunnel, Log: testkit.Quiet(),
			Locks: &paths.Locks{}, Aside: n.Saver(),
			Prepare: func(context.Context, string) error { return nil }, IsBeingRemoved: func(string) bool { return false },
			MovedAwayAt: func(string) (at time.Time) {
				if ns := out.left.Load(); ns != 0 {
					at = time.Unix(0, ns)
				}
				return at
			},
		})
		return out
	}
	nodes := volumetest.New(t, 2)
	a, b = open(nodes[0]), open(nodes[1])
	a.make(t)
	return a, b
}

func (n *node) make(t *testing.T) {
	t.Helper()
	_, err := n.MakeVolume(t.Context(), api.Volume{Source: "db"}, 1)
	testkit.Must(t, err)
}

// write changes the volume as a task does.
func (n *node) write(t *testing.T, name, content string) {
	t.Helper()
	testkit.Must(t, os.WriteFile(filepath.Join(n.At("db"), name), []byte(content), 0o600))
}

// read returns what the volume has, one name after the other.
func (n *node) read(t *testing.T) string {
	t.Helper()
	for {
		out, err := n.readOnce("db")
		if !errors.Is(err, fs.ErrNotExist) { // otherwise a migration has just replaced the directory
			testkit.Must(t, err)
			return out
		}
	}
}

func (n *node) readOnce(volume string) (string, error) {
	root, err := os.OpenRoot(n.At(volume)) // a container keeps the directory in the same way
	if err != nil {
		return "", err
	}
	defer root.Close()
	files, err := fs.ReadDir(root.FS(), ".")
	var out []string
	for _, f := range files {
		b, failure := root.ReadFile(f.Name())
		err = errors.Join(err, failure)
		out = append(out, fmt.Sprintf("%s=%.8s", f.Name(), b))
	}
	return strings.Join(out, " "), err
}

// migrate migrates the volume db to another node. It calls during while the task still writes.
func (n *node) migrate(ctx context.Context, to *node, during func()) (*migrate.Migration, error) {
	s, err := n.Begin(ctx, to.Host.ID(), migrate.Volume{Name: "db", Incarnation: 7})
	if err != nil || s.Foreign {
		return s, err
	}
	defer s.Close()
	if err := s.Precopy(ctx, func(string) {}); err != nil {
		return s, err
	}
	during()
	return s, s.Finish(ctx)
}

func TestThereAndBack(t *testing.T) {
	a, b := newPair(t)
	a.write(t, "rows", "1")
	a.write(t, "large", strings.Repeat("x", 3<<20))
	s, err := a.migrate(t.Context(), b, func() { a.write(t, "rows", "2") })
	testkit.Must(t, err)
	if got, want := b.read(t), "large=xxxxxxxx rows=2"; got != want || s.Incarnation != 7 {
		t.Errorf("the other node has %q of life %d, want %q of life 7", got, s.Incarnation, want)
	}
	s, err = a.migrate(t.Context(), b, func() { a.write(t, "rows", "3") }) // as if the first migration had never been recorded
	testkit.Must(t, err)
	if got, want := b.read(t), "large=xxxxxxxx rows=3"; got != want || s.Foreign {
		t.Errorf("the second time, the other node has %q, want %q", got, want)
	}
	b.write(t, "rows", "4")
	s, err = b.migrate(t.Context(), a, func() { b.write(t, "more", "5") })
	testkit.Must(t, err)
	if got, want := a.read(t), "large=xxxxxxxx more=5 rows=4"; got != want || s.Incarnation != 1 {
		t.Errorf("after the way back, the first node has %q of life %d, want %q of life 1", got, s.Incarnation, want)
	}
}

// TestOthersData has a volume of that name on the other node, which somebody has made or changed.
func TestOthersData(t *testing.T) {
	a, b := newPair(t)
	b.make(t)
	a.write(t, "rows", "a")
	check := func(want bool) {
		t.Helper()
		there, err := b.ForeignVolumes(t.Context(), []string{"db"})
		if err != nil || len(there) == 1 != want {
			t.Errorf("the other node says of its volume: %v, %v; want %t", there, err, want)
		}
	}
	check(false) // it is empty
	_, err := a.migrate(t.Context(), b, func() {})
	testkit.Must(t, err)
	check(false)
	b.write(t, "rows", "b")
	check(true)
	s, err := a.migrate(t.Context(), b, func() {})
	if err != nil || !s.Foreign || b.read(t) != "rows=b" {
		t.Errorf("a volume with other data has %q now (%v)", b.read(t), err)
	}
	rootless := errors.New("rootless")
	b.SetUnreadable(rootless)
	check(true) // nobody can say what is in it
	if _, err := b.ForeignVolumes(t.Context(), []string{"other"}); !errors.Is(err, rootless) {
		t.Errorf("a node that cannot read volumes says %v", err)
	}
}

// A task that comes back brings other data than it has left, for instance since it has started without them meanwhile.
func TestWhatWasLeftIsSetAside(t *testing.T) {
	a, b := newPair(t)
	a.write(t, "rows", "real")
	_, err := a.migrate(t.Context(), b, func() {})
	testkit.Must(t, err)
	b.write(t, "more", "added")
	_, err = b.migrate(t.Context(), a, func() {})
	testkit.Must(t, err)
	if lost, _ := a.LostVolumes(t.Context(), []string{"db.aside1"}); len(lost) == 0 {
		t.Error("a volume was set aside of which everything has come back")
	}
	testkit.Must(t, a.RemoveVolume(t.Context(), "db", 1))
	a.make(t)
	a.write(t, "rows", "new")
	_, err = a.migrate(t.Context(), b, func() {})
	testkit.Must(t, err)
	if kept, err := b.readOnce("db.aside1"); kept != "more=added rows=real" || b.read(t) != "rows=new" {
		t.Errorf("the volume has %q, and %q was set aside (%v); want the new data, and all earlier ones", b.read(t), kept, err)
	}
}

// A machine that was restored from a backup has old data without a fingerprint. Data that somebody has copied there are newer.
func TestSnapshotOfWhatWasLeftIsNotUsed(t *testing.T) {
	a, b := newPair(t)
	a.write(t, "rows", "present")
	b.make(t)
	b.write(t, "rows", "snapshot")
	b.left.Store(time.Now().Add(-time.Hour).UnixNano())
	if s, err := a.migrate(t.Context(), b, func() {}); err != nil || !s.Foreign {
		t.Errorf("data that were written after the tasks had left were replaced (%v)", err)
	}
	b.left.Store(time.Now().Add(time.Hour).UnixNano())
	_, err := a.migrate(t.Context(), b, func() {})
	testkit.Must(t, err)
	if kept, _ := b.readOnce("db.aside1"); b.read(t) != "rows=present" || kept != "rows=snapshot" {
		t.Errorf("the volume has %q, and %q was set aside; want the present data, and the snapshot", b.read(t), kept)
	}
}

func TestNothingCrossesAMount(t *testing.T) {
	a, b := newPair(t)
	archive, disk := filepath.Join(a.At("db"), "archive"), t.TempDir()
	testkit.Must(t, errors.Join(os.Mkdir(archive, 0o755), os.WriteFile(filepath.Join(disk, "old"), []byte("old"), 0o600)))
	dirtest.Bind(t, disk, archive)
	a.write(t, "rows", "1")
	_, err := a.migrate(t.Context(), b, func() {})
	testkit.Must(t, err)
	if _, err := os.Stat(filepath.Join(b.At("db"), "archive/old")); err == nil {
		t.Error("a file beyond a mount was moved")
	}
	if _, err = b.migrate(t.Context(), a, func() {}); err == nil || !strings.Contains(err.Error(), archive) {
		t.Errorf("the way back ends with %v, want an error that names the mount", err)
	}
	if got, _ := os.ReadFile(filepath.Join(archive, "old")); string(got) != "old" {
		t.Errorf("the file beyond the mount has %q", got)
	}
}

func TestWriterThere(t *testing.T) {
	a, b := newPair(t)
	a.write(t, "rows", "1")
	_, err := a.migrate(t.Context(), b, func() { b.SetWriters("someone") })
	if err == nil || !strings.Contains(err.Error(), "container someone is using") || b.read(t) != "" {
		t.Errorf("with a container that uses the volume: %v; it has %q", err, b.read(t))
	}
	a.SetWriters("backup")
	b.SetWriters()
	if _, err = a.migrate(t.Context(), b, func() {}); err == nil || !strings.Contains(err.Error(), "container backup is still writing") {
		t.Errorf("with a container that writes to the original: %v", err)
	}
}

// TestBroken interrupts the migration at random times. The receiver must have all data or none, and a later migration succeeds.
func TestBroken(t *testing.T) {
	testkit.Long(t)
	a, b := newPair(t)
	rng := rand.New(rand.NewPCG(1, 2))
	whole, broken := map[string]bool{"": true}, 0
	for i := range 25 {
		for f := range 10 {
			a.write(t, fmt.Sprint("file", f), fmt.Sprintf("%08d", i)+strings.Repeat("y", rng.IntN(1<<20)))
		}
		now := a.read(t)
		whole[now] = true
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(rng.Int64N(int64(400*time.Millisecond))))
		_, err := a.migrate(ctx, b, func() {})
		cancel()
		got := ""
		if lost, _ := b.LostVolumes(t.Context(), []string{"db"}); len(lost) == 0 {
			got = b.read(t)
		}
		if !whole[got] || err == nil && got != now {
			t.Fatalf("after transfer %d (%v) the other node has\n%s\nwant\n%s", i, err, got, now)
		}
		if err != nil {
			broken++
		}
	}
	if broken == 0 {
		t.Error("no transfer broke")
	}
	_, err := a.migrate(t.Context(), b, func() {})
	testkit.Must(t, err)
	if b.read(t) != a.read(t) {
		t.Errorf("in the end, the other node has\n%s\nwant\n%s", b.read(t), a.read(t))
	}
}
