package world

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// memberSpread is how long after the last write to a job the member record of the writer may
// still be unknown to some nodes. Two clocks may differ by ClockLimit.
const memberSpread = 2 * record.ClockLimit

// conditionAtMostOnce is [World.Condition] for a slot that runs at most once and has the record a.
func (w *World) conditionAtMostOnce(j *record.Job, a *record.Assignment) Condition {
	switch {
	case a.Declined:
		return Unserved
	case a.State == api.Complete:
		return Done
	case a.State.Final():
		return Spent
	}
	switch w.Node(a.Owner()).At(w.Now, time.Duration(j.Spec.FailoverAfter)) {
	case Gone:
		return Spent
	case Unknown:
		return Undecided
	}
	if a.State == record.Awarded || a.State == api.Stopping {
		return Undecided
	}
	return Served
}

// IsAwarderOf reports whether n, which j.Taker names, is still the same member and can award the tasks of
// j.
func (n *Node) IsAwarderOf(j *record.Job) bool {
	return n.Joined == j.Awarder.Joined && n.Coordinates()
}

// AwarderRemains reports whether the node that awards the tasks of j is still the member it was.
func (w *World) AwarderRemains(j *record.Job) bool {
	n := w.Node(j.Awarder.Node)
	if n.Joined == 0 {
		return w.Now.Sub(j.UpdatedAt).Abs() < memberSpread // its record may be on its way
	}
	return n.Member && !n.Left && n.Joined == j.Awarder.Joined
}
