package snapshot_test

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

func TestIdleLedgerIsWrittenHourly(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		r := newRig(t)
		r.log()
		r.log()
		r.idle(time.Hour)

		path := filepath.Join(r.dir, "ledger")
		writes := 0
		for range 150 {
			before := testkit.Read(t, path)
			r.idle(time.Minute)
			if testkit.Read(t, path) != before {
				writes++
			}
		}
		if writes != 2 {
			t.Errorf("got %d writes in 150 minutes, want 2", writes)
		}
	})
}

// Each restart loses the time since the ledger was written. Snapshots then expire a little later, and never early.
func TestIdleSnapshotsAgeAcrossRestarts(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		r := newRig(t)
		first := r.log()
		r.log()

		for days := 1; days <= 9; days++ {
			snapshot.NewProcess(t)
			r.idle(time.Minute)
			r.idle(23 * time.Hour)
			r.idle(58 * time.Minute)
			if got, want := slices.ContainsFunc(r.snapshots(), first.Equal), days <= 8; got != want {
				t.Errorf("the snapshot exists on day %d: got %t, want %t", days, got, want)
			}
		}
	})
}
