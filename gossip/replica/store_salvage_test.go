package replica_test

import (
	"bytes"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
)

// A file without its head gives back all records in their last versions, but for one that is damaged itself.
func TestSalvage(t *testing.T) {
	version := func(key string, minor uint64, size int) gossip.Record {
		return gossip.Record{
			Key: key, Value: bytes.Repeat([]byte("v"), size), Stamp: gossip.Stamp{Major: 1, Minor: minor, Writer: "w"}, Time: 1,
		}
	}
	want := []gossip.Record{version("j/changed", 2, 10), version("j/large", 1, 20_000), version("j/small", 1, 10)}
	first := []gossip.Record{version("j/changed", 1, 10), version("j/damaged", 1, 10), want[1], want[2]}
	file := []byte(testkit.Read(t, closedStore(t, replica.Batch{Put: first}, replica.Batch{Put: want[:1]})))
	clear(file[:2*os.Getpagesize()])
	got := replica.Salvage(bytes.ReplaceAll(file, []byte(`"j/damaged"`), []byte(`"j/damages"`)))
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
	path := tablePath(t)
	testkit.Must(t, replica.WriteStore(path, got, testLog(t)))
	_, got, _ = openStore(t, path)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the new file has %v, want %v", got, want)
	}
}

func FuzzSalvage(f *testing.F) {
	f.Add([]byte(`{"k":"j/web"}`))
	f.Add([]byte(`1234{"k":"j/web","s":{"k":"j/api"}}{"k":"`))
	f.Fuzz(func(t *testing.T, file []byte) {
		got := replica.Salvage(file)
		bad := slices.ContainsFunc(got, func(r gossip.Record) bool { return r.Check() != nil })
		if bad || !slices.IsSortedFunc(got, func(a, b gossip.Record) int { return strings.Compare(a.Key, b.Key) }) {
			t.Errorf("got %v, want valid records by key", got)
		}
	})
}
