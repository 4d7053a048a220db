package fence

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestLeaseIsOverwrittenOnlyAfterHandover(t *testing.T) {
	for agentAge, wantInPlace := range map[time.Duration]bool{0: false, handoverTime: true} {
		w := New(t.TempDir())
		w.created = w.created.Add(-agentAge)
		path := filepath.Join(w.folder, "db")
		testkit.Must(t, w.writeLeases([]Container{{ID: "db"}}, time.Now()))

		// The content first grows, and then shrinks.
		for i, cgroup := range []string{"/a/cgroup/with/a/long/name", "/short"} {
			before, err := os.Stat(path)
			testkit.Must(t, err)
			old, _ := readLease(path)

			want := Container{ID: "db", V2: cgroup}
			testkit.Must(t, w.writeLeases([]Container{want}, time.Now().Add(time.Duration(i+1)*time.Hour)))

			after, err := os.Stat(path)
			testkit.Must(t, err)
			if got := os.SameFile(before, after); got != wantInPlace {
				t.Errorf("after %v: written in place: got %t, want %t", agentAge, got, wantInPlace)
			}
			if got, ok := readLease(path); !ok || got.Container != want || got.Until < old.Until+time.Hour/2 {
				t.Errorf("after %v: got %+v, want %+v until an hour after %v", agentAge, got, want, old.Until)
			}
		}
	}
}

// A lease is not synced, so a power cut can leave only a part of it.
func TestTruncatedLeaseIsRenewed(t *testing.T) {
	w := New(t.TempDir())
	w.created = w.created.Add(-handoverTime)
	testkit.Write(t, filepath.Join(w.folder, "db"), `{"container":{"id":"db","v2":"/old"},"until":12`)
	if known, _ := w.Known([]string{"db"}); len(known) > 0 || anyWork(w.folder) {
		t.Errorf("got the leases %v, want none", known)
	}

	want := Container{ID: "db", V2: "/new"}
	testkit.Must(t, w.writeLeases([]Container{want}, time.Now().Add(time.Hour)))
	if got := leasesIn(w.folder); len(got) != 1 || got[0].Container != want {
		t.Errorf("got %v, want a lease for %v", got, want)
	}
}
