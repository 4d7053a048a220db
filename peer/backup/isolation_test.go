package backup

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestRestoredClusterKeepsItsIsolation(t *testing.T) {
	for _, want := range []bool{false, true} {
		b := example(t)
		r, err := (&record.Isolation{Isolated: want, Stamp: record.Writer("w").FirstStamp(1)}).Record(then)
		testkit.Must(t, err)
		b.Records = append(b.Records, r)
		recs, _, err := Rebuild(b, Founder{Node: first, Seal: newKey.Seal, Now: now})
		testkit.Must(t, err)
		x := index.New(first, now, time.LoadLocation, testkit.Quiet())
		for _, r := range recs {
			x.Apply(r, now)
		}
		if got := x.Isolation.Isolated; got != want {
			t.Errorf("got isolated %t, want %t", got, want)
		}
	}
}
