package replica_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	bolt "go.etcd.io/bbolt"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
)

func testLog(t testing.TB) logrus.FieldLogger {
	log := logrus.New()
	log.SetOutput(t.Output())
	log.SetLevel(logrus.DebugLevel)
	return log
}

func tablePath(t testing.TB) string { return filepath.Join(t.TempDir(), "table.db") }

func openStore(t testing.TB, path string) (*replica.Store, []gossip.Record, gossip.Meta) {
	t.Helper()
	s, recs, meta, err := replica.OpenStore(path, testLog(t))
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	t.Cleanup(func() { s.Close() })
	return s, recs, meta
}

// run calls f until the test ends or stop is called, which returns the error of f.
func run(t testing.TB, f func(context.Context) error) (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- f(ctx) }()
	stop = sync.OnceValue(func() error { cancel(); return <-done })
	t.Cleanup(func() { stop() })
	return stop
}

// closedStore returns the path of a new file to which these batches were written, one by one.
func closedStore(t *testing.T, batches ...replica.Batch) string {
	t.Helper()
	path := tablePath(t)
	s, _, _ := openStore(t, path)
	run(t, s.Run)
	for _, b := range batches {
		testkit.Must(t, s.Commit(b)(t.Context()))
	}
	testkit.Must(t, s.Close())
	return path
}

func TestStoreKeepsWhatWasCommitted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "deep", "table.db")
	s, recs, _ := openStore(t, path)
	if len(recs) != 0 {
		t.Fatalf("a new file has %v", recs)
	}
	stop := run(t, s.Run)
	a, b, c := jobRecord("a", 1, 1, "n"), jobRecord("b", 1, 1, "n"), tombstoneOf(jobRecord("c", 1, 1, "n"), testStart, "n")
	meta := gossip.Meta{Floor: 5, LastSync: 6, Heard: map[string]int64{"x": 7}}
	s.Commit(replica.Batch{Put: []gossip.Record{a, b}})
	wait := s.Commit(replica.Batch{
		Delete: []string{"j/a"}, Put: []gossip.Record{c}, Meta: &meta,
		Values: map[string][]byte{"book": []byte("1"), "gone": nil},
	})
	if err := wait(t.Context()); err != nil {
		t.Fatalf("commit: %v", err)
	}
	s.Commit(replica.Batch{Put: []gossip.Record{a}}) // no caller waits, so the end of Run writes it
	if err := stop(); err != nil {
		t.Fatalf("run: %v", err)
	}
	s.Close()
	if err := s.Commit(replica.Batch{Put: []gossip.Record{a}})(t.Context()); !errors.Is(err, replica.ErrClosed) {
		t.Errorf("commit after Close: %v, want ErrClosed", err)
	}
	s, recs, got := openStore(t, path)
	if want := []gossip.Record{a, b, c}; !reflect.DeepEqual(recs, want) {
		t.Errorf("records %v, want %v", recs, want)
	}
	if !reflect.DeepEqual(got, meta) {
		t.Errorf("meta %v, want %v", got, meta)
	}
	if v := s.Value("book"); string(v) != "1" {
		t.Errorf("value %q, want 1", v)
	}
}

func TestStoreCommitsLazilyByItself(t *testing.T) {
	s, _, _ := openStore(t, tablePath(t))
	run(t, s.Run)
	s.Commit(replica.Batch{Put: []gossip.Record{jobRecord("a", 1, 1, "n")}})
	testkit.Await(t, "a write for which nobody waits", func() bool { return !s.Pending() })
}

func TestStoreInUse(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		path := tablePath(t)
		openStore(t, path)
		start := time.Now()
		_, _, _, err := replica.OpenStore(path, testLog(t))
		if !errors.Is(err, replica.ErrInUse) || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "--data-dir") {
			t.Errorf("second open: %v, want ErrInUse with the path and what to do", err)
		}
		if d := time.Since(start); d > 10*time.Second {
			t.Errorf("it took %v, want about a second", d)
		}
	})
}

// The file is cut off where it has only free pages. All records could still be read, but the file
// is damaged.
func TestStoreCutInFreePages(t *testing.T) {
	gone := replica.Batch{}
	for _, r := range manyRecords(2000) {
		gone.Delete = append(gone.Delete, r.Key)
	}
	path := closedStore(t, []replica.Batch{{Put: manyRecords(2000)}, gone, {Put: manyRecords(1)}, {Put: manyRecords(2)}}...)
	whole := testkit.Read(t, path)
	testkit.Write(t, path, whole[:len(whole)/2])
	if _, _, _, err := replica.OpenStore(path, testLog(t)); !errors.Is(err, replica.ErrCorrupt) {
		t.Errorf("open: %v, want ErrCorrupt", err)
	}
}

func TestStoreDamaged(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"not a table": func([]byte) []byte { return []byte(strings.Repeat("hello\n", 5000)) },
		"short":       func(b []byte) []byte { return b[:100] },
		"truncated":   func(b []byte) []byte { return b[:3*os.Getpagesize()] },
		"cut by half": func(b []byte) []byte { return b[:len(b)/2] },
		"a page garbled": func(b []byte) []byte {
			for i := 2 * os.Getpagesize(); i < len(b); i++ {
				b[i] = 0xa5
			}
			return b
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := closedStore(t, replica.Batch{Put: manyRecords(2000)})
			testkit.Write(t, path, damage([]byte(testkit.Read(t, path))))
			_, _, _, err := replica.OpenStore(path, testLog(t))
			if !errors.Is(err, replica.ErrCorrupt) || !strings.Contains(err.Error(), path) {
				t.Fatalf("open: %v, want ErrCorrupt with the path", err)
			}
			for _, inside := range []string{"runtime error", "nil pointer", "panic", "assertion", "index out of", "0x"} {
				if strings.Contains(err.Error(), inside) {
					t.Errorf("open: %v, which tells the user of %q", err, inside)
				}
			}
			testkit.Must(t, os.Rename(path, path+".bad"))
			openStore(t, path) // fails if the damaged file is still locked
		})
	}
}

func TestStoreNotAllowed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	testkit.Write(t, path, "")
	_, _, _, err := replica.OpenStore(filepath.Join(path, "table.db"), testLog(t))
	if err == nil || errors.Is(err, replica.ErrCorrupt) || !strings.Contains(err.Error(), path) {
		t.Errorf("open below a file: %v, want an error with the path that is not ErrCorrupt", err)
	}
}

func TestStoreOtherFormat(t *testing.T) {
	path := closedStore(t)
	editStore(t, path, "meta", "format", []byte("orch-table/9"))
	_, _, _, err := replica.OpenStore(path, testLog(t))
	if err == nil || errors.Is(err, replica.ErrCorrupt) || !strings.Contains(err.Error(), "orch-table/9") {
		t.Errorf("open: %v, want an error about the format, not damage", err)
	}
}

func editStore(t *testing.T, path, bucket, key string, value []byte) (old []byte) {
	t.Helper()
	db, err := bolt.Open(path, 0o600, nil)
	testkit.Must(t, err)
	defer db.Close()
	err = db.Update(func(tx *bolt.Tx) error {
		old = append(old, tx.Bucket([]byte(bucket)).Get([]byte(key))...)
		if value == nil {
			return nil
		}
		return tx.Bucket([]byte(bucket)).Put([]byte(key), value)
	})
	testkit.Must(t, err)
	return old
}

func TestStoreQuarantinesWhatItCannotRead(t *testing.T) {
	path := closedStore(t, replica.Batch{Put: []gossip.Record{jobRecord("a", 1, 1, "n"), jobRecord("b", 1, 1, "n")}})
	bad := editStore(t, path, "records", "j/b", nil)
	bad[len(bad)-3] ^= 1
	editStore(t, path, "records", "j/b", bad)
	s, recs, _ := openStore(t, path)
	if len(recs) != 1 || recs[0].Key != "j/a" {
		t.Errorf("records %v, want j/a alone", recs)
	}
	s.Close()
	if got := editStore(t, path, "quarantine", "j/b", nil); !reflect.DeepEqual(got, bad) {
		t.Errorf("quarantine has %q, want %q", got, bad)
	}
	if got := editStore(t, path, "records", "j/b", nil); got != nil {
		t.Errorf("the records still have %q", got)
	}
	s, _, _ = openStore(t, path)
	s.Close()
	if got := editStore(t, path, "quarantine", "j/b", nil); got != nil {
		t.Errorf("after the next start, quarantine still has %q", got)
	}
}

func TestAsideFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "aside")
	if got, err := replica.ListQuarantines(dir); err != nil || len(got) != 0 {
		t.Errorf("no directory: %v, %v", got, err)
	}
	recs := []gossip.Record{jobRecord("a", 1, 1, "n"), jobRecord("b", 1, 1, "n")}
	for range 2 { // both with the same time
		if _, err := replica.WriteAside(dir, replica.Quarantine{Time: testStart, Peer: "p", Records: recs}); err != nil {
			t.Fatal(err)
		}
	}
	got, err := replica.ListQuarantines(dir)
	if err != nil || len(got) != 2 {
		t.Fatalf("list: %v, %v, want two files", got, err)
	}
	for _, a := range got {
		if !a.Time.Equal(testStart) || a.Peer != "p" || !reflect.DeepEqual(a.Records, recs) {
			t.Errorf("read %+v", a)
		}
	}

	testkit.Must(t, errors.Join(got[1].Drop(func(r gossip.Record) bool { return r.Key == "j/a" }),
		os.WriteFile(got[0].File, []byte(`{"records": [`), 0o600)))
	got, err = replica.ListQuarantines(dir)
	if err != nil || len(got) != 2 {
		t.Fatalf("list: %v, %v, want two files", got, err)
	}
	left, damaged := got[0], got[1] // a damaged file is sorted by the time of its last change
	if !reflect.DeepEqual(left.Records, recs[1:]) || left.Damage != nil {
		t.Errorf("without j/a: %+v", left)
	}
	if damaged.Damage == nil || !strings.Contains(damaged.Damage.Error(), damaged.File) || damaged.Records != nil || damaged.Time.IsZero() {
		t.Errorf("damaged: %+v", damaged)
	}
	if half, err := filepath.Glob(filepath.Join(dir, ".new-*")); err != nil || len(half) != 0 {
		t.Errorf("files half written: %v, %v", half, err)
	}
}

func BenchmarkCommit100Waiters(b *testing.B) {
	s, _, _ := openStore(b, tablePath(b))
	run(b, s.Run)
	epoch := uint64(0)
	for b.Loop() {
		epoch++
		var wg sync.WaitGroup
		for i := range 100 {
			wg.Go(func() {
				if err := s.Commit(replica.Batch{Put: []gossip.Record{slotRecord("web", 7, i, epoch, "n1")}})(b.Context()); err != nil {
					b.Error(err)
				}
			})
		}
		wg.Wait()
	}
}

// What was removed cannot be read in the file any more, and what is left is whole.
func TestStoreForgetsWhatWasRemoved(t *testing.T) {
	path := tablePath(t)
	s, _, _ := openStore(t, path)
	stop := run(t, s.Run)
	stays := gossip.Record{Key: "s/stays", Value: []byte("stays-here"), Stamp: gossip.Stamp{Major: 1, Writer: "w"}}
	gone := gossip.Record{Key: "s/gone", Value: []byte(strings.Repeat("hunter2 ", 10_000)), Stamp: gossip.Stamp{Major: 1, Writer: "w"}}
	testkit.Must(t, s.Commit(replica.Batch{Put: []gossip.Record{stays, gone}})(t.Context()))
	gone.Value, gone.Removed, gone.Stamp.Minor = nil, true, 1
	testkit.Must(t, s.Commit(replica.Batch{Put: []gossip.Record{gone}})(t.Context()))
	inBase64 := "aHVudGVyMi" // records are JSON
	if !strings.Contains(testkit.Read(t, path), inBase64) {
		t.Fatal("the value was never in the file, so this test shows nothing")
	}
	testkit.Must(t, stop())
	testkit.Must(t, s.Close())
	if strings.Contains(testkit.Read(t, path), inBase64) {
		t.Error("the removed value is still in the file")
	}
	_, recs, _ := openStore(t, path)
	if len(recs) != 2 || !reflect.DeepEqual(recs[1], stays) {
		t.Errorf("after that, the file has %v, want both records", recs)
	}
}
