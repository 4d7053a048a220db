package world

import "github.com/exitae337/orchestergo/peer/core/record"

// IsDue reports whether the next run of j should have begun, or its last run is in the future and does not count.
func (w *World) IsDue(j *record.Job) bool {
	return !j.Due.IsZero() && !j.Stopped && (!w.Now.Before(j.Due) || record.InFuture(j.LastRun(), w.Now))
}

// StillRuns reports whether a task of j has not ended, and whether that is known. A node that has just started may not have
// said yet that its task has ended meanwhile. Tasks that have failed, or that no node has taken, are left to the next run.
func (w *World) StillRuns(j *record.Job) (goes, known bool) {
	known = true
	for i := range w.Wanted(j) {
		switch k := j.Slot(i); w.Condition(j, k) {
		case Served:
			if !w.Node(w.Slots(k).Owner()).New {
				return true, true
			}
			known = false
		case Undecided:
			known = false
		}
	}
	return false, known
}
