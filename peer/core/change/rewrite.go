package change

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Of returns the change for a job write that a node has decided on by itself, such as an automatic rollback.
func Of(a action.Rewrite) Change {
	switch a := a.(type) {
	case action.BecomeAwarder:
		return becomeAwarder(a)
	case action.RollBack:
		return rollBack(a)
	case action.BeginRun:
		return beginRun(a)
	case action.ResetTimer:
		return resetTimer(a)
	case action.FollowSecrets:
		return followSecrets(a)
	}
	panic(fmt.Sprintf("no change for the action %T", a))
}

// becomeAwarder returns the change that makes this node the awarder of an at-most-once job: the only node that may assign its tasks.
func becomeAwarder(a action.BecomeAwarder) Change {
	return edited(newChange("inherit", a.Job, api.WriteOptions{}, nil), func(e *Editor, j *record.Job) (bool, error) {
		predecessors := uint64(1)
		if j.Awarder != nil {
			predecessors += j.Awarder.After
		}
		j.Awarder = e.awarder(predecessors)
		return j.Incarnation() == a.Incarnation, nil
	})
}

// rollBack returns the change that automatically rolls a job back to its previous version.
func rollBack(a action.RollBack) Change {
	ch := newChange("roll back", a.Job, api.WriteOptions{}, nil)
	ch.next = func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old == nil || old.Removed || old.ETag != a.ETag || old.Previous == nil {
			return nil, nil // somebody has changed the job since
		}

		next := e.nextOf(old, now)
		next.Spec, next.Previous = previousWithGuards(old), old.PublicSpec()
		next.Rollback = &record.Rollback{From: old.Version(), Why: reason.Cut(a.Why, 300) + e.Index.DropTakenPorts(old, next)}

		// The prefix makes this write lose to a concurrent write by a user.
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}

// followSecrets returns the change that makes a job use the current values of its secrets.
func followSecrets(a action.FollowSecrets) Change {
	ch := newChange("follow", a.Job, api.WriteOptions{}, nil)
	ch.next = func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old == nil || old.Removed || old.ETag != a.ETag {
			return nil, nil // somebody has changed the job since
		}

		next := e.nextOf(old, now)
		next.Spec.Secrets = e.Index.CurrentSecrets(&old.Spec)
		next.Previous = old.PublicSpec()

		// The prefix makes this write lose to a concurrent write by a user.
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}
