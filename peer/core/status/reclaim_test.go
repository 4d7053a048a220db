package status_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// A node that receives no gossip counts as failed, but connects to the others and takes its task back.
func TestReclaimAheadOfGossipTakesConnections(t *testing.T) {
	const liveNode, failedNode = "b", "c"
	for name, tt := range map[string]struct {
		age     time.Duration
		sibling bool
		want    bool
	}{
		"just reclaimed":        {want: true},
		"never confirmed":       {age: 10 * time.Second},
		"another task is ready": {sibling: true},
	} {
		s := nodetest.NewServiceNode(t, time.Now())
		job := s.AddJob("site", "", func(j *api.Job) { j.Replicas = 2 })
		s.Runs(job, failedNode, func(a *record.Assignment) { a.SetAuctionReason(reason.New(reason.RanAllAlong, liveNode)) })
		if tt.sibling {
			s.Runs(job, liveNode, func(a *record.Assignment) { a.Key = job.Slot(1) })
		}

		w := s.World(s.Now.Add(tt.age))
		service, err := api.FindService(status.Services(w), "site")
		if err != nil || service.Tasks[0].Ready != tt.want {
			t.Errorf("%s: got %+v, %v, want the first task ready: %t", name, service.Tasks, err, tt.want)
		}
	}
}
