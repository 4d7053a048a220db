package volumes_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// The copies are on n2 and n3.
func TestCompareWithCopies(t *testing.T) {
	type answers = map[api.NodeID]bool
	n2, n3 := nodetest.ID("n2"), nodetest.ID("n3")

	for name, tt := range map[string]struct {
		rounds   []answers // whether each copy is newer
		wantWait bool      // after the last round
	}{
		"no copy is newer":            {[]answers{{n2: false, n3: false}}, false},
		"one copy is newer":           {[]answers{{n2: false, n3: true}}, true},
		"no copy answers":             {[]answers{nil}, false},
		"the newer copy is silent":    {[]answers{{n3: true}, {n2: false}}, true},
		"the copy is no longer newer": {[]answers{{n3: true}, {n3: false}}, false},
	} {
		c := nodetest.NewPrimary(t, 2, nil)
		c.Pass(time.Minute)
		job := c.Table.Job("db")

		var outdated []string
		var why *reason.Reason
		for _, round := range tt.rounds {
			check := flow.New(func(f *flow.Flow) { outdated, why = c.Volumes.CompareWithCopies(f, &job.Spec, job.Slot(0)) })
			for e := check.Resume(nil, c.Now); e != nil; e = check.Resume(nil, c.Now) {
				e.(*effect.CompareCopies).IsNewer = round
			}
		}

		if (len(outdated) > 0) != tt.wantWait || why.Is(reason.VolumeBehind) != tt.wantWait {
			t.Errorf("%s: got the outdated volumes %q and the reason %q, want a wait: %t", name, outdated, why, tt.wantWait)
		}
	}
}
