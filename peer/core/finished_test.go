package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A task that finishes while its node is silent stays finished, although it has got a spare.
func TestFinishedTaskWinsOverSpare(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*healing)
		want   bool
	}{
		{"the exit is not recorded yet", func(*healing) {}, true},
		{"the exit is recorded", func(h *healing) { h.mine.State, h.mine.NoRestart = api.Stopped, true }, true},
		{"a crash without restarts", func(h *healing) { h.held.ExitCode, h.spec.Restart.Policy = 1, "no" }, true},
		{"a crash", func(h *healing) { h.held.ExitCode = 1 }, false},
		{"a service that always restarts", func(h *healing) { h.spec.Restart.Policy = "always" }, false},
		{"an interruption", func(h *healing) { h.held.Interrupted = true }, false},
		{"an old spare", func(h *healing) { h.other.AcceptedAt = h.Now.Add(-time.Minute) }, false},
		{"a partition", func(h *healing) { h.other.AuctionKind = reason.KindOwnerFailed("n1") }, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHealing(t)
			h.spec.Restart.Policy = "on-failure"
			h.held.State = runtime.Exited
			h.other.AuctionKind = reason.KindSpare
			h.other.AcceptedAt = h.Now
			tt.change(h)

			h.prepare()
			h.hearOther()
			task := h.Table.Slot(h.mine.Key)
			if reclaimed := task.Owner() == h.mine.Owner(); reclaimed != tt.want || task.NoRestart != tt.want {
				t.Errorf("reclaimed and finished: got %v and %v, want both %v", reclaimed, task.NoRestart, tt.want)
			}
		})
	}
}

// A spare stops when the original has finished. The old instance of a move keeps serving.
func TestSpareOfFinishedTaskStops(t *testing.T) {
	for kind, want := range map[reason.Kind]bool{reason.KindReclaimed: true, "": false} {
		h := newHealing(t)
		h.other.State = api.Stopped
		h.other.NoRestart = true
		h.other.AuctionKind = kind

		h.prepare()
		if got := containsStop(h.hearOther()); got != want {
			t.Errorf("beside a finished attempt of kind %q, the container is stopped: got %v, want %v", kind, got, want)
		}
	}
}

// A node refuses the slot of a finished task, unless the job has changed since.
func TestAwardOfFinishedTask(t *testing.T) {
	for changed, want := range map[bool]int{false: 0, true: 1} {
		s := nodetest.New(t)
		jobRecord := nodetest.Put(t, s.Core, s.Replica, nodetest.Replacing(func(j *api.Job) { j.Restart.Policy = "no" })(s.Core), s.Now)
		job := s.Table.Job("web")
		finished := record.Assignment{
			State: api.Stopped, NoRestart: true, Hash: job.Hash,
			Key: job.Slot(0), Stamp: gossip.Stamp{Major: 2, Mid: "b", Writer: "b.b1"},
		}
		if changed {
			finished.Hash = "earlier"
		}
		nodetest.Learn(t, s.Core, s.Replica, &finished, s.Now)

		award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 3}}}
		accepted, refusals := s.Bidder.Accept("b", award, jobRecord, nil, s.Now)
		if got := len(accepted); got != want {
			t.Errorf("job changed %v: got %d accepted slots, want %d; refusal: %+v", changed, got, want, refusals[0])
		}
	}
}
