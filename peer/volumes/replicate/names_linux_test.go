package replicate

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

func TestOnlyNamesThatChangeAreSent(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	testkit.Must(t, err)
	defer root.Close()
	l := &volumeGroup{sources: []*dirsync.Source{dirsync.NewStoreSource(root, dirsync.State{})}}
	snapshotTime := func(file, content string) func(*remote) message {
		testkit.Write(t, filepath.Join(dir, file), content)
		_, err := l.sources[0].Round(true, func(dirsync.Step) error { return nil })
		testkit.Must(t, err)
		return l.entriesMessage()
	}
	node := func() *remote { return &remote{ids: []*dirsync.IDMap{{}}} }
	known := node()
	testkit.Write(t, filepath.Join(dir, "still"), "1")
	first := snapshotTime("busy", "1")
	first(known)
	next := snapshotTime("busy", "22")
	if m := next(known); m.Names != nil || !slices.Equal(slices.Sorted(maps.Keys(m.Changes[0])), []string{"busy"}) {
		t.Errorf("a node that has the names: got %+v, want only the change of busy", m)
	}
	if m := next(node()); m.Changes != nil || len(m.Names[0]) != 3 {
		t.Errorf("a new node: got %+v, want all 3 names", m)
	}
}
