package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// showRuns adds to the status of a job with a schedule what is known of its next run.
func showRuns(w *world.World, j *record.Job, s *api.Status) {
	if j.Removed || j.Stopped || j.Due.IsZero() {
		return
	}
	s.NextRun, s.SkippedRun = record.TimeOrNil(j.Due), record.TimeOrNil(j.Timer.Skipped)
	switch {
	case !j.Lifecycle().AtMostOnce:
	case w.IsDue(j) && !w.Node(j.Awarder.Node).IsAwarderOf(j):
		s.Reason = reason.New(reason.RunsAwarderAway, w.NameOf(j.Awarder.Node)).String()
	case j.Awarder.Node == w.Self && w.Clock == world.ClockWrong:
		s.Reason = reason.New(reason.RunsClockWrong, w.NameOf(w.Self)).String()
	}
}
