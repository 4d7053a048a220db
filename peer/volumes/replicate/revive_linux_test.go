package replicate_test

import (
	"errors"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
)

// revive calls Revive twice for each volume, as a dry run and then the node's own check would.
func (n *node) revive(t *testing.T) {
	t.Helper()
	for range 2 {
		for _, name := range volumes {
			testkit.Must(t, n.Revive(t.Context(), name, replicate.PromoteOptions{}))
		}
	}
}

func TestReviveFillsEmptyVolumeAndKeepsNewerCopies(t *testing.T) {
	nodes := newNodes(t, 3)
	primary, older, newer := nodes[0], nodes[1], nodes[2]
	p2ptest.Connect(t, older.Host, newer.Host)
	primary.write(t, "db", "rows", "old")
	primary.settle(t, older, newer)
	primary.write(t, "db", "rows", "new")
	primary.settle(t, newer)

	older.revive(t)
	result, _ := older.Update(t.Context(), updateFor(newer))
	if got := result.Failed[newer.Host.ID()]; !errors.Is(got, replicate.ErrNewer) {
		t.Errorf("updating the newer copy: got %v, want %v", got, replicate.ErrNewer)
	}

	newer.promote(t)
	got := older.read(t, "db", "rows") + " " + newer.read(t, "db", "rows")
	if want := "old new"; got != want {
		t.Errorf("revived volume and newer copy: got %q, want %q", got, want)
	}
}

func TestReviveKeepsDataOfVolumeAndLocalCopy(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", "copied")
	primary.settle(t, b)
	b.write(t, "db", "rows", "local")

	b.revive(t)
	got := b.read(t, "db", "rows") + " " + b.read(t, "db.aside1", "rows")
	if want := "local copied"; got != want {
		t.Errorf("volume and set-aside copy: got %q, want %q", got, want)
	}
}
