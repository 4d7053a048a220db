package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/identity"
)

// dataDir returns a data directory with the cluster of [example], and its table, which stays open and locked as under an agent.
func dataDir(t *testing.T) (*identity.Dir, *replica.Store) {
	t.Helper()
	dir, err := identity.Open(testkit.MemoryDir(t))
	testkit.Must(t, err)
	testkit.Must(t, dir.SetSecret(earlierKey))
	testkit.Must(t, dir.SetSecret(oldKey))
	store, _, _, err := replica.OpenStore(dir.File(identity.Table), testkit.Quiet())
	testkit.Must(t, err)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- store.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		testkit.Must(t, <-ended)
		testkit.Must(t, store.Close())
		testkit.Must(t, dir.Close())
	})
	testkit.Must(t, store.Commit(replica.Batch{Put: example(t).Records, Meta: &gossip.Meta{LastSync: then.UnixMilli()}})(ctx))
	return dir, store
}

func TestTake(t *testing.T) {
	dir, _ := dataDir(t)
	b, at, err := Take(t.Context(), dir.Path, "0.4.0", now)
	testkit.Must(t, err)
	checkExample(t, b)
	if !at.Equal(then) {
		t.Errorf("the last sync: got %v, want %v", at, then)
	}
}

// TestTakeDuringWrites rewrites many records in each transaction. A backup must have all of them from the same one.
func TestTakeDuringWrites(t *testing.T) {
	dir, store := dataDir(t)
	write := func(version uint64) error {
		var batch replica.Batch
		for i := range 40 {
			stamp := gossip.Stamp{Major: version, Writer: "w"}
			batch.Put = append(batch.Put, gossip.Record{Key: fmt.Sprint("y/", i), Value: make([]byte, 1000+version%7*500), Stamp: stamp})
		}
		return store.Commit(batch)(t.Context())
	}
	testkit.Must(t, write(1))
	written := make(chan error, 1)
	go func() {
		var err error
		for version := uint64(2); version < 100 && err == nil; version++ {
			err = write(version)
		}
		written <- err
	}()
	for more := true; more; more = len(written) == 0 {
		b, _, err := Take(t.Context(), dir.Path, "", now)
		testkit.Must(t, err)
		got := slices.DeleteFunc(b.Records, func(r gossip.Record) bool { return !strings.HasPrefix(r.Key, "y/") })
		if len(got) != 40 || slices.ContainsFunc(got, func(r gossip.Record) bool { return r.Stamp != got[0].Stamp }) {
			t.Errorf("got %d records, or those of several transactions, want 40 of one", len(got))
		}
	}
	testkit.Must(t, <-written)
}

func TestTakeRefuses(t *testing.T) {
	for _, c := range []struct {
		file, content string // the file is replaced, or removed if content is "-"
		want          string
	}{
		{"secret", "-", "no cluster found"},
		{identity.Table, "-", "is lost"},
		{identity.Table, "", "is lost"},
		{identity.Table, strings.Repeat("junk", 10000), "is lost"},
		{identity.TableLost, "", "has not been recovered from another node"},
		{"table.former", "", "has not synced"},
		{"clone", "", "is a clone"},
	} {
		dir, _ := dataDir(t)
		testkit.Must(t, os.RemoveAll(dir.File(c.file)))
		if c.content != "-" {
			testkit.Write(t, dir.File(c.file), c.content)
		}
		if _, _, err := Take(t.Context(), dir.Path, "", now); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s with %.10q: got %v, want %q", c.file, c.content, err, c.want)
		}
	}
}

func TestTakeRefusesANewTable(t *testing.T) {
	dir, _ := dataDir(t)
	testkit.Must(t, os.Remove(dir.File(identity.Table)))
	testkit.Must(t, replica.WriteStore(dir.File(identity.Table), nil, testkit.Quiet()))
	if _, _, err := Take(t.Context(), dir.Path, "", now); !strings.Contains(fmt.Sprint(err), "has not synced") {
		t.Errorf("got %v, want that the node has not synced", err)
	}
}

func TestSaveReplacesOnlyABackupOfItsCluster(t *testing.T) {
	b, other := example(t), &Backup{Tokens: []string{newKey.Token()}}
	for _, c := range []struct{ old, want string }{
		{"", "<nil>"},
		{string(encoded(t, b, "")), "<nil>"},
		{string(encoded(t, b, "sesame")), "<nil>"},
		{string(encoded(t, b, "")[:100]), "<nil>"},
		{string(encoded(t, other, "sesame")), "another cluster"},
		{string(encoded(t, b, "barley")), "passphrase is wrong"},
		{"my notes", "not a backup"},
	} {
		dir := testkit.MemoryDir(t)
		path := filepath.Join(dir, "file")
		testkit.Write(t, path, c.old)
		testkit.Must(t, os.Chmod(path, 0o644))
		_, err := Save(path, b, "sesame", true)
		info, _ := os.Stat(path)
		switch kept := testkit.Read(t, path) == c.old; {
		case !strings.Contains(fmt.Sprint(err), c.want), kept != (err != nil):
			t.Errorf("over %.20q: got %v and kept %t, want %s", c.old, err, kept, c.want)
		case err == nil && info.Mode() != 0o600, len(testkit.Names(t, dir)) != 1:
			t.Errorf("got mode %v and the files %q, want 0600 and one file", info.Mode(), testkit.Names(t, dir))
		}
	}
	if _, err := Save(testkit.MemoryDir(t), b, "", true); !strings.Contains(fmt.Sprint(err), "not a regular file") {
		t.Errorf("over a directory: got %v, want a refusal", err)
	}
}

func TestRestoreNeedsAnEmptyDirectory(t *testing.T) {
	path := filepath.Join(testkit.MemoryDir(t), "orch")
	cluster, _, err := Restore(path, example(t), now)
	testkit.Must(t, err)
	b, _, err := Take(t.Context(), path, "", now)
	testkit.Must(t, err)
	if b.Cluster() != cluster || cluster == oldKey.ClusterID() || len(b.Tokens) != 1 {
		t.Errorf("got cluster %s with %d keys, want the new one %s with one", b.Cluster(), len(b.Tokens), cluster)
	}
	table := testkit.Read(t, filepath.Join(path, identity.Table))
	_, _, err = Restore(path, example(t), now)
	if !strings.Contains(fmt.Sprint(err), "not empty") || testkit.Read(t, filepath.Join(path, identity.Table)) != table {
		t.Errorf("a second restore: got %v, want a refusal that changes nothing", err)
	}
}
