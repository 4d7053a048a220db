package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// keepsPrevious reports whether the version after old has the same previous version as old has. So it is
// while tasks still run in that form, and none has worked in that of old: the job can then go back to it,
// and its nodes can start these tasks again.
func (e *Editor) keepsPrevious(old, next *record.Job) bool {
	if old == nil || old.Previous == nil || old.Rollback != nil || next.Rollback != nil || next.Incarnation() != old.Incarnation() {
		return false
	}
	last, still := old.Previous.Template, false
	if last == "" || last == old.Hash || last == next.Hash {
		return false
	}
	for k, a := range e.Index.Slots[old.Spec.Name] {
		if k.Incarnation != old.Incarnation() || !old.Wants(k.Slot) {
			continue
		}
		good := a.LastGood()
		if good == old.Hash && next.Hash != old.Hash {
			return false
		}
		still = still || good == last
	}
	return still
}

// rollBack returns the change that gives a job its previous version again.
func rollBack(a action.RollBack) Change {
	ch := newChange("roll back", a.Job, api.WriteOptions{}, nil)
	ch.next = func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old == nil || old.Removed || old.ETag != a.ETag || old.Previous == nil {
			return nil, nil // somebody has changed the job since
		}
		next := e.nextOf(old, now)
		next.Spec, next.Previous = old.Previous.Spec(), old.AsRead()
		next.Rollback = &record.Rollback{From: old.Version(), Why: reason.Cut(a.Why, 300) + e.Index.DropTakenPorts(old, next)}
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}
