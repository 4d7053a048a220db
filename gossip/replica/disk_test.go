package replica_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
)

// The data file may come from any release, and may be damaged.

// withChecksum puts the right checksum before b, which a fuzzer would never guess.
func withChecksum(b []byte) []byte {
	sum := crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))
	return append(binary.BigEndian.AppendUint32(nil, sum), b...)
}

func FuzzDiskRecord(f *testing.F) {
	good, err := replica.EncodeDisk(jobRecord("a", 1, 1, "n"))
	testkit.Must(f, err)
	f.Add([]byte("j/a"), good)
	f.Add([]byte("j/a"), good[4:])
	f.Add([]byte("j/b"), good[4:])
	f.Add([]byte("j/a"), good[:3])
	f.Add([]byte(""), []byte("\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, key, b []byte) {
		for _, b := range [][]byte{b, withChecksum(b)} {
			r, err := replica.DecodeRecord(key, b)
			if err != nil {
				continue
			}
			if r.Key != string(key) || r.Check() != nil {
				t.Fatalf("took %v under %q", r, key)
			}
			again, err := replica.EncodeDisk(r)
			testkit.Must(t, err)
			if r2, err := replica.DecodeRecord(key, again); err != nil || fmt.Sprint(r2) != fmt.Sprint(r) {
				t.Fatalf("%v becomes %v, %v", r, r2, err)
			}
		}
	})
}

// FuzzDiskMeta checks that a table works with any Meta that can be decoded.
func FuzzDiskMeta(f *testing.F) {
	good, err := replica.EncodeDisk(gossip.Meta{Floor: 5, LastSync: 6, Heard: map[string]int64{"x": 7}})
	testkit.Must(f, err)
	f.Add(good[4:])
	for _, b := range []string{"null", `{"floor":9223372036854775807}`, `{"heard":{"x":-1,"":0},"last_sync":-9223372036854775808}`,
		`{"heard":[]}`} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var m, again gossip.Meta
		if err := replica.DecodeDisk(withChecksum(b), &m); err != nil {
			return
		}
		tbl := gossip.NewTable(testRules)
		tbl.SetMeta(m)
		b, err := replica.EncodeDisk(tbl.Meta())
		testkit.Must(t, err)
		err = replica.DecodeDisk(b, &again)
		if m.Heard == nil {
			m.Heard = map[string]int64{}
		}
		if err != nil || !reflect.DeepEqual(again, m) {
			t.Errorf("%+v becomes %+v, %v", m, again, err)
		}
		tbl.Load(testStart, tombstoneOf(jobRecord("web", 7, 1, "n"), testStart, "n"), jobRecord("db", 7, 1, "n"))
		tbl.Expire(testStart, []gossip.Member{{ID: "x"}})
		if _, ok := tbl.Get("j/db"); !ok {
			t.Errorf("with %+v a job that nobody removed expires", m)
		}
	})
}

// FuzzAsideFile checks that any file of quarantined records is listed, and that what can be read of
// it can be written again.
func FuzzAsideFile(f *testing.F) {
	dir := f.TempDir()
	name, err := replica.WriteAside(dir, replica.Quarantine{
		Time: testStart, Peer: "p", Records: []gossip.Record{jobRecord("a", 1, 1, "n")}, Settled: []string{"j/b"},
	})
	testkit.Must(f, err)
	good := []byte(testkit.Read(f, name))
	f.Add(good)
	f.Add(good[:len(good)/2])
	for _, b := range []string{"", "null", `{"time":"0000-01-01T00:00:00-23:59","records":[{}]}`,
		`{"time":"` + strings.Repeat("0", 1000) + `"}`} {
		f.Add([]byte(b))
	}
	read := func(t *testing.T, b []byte) replica.Quarantine {
		testkit.Write(t, name, b)
		list, err := replica.ListQuarantines(dir)
		if err != nil || len(list) != 1 || list[0].File != name {
			t.Fatalf("got %v, %v, want one file", list, err)
		}
		return list[0]
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		a := read(t, b)
		if a.Damage != nil {
			if !strings.Contains(a.Damage.Error(), filepath.Base(name)) || len(a.Damage.Error()) > len(name)+400 ||
				a.Records != nil || a.Time.IsZero() {
				t.Errorf("%.80q is listed as %+v", b, a)
			}
			return
		}
		b, err := json.Marshal(a)
		if err != nil {
			t.Fatalf("%+v cannot be written again: %v", a, err)
		}
		if again := read(t, b); fmt.Sprint(again) != fmt.Sprint(a) {
			t.Errorf("%+v becomes %+v", a, again)
		}
	})
}
