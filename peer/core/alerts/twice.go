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

// overlapGrace is how long a container may run beside a good successor, beyond the time that it gets to stop.
const overlapGrace = 2 * time.Minute

// Overlaps finds the containers of this node that go on although their tasks run in others. Each update has such overlaps, so only
// those that last are reported. The zero value has seen none.
type Overlaps struct {
	since map[string]time.Time // by the id of the container
}

// Observe takes the containers of this node, and returns the conditions.
func (o *Overlaps) Observe(w *world.World, listing action.Listing) (out []Condition) {
	since := map[string]time.Time{}
	for _, c := range listing.Containers {
		if c.State != runtime.Running || listing.Unlisted[c.Driver] {
			continue
		}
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

// goodAttempt returns the attempt at a slot of the named job if it is good and its node is not gone, and otherwise nil.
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

// aboutOverlaps returns an alert for each job with a task that runs twice. It describes the first such task.
func aboutOverlaps(in Input) (out []api.Alert) {
	w := in.World
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		for f, since := range facts[SecondInstance](in.Reports[id]) {
			attempt := goodAttempt(w, f.Job, f.Slot)
			listed := slices.ContainsFunc(out, func(a api.Alert) bool { return a.Job == f.Job })
			if attempt == nil || listed || !w.Node(id).IsMember() {
				continue
			}
			message := reason.New(reason.RunsTwice, attempt.Key, w.NameOf(id), w.NameOf(attempt.Owner()))
			a := ofJob(api.AlertTaskTwice, w.Index.Jobs[f.Job], since, message, reason.RunTasks)
			a.Task, a.Node = attempt.Key.String(), w.NameOf(id)
			out = append(out, a)
		}
	}
	return out
}
