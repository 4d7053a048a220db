package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
)

func TestSilentCoordinatorIsPassedOver(t *testing.T) {
	for name, tt := range map[string]struct {
		silentFor time.Duration
		edit      func(*api.Job)
		want      bool
	}{
		"a stateless service": {2 * time.Second, func(*api.Job) {}, true},
		"a brief silence":     {time.Second, func(*api.Job) {}, false},
		"stop-first":          {2 * time.Second, func(j *api.Job) { j.Update.Order = api.StopFirst }, false},
		"a batch job":         {2 * time.Second, func(j *api.Job) { j.Type = api.BatchJob }, false},
	} {
		w := newPlanWorld()
		tt.edit(&w.job.Spec)
		w.Nodes[w.Self].SilentSince = w.Now.Add(-tt.silentFor)
		w.Self = w.owner[0]
		w.die(2)

		isAuction := func(a action.Action) bool {
			_, ok := a.(action.Auction)
			return ok
		}
		if got := slices.ContainsFunc(w.plan(), isAuction); got != tt.want {
			t.Errorf("%s: the second rank holds an auction: %t, want %t", name, got, tt.want)
		}
	}
}
