package identity_test

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/identity"
)

func TestKept(t *testing.T) {
	log := testLog(t)
	dir := openDir(t, t.TempDir())
	want := identity.Settings{Cluster: "ours", Name: "n2", Advertised: presence.Advertised{
		Addr: netip.MustParseAddr("100.64.0.2"), Port: 8000, Interface: "wg0", Peer: "100.64.0.1", Reason: "--advertise"}}
	if got := dir.Settings("ours", "host", log); got != (identity.Settings{Cluster: "ours"}) {
		t.Errorf("a new directory keeps %+v, want nothing", got)
	}
	testkit.Must(t, dir.SetSettings(want))
	if got := dir.Settings("ours", "host", log); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := dir.Settings("theirs", "host", log); got != (identity.Settings{Cluster: "theirs"}) {
		t.Errorf("for another cluster the directory keeps %+v, want nothing", got)
	}
	path := filepath.Join(dir.Path, "node.json")
	for name, content := range map[string]string{
		"cut": `{"cluster":"ours","na`, "a bad name": `{"cluster":"ours","name":"a b"}`,
		"a bad port":    `{"cluster":"ours","advertised":{"port":-1}}`,
		"a bad address": `{"cluster":"ours","advertised":{"address":"nowhere"}}`,
	} {
		testkit.Write(t, path, content)
		if got := dir.Settings("ours", "host", log); got != (identity.Settings{Cluster: "ours"}) {
			t.Errorf("%s: got %+v, want nothing", name, got)
		}
	}
	testkit.Must(t, dir.Forget())
	if _, err := os.Stat(path); !os.IsNotExist(err) {
		t.Errorf("after Forget %s still exists: %v", path, err)
	}
}

// Older releases kept a node's name and address only in the table. A node that is upgraded finds
// them there.
func TestKeptOfAnOlderRelease(t *testing.T) {
	for address, want := range map[string]string{
		"100.64.0.2:7071": "100.64.0.2", "[2001:db8::2]:7071": "2001:db8::2",
		"127.0.0.1:7071": "invalid IP", // the node had no network when it wrote this
	} {
		log := testLog(t)
		dir := openDir(t, t.TempDir())
		m := &record.Member{ID: dir.ID, Name: "n2", Address: address, Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "w"}}
		record, err := m.Record(time.Now())
		testkit.Must(t, err)
		writeTable(t, dir, replica.Batch{Put: []gossip.Record{record}})
		if got := dir.Settings("ours", "host", log); got.Advertised.Addr.String() != want || got.Name != "n2" {
			t.Errorf("the table has n2 at %s: got %s at %s, want n2 at %s", address, got.Name, got.Advertised.Addr, want)
		}
		if got := dir.Settings("ours", "n2", log); got.Name != "" {
			t.Errorf("the name is the default, that of the machine: got %q, want none", got.Name)
		}
		testkit.Must(t, dir.Close())
	}
}

// testLog returns a logger whose output is shown if the test fails.
func testLog(t *testing.T) logrus.FieldLogger {
	log := logrus.New()
	log.SetOutput(t.Output())
	return log
}
