package replicate_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// A history is a primary and a node with copies, whose volume db has had the rows 1, 2 and 3. The volume log is empty.
type history struct {
	primary, b *node
	times      []time.Time
}

func newHistory(t *testing.T, inHostDirs bool) history {
	t.Helper()
	var h history
	h.primary, h.b = newPair(t)
	h.b.Flat = inHostDirs

	rng := rand.New(rand.NewPCG(1, 0))
	for _, rows := range []string{"1", "2", "3"} {
		for range 30 {
			dirtest.Mutate(h.primary.At("db"), rng)
		}
		h.primary.write(t, "db", "rows", rows)
		h.times = append(h.times, h.primary.update(t, h.b).SnapshotTime)
	}
	h.primary.settle(t, h.b)
	return h
}

// inParent calls do with the parent directory of a volume.
func (n *node) inParent(t *testing.T, volume string, do func(*paths.Parent) error) {
	t.Helper()
	parent, err := paths.Open(n.At(volume))
	testkit.Must(t, err)
	defer parent.Close()
	testkit.Must(t, do(parent))
}

// uninstall moves the promoted files of db back into the copy's directory, where a crash in either direction can leave them.
func (n *node) uninstall(t *testing.T) {
	t.Helper()
	n.inParent(t, "db", func(p *paths.Parent) error {
		return p.Swap(p, filepath.Join(p.Sibling(paths.CopyDir), snapshot.DetachedTree))
	})
}

// reconnect has the primary connect again, and returns why it cannot update the copies.
func (h history) reconnect(t *testing.T) error {
	t.Helper()
	h.primary.restart(t)
	out, err := h.primary.Update(t.Context(), updateFor(h.b))
	return errors.Join(err, out.Failed[h.b.Host.ID()])
}

// wantIntact fails the test unless the copy restores each snapshot, follows the primary, and has set nothing aside.
func (h history) wantIntact(t *testing.T) {
	t.Helper()
	for i, at := range h.times {
		name := fmt.Sprint("restored", i)
		h.b.make(t, name)
		testkit.Must(t, h.b.Restore(t.Context(), "db", name, at))
		if got, want := h.b.read(t, name, "rows"), fmt.Sprint(i+1); got != want {
			t.Errorf("snapshot %d: got the rows %q, want %q", i, got, want)
		}
	}

	h.primary.write(t, "db", "rows", "4")
	testkit.Must(t, h.reconnect(t))
	h.b.wantPromoted(t, h.primary) // also verifies the checksums
	if got := h.b.read(t, "db.aside1", "rows"); got != "none" {
		t.Errorf("got the rows %q set aside, want none", got)
	}
}

func TestAbandonedFailoverLeavesCopyAsItWas(t *testing.T) {
	testkit.Long(t)
	for name, interrupt := range map[string]func(*testing.T, *node){
		"promoted":       func(t *testing.T, b *node) { b.promote(t) },
		"promoted twice": func(t *testing.T, b *node) { b.promote(t); b.promote(t) },
		"not promoted":   func(*testing.T, *node) {},
		"one volume of the group": func(t *testing.T, b *node) {
			_, err := b.Promote(t.Context(), []string{"db"})
			testkit.Must(t, err)
		},
		"not installed": func(t *testing.T, b *node) { b.promote(t); b.uninstall(t) },
		"some files linked": func(t *testing.T, b *node) {
			b.promote(t)
			b.uninstall(t)
			b.inParent(t, "db", func(p *paths.Parent) error {
				dir := filepath.Join(p.Name(), p.Sibling(paths.CopyDir))
				testkit.Must(t, os.Mkdir(filepath.Join(dir, "files"), 0o700))
				return os.Link(filepath.Join(dir, snapshot.DetachedTree, "rows"), filepath.Join(dir, "files", "1"))
			})
		},
	} {
		t.Run(name+", given up", func(t *testing.T) {
			h := newHistory(t, true)
			interrupt(t, h.b)
			testkit.Must(t, h.b.AbandonFailover(t.Context(), volumes))
			h.wantIntact(t)
		})
		t.Run(name+", crashed", func(t *testing.T) {
			h := newHistory(t, false)
			interrupt(t, h.b)
			testkit.Must(t, h.reconnect(t))
			h.wantIntact(t)
		})
	}
}

// On the disk, a failover that 0.9.0 has left looks like a promotion for another node.
func TestPromotionForAnotherNodeWaitsForItsRecord(t *testing.T) {
	h := newHistory(t, false)
	_, err := h.b.PromoteWith(t.Context(), volumes, replicate.PromoteOptions{})
	testkit.Must(t, err)
	h.b.promote(t)
	testkit.Must(t, h.b.AbandonFailover(t.Context(), volumes))

	err = h.reconnect(t)
	if got := h.b.read(t, "db", "rows"); got != "3" || !strings.Contains(fmt.Sprint(err), "becoming the primary") {
		t.Errorf("got the rows %q and %v, want 3 and a refusal", got, err)
	}

	h.b.ahead.Store(int64(11 * time.Minute))
	testkit.Must(t, h.reconnect(t))
	h.wantIntact(t)
}

func TestAbandonedFailoverKeepsVolumeThatMayBeUsed(t *testing.T) {
	testkit.Long(t)
	markSent := func(p *paths.Parent) error { return p.MarkTransferred(p.Data) }
	for name, use := range map[string]func(*testing.T, *node){
		"record is stored": func(_ *testing.T, b *node) { b.original.Store(true) },
		"container runs":   func(_ *testing.T, b *node) { b.SetWriters("other") },
		"file is written":  func(t *testing.T, b *node) { b.write(t, "db", "rows", "5") },
		"file is written and sent": func(t *testing.T, b *node) {
			dirtest.Age()
			b.write(t, "db", "rows", "5")
			b.inParent(t, "db", markSent)
		},
		"file is created and sent": func(t *testing.T, b *node) {
			b.write(t, "db", "more", "5")
			b.inParent(t, "db", markSent)
		},
		"another node asks too": func(t *testing.T, b *node) {
			_, err := b.PromoteWith(t.Context(), volumes, replicate.PromoteOptions{})
			testkit.Must(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newHistory(t, false).b
			b.promote(t)
			use(t, b)
			want := dirtest.Describe(t, b.At("db"))

			testkit.Must(t, b.AbandonFailover(t.Context(), volumes))
			if got := dirtest.Describe(t, b.At("db")); !maps.Equal(got, want) {
				t.Errorf("got the files %q, want %q", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
			}
		})
	}
}

// A crash can lose the record of a failover on its own node, after another node has received it.
func TestLateRecordOfAbandonedFailoverFindsTheData(t *testing.T) {
	for name, revert := range map[string]func(*testing.T, *node){
		"reverted":      func(t *testing.T, b *node) { testkit.Must(t, b.AbandonFailover(t.Context(), volumes)) },
		"half reverted": func(t *testing.T, b *node) { b.uninstall(t) },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(t, false)
			h.b.promote(t)
			revert(t, h.b)

			h.b.original.Store(true)
			h.b.revive(t)
			if got, want := dirtest.Describe(t, h.b.At("db")), dirtest.Describe(t, h.primary.At("db")); !maps.Equal(got, want) {
				t.Errorf("got the files %q, want %q", got, want)
			}
		})
	}
}
