package alerts

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	stallAfter       = time.Hour // the queue is stuck if no batch task starts or exits for this long
	maxWaitingAlerts = 10        // above this number, the alerts about waiting batch jobs are merged
	minPreemptions   = 3         // the length of a series of preemptions that raises an alert
)

// batchQueue distinguishes batch tasks that are waiting their turn from tasks that are stuck. It reads the table on first use.
type batchQueue struct {
	w       *world.World
	moves   bool                         // the queue is making progress
	lasting map[api.NodeID]api.Resources // what services have reserved; nil until the table was read
}

// willServe reports whether an unplaced slot can be expected to run eventually: it is only waiting for other batch tasks to finish, and the
// queue is making progress.
func (q *batchQueue) willServe(j *record.Job, k record.SlotKey) bool {
	w := q.w
	if capacity.ClassOf(&j.Spec) != capacity.ClassBatch || !capacity.Queueing(w).IsInQueue(j, k) {
		return false
	}

	// A slot that did not use capacity when it was free has some other problem.
	if v := w.VacancyOf(k); v != nil && v.Skips > 0 {
		return false
	}

	if q.lasting == nil {
		q.read()
	}
	return q.moves && capacity.Queueing(w).FitsWithReserved(j, k, q.lasting)
}

// read computes the resources that services reserve on each node, and whether the batch queue is making progress. Progress means that a
// batch task started or exited recently. The timeout is much longer while a batch task is running.
func (q *batchQueue) read() {
	w := q.w
	q.lasting = map[api.NodeID]api.Resources{}
	var lastProgress time.Time
	timeout := placeGrace

	for name, j := range w.Index.Jobs {
		for _, a := range w.Index.Slots[name] {
			isLive := a.State.Live() && w.Node(a.Owner()).Up()
			switch {
			case j.Lifecycle().Batch:
				lastProgress = latest(lastProgress, a.AcceptedAt, a.FinishedAt)
				if isLive {
					timeout = stallAfter
				}
			case isLive:
				q.lasting[a.Owner()] = q.lasting[a.Owner()].Add(j.SpecFor(a).Resources)
			}
		}
	}

	q.moves = !hasLasted(w, lastProgress, timeout)
}

// mergeWaitingJobs replaces the alerts about unplaced batch jobs with a single summary alert if there are more than maxWaitingAlerts of
// them. All other alerts are returned unchanged.
func mergeWaitingJobs(w *world.World, all []api.Alert) []api.Alert {
	var waiting, others []api.Alert
	for _, a := range all {
		j := w.Index.Jobs[a.Job]
		if a.Kind == api.AlertTaskUnserved && a.Node == "" && j != nil && capacity.ClassOf(&j.Spec) == capacity.ClassBatch {
			waiting = append(waiting, a)
		} else {
			others = append(others, a)
		}
	}
	if len(waiting) <= maxWaitingAlerts {
		return all
	}

	oldest := slices.MinFunc(waiting, func(a, b api.Alert) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Job, b.Job)) })
	return append(others, api.Alert{
		ID: ID(api.AlertQueueStuck), Kind: api.AlertQueueStuck, About: "batch jobs", Since: oldest.Since,
		Message: reason.New(reason.QueueStuck, len(waiting), oldest.Message).String(), Command: oldest.Command,
	})
}

// preemptionAlerts returns an alert for the job's first task that keeps being preempted, or nil if there is none.
func preemptionAlerts(w *world.World, j *record.Job) []api.Alert {
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
		if a == nil || a.State == api.Complete || a.Preemptions.Recent(w.Now) < minPreemptions {
			continue
		}

		series := a.Preemptions
		message := reason.New(reason.OftenPreempted, a.Key, series.Count, series.For)
		alert := newJobAlert(api.AlertTaskPreempted, j, series.First, message, reason.RunExplain)
		alert.Task = a.Key.String()
		return []api.Alert{alert}
	}
	return nil
}
