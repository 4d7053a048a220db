package alerts

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// overlapGrace is how long a container may keep running after its replacement is ready, in addition to its stop timeout.
const overlapGrace = 2 * time.Minute

// Overlaps detects containers on this node that keep running after another container has taken over their task. Every update causes a brief
// overlap, so only lasting overlaps are reported. The zero value is ready to use.
type Overlaps struct {
	since map[string]time.Time // by the id of the container
}

// Observe checks this node's containers and returns a condition for each one that has kept running for too long after its replacement
// became ready.
func (o *Overlaps) Observe(w *world.World, listing action.Listing) (out []Condition) {
	since := map[string]time.Time{}
	for _, c := range listing.Containers {
		if c.State != runtime.Running || listing.Unlisted[c.Driver] {
			continue
		}

		// There is no overlap if the slot has no ready task, or if this container is that task.
		if a := goodAttempt(w, c.Labels.Job, c.Labels.Slot); a == nil || a.Owner() == w.Self && a.ContainerID == c.ID {
			continue
		}

		since[c.ID] = cmp.Or(o.since[c.ID], w.Now)
		if hasLasted(w, since[c.ID], overlapGrace+time.Duration(c.Labels.StopTimeout)) {
			out = append(out, Condition{SecondInstance{c.Labels.Job, c.Labels.Slot}, since[c.ID]})
		}
	}

	o.since = since
	return out
}

// goodAttempt returns the assignment of a slot of the named job if its task is ready and its node is not considered dead. Otherwise it
// returns nil.
func goodAttempt(w *world.World, job string, slot int) *record.Assignment {
	j := w.Index.Jobs[job]
	if j == nil || !isActive(j) {
		return nil
	}
	if a := w.Slots(j.Slot(slot)); a != nil && a.Good() && !a.Unreadable && !isGone(w, a) {
		return a
	}
	return nil
}

// overlapAlerts returns an alert for each job with a task that runs twice. It describes the first such task.
func overlapAlerts(in Input) (out []api.Alert) {
	w := in.World
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		for f, since := range facts[SecondInstance](in.Reports[id]) {
			attempt := goodAttempt(w, f.Job, f.Slot)
			listed := slices.ContainsFunc(out, func(a api.Alert) bool { return a.Job == f.Job })
			if attempt == nil || listed || !w.Node(id).IsMember() {
				continue
			}
			message := reason.New(reason.RunsTwice, attempt.Key, w.NameOf(id), w.NameOf(attempt.Owner()))
			a := newJobAlert(api.AlertTaskTwice, w.Index.Jobs[f.Job], since, message, reason.RunTasks)
			a.Task, a.Node = attempt.Key.String(), w.NameOf(id)
			out = append(out, a)
		}
	}
	return out
}
