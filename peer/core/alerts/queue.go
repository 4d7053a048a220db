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
	stallAfter       = time.Hour // how long batch tasks may run without any starting or ending, until the queue counts as stuck
	maxWaitingAlerts = 10        // the alerts about more waiting batch jobs become one
	minPreemptions   = 3         // the length of a series of preemptions that raises an alert
)

// batchQueue tells batch tasks that only wait for their turn from those that are stuck. It reads the table when it is first asked.
type batchQueue struct {
	w       *world.World
	moves   bool
	lasting map[api.NodeID]api.Resources // what services have reserved; nil until the table was read
}

// willServe reports whether the unserved slot k of j only waits for other batch tasks to end, and these make progress.
func (q *batchQueue) willServe(j *record.Job, k record.SlotKey) bool {
	w := q.w
	if capacity.ClassOf(&j.Spec) != capacity.ClassBatch || !capacity.Queueing(w).IsInQueue(j, k) {
		return false
	}
	if v := w.VacancyOf(k); v != nil && v.Skips > 0 { // it has not used capacity that was free
		return false
	}

	if q.lasting == nil {
		q.read()
	}
	return q.moves && capacity.Queueing(w).FitsBeside(j, k, q.lasting)
}

func (q *batchQueue) read() {
	w := q.w
	q.lasting = map[api.NodeID]api.Resources{}
	var lastProgress time.Time
	patience := placeGrace
	for name, j := range w.Index.Jobs {
		for _, a := range w.Index.Slots[name] {
			isLive := a.State.Live() && w.Node(a.Owner()).Up()
			switch {
			case j.Lifecycle().Batch:
				lastProgress = latest(lastProgress, a.AcceptedAt, a.FinishedAt)
				if isLive {
					patience = stallAfter
				}
			case isLive:
				q.lasting[a.Owner()] = q.lasting[a.Owner()].Add(j.SpecFor(a).Resources)
			}
		}
	}
	q.moves = !hasLasted(w, lastProgress, patience)
}

// mergeWaitingJobs returns the alerts with one in place of those about batch jobs that have no node, if these are many.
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

// aboutPreemptions returns the alert about the first task of j that is preempted again and again, if there is one.
func aboutPreemptions(w *world.World, j *record.Job) []api.Alert {
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
		if a == nil || a.State == api.Complete || a.Preemptions.Recent(w.Now) < minPreemptions {
			continue
		}

		series := a.Preemptions
		message := reason.New(reason.OftenPreempted, a.Key, series.Count, series.For)
		alert := ofJob(api.AlertTaskPreempted, j, series.First, message, reason.RunExplain)
		alert.Task = a.Key.String()
		return []api.Alert{alert}
	}
	return nil
}
