package autoscale

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	// Interval is the time between two rounds of readings.
	Interval = 5 * time.Second
	// Window is how long the use must have been low before tasks are removed.
	Window = 5 * time.Minute
	// maxGap is how long readings may be missing before the window begins again. The next reading
	// covers a gap, because it has the total CPU time.
	maxGap = 30 * time.Second
)

// A History is what one node has measured of one job.
type History struct {
	Loads []Load // oldest first, and as many as a decision needs
	// Since is when the wait for a decrease began: at the last increase, or after the last gap.
	Since time.Time

	completeAt time.Time // when this node last knew the whole load
	tasks      int       // the job's number of tasks at the last round
}

// add appends the load of a round, for a node with the given turn.
func (h *History) add(w *world.World, job *record.Job, load Load, turn int) {
	isOutdated := func(old Load) bool { return w.Now.Sub(old.At).Abs() >= windowFor(turn) }
	h.Loads = append(slices.DeleteFunc(h.Loads, isOutdated), load)

	// Another node may have added tasks for a peak that this one has not seen.
	count := job.CurrentCount()
	wasRaised := count != nil && count.Tasks > count.From && count.Tasks > h.tasks
	if wasRaised || w.Now.Sub(h.completeAt).Abs() > maxGap {
		h.Since = w.Now
	}

	h.tasks = job.StoredReplicas()
	if load.isComplete() && mayScaleDown(w) {
		h.completeAt = w.Now
	}
}

// windowFor returns the window of the node with the given turn.
func windowFor(turn int) time.Duration { return Window + time.Duration(turn)*Interval }

// latest returns the load of the last round.
func (h *History) latest() Load { return h.Loads[len(h.Loads)-1] }

// peak returns the highest use in the window.
func (h *History) peak() (highest api.CPUs) {
	for _, load := range h.Loads {
		highest = max(highest, load.AtMost)
	}
	return highest
}

// mayScaleDown reports whether low use can be trusted. Without a majority, the job's clients may be on the other side
// of a partition.
func mayScaleDown(w *world.World) bool {
	return w.SeesMajority()
}
