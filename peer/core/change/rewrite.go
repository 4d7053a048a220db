package change

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Of returns the change for a job write that a node has decided on by itself, such as an automatic rollback.
func Of(request action.Rewrite) Change {
	switch request := request.(type) {
	case action.BecomeAwarder:
		return becomeAwarder(request)
	case action.RollBack:
		return rollBack(request)
	case action.BeginRun:
		return beginRun(request)
	case action.ResetTimer:
		return resetTimer(request)
	case action.FollowSecrets:
		return followSecrets(request)
	}
	panic(fmt.Sprintf("no change for the action %T", request))
}

// becomeAwarder returns the change by which this node takes over the scheduling of an at-most-once job. Only one node, the
// awarder, may assign the tasks of such a job.
func becomeAwarder(request action.BecomeAwarder) Change {
	ch := newChange("inherit", request.Job, api.WriteOptions{}, nil)
	return withEdit(ch, func(e *Editor, job *record.Job) (bool, error) {
		predecessors := uint64(1)
		if job.Awarder != nil {
			predecessors += job.Awarder.Predecessors
		}
		job.Awarder = e.awarder(predecessors)

		// Discard the edit if the job has been recreated since.
		return job.Incarnation() == request.Incarnation, nil
	})
}

// rollBack returns the change that automatically rolls a job back to its previous version.
func rollBack(request action.RollBack) Change {
	const maxReasonLength = 300

	ch := newChange("roll back", request.Job, api.WriteOptions{}, nil)
	ch.apply = func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		if !hasETag(old, request.ETag) || old.Previous == nil {
			return nil, nil // somebody has changed the job since
		}

		next := e.nextVersionOf(old, now)
		next.Spec = previousWithGuards(old)
		next.Previous = old.PublicSpec()

		// The earlier domains can open a path through another job. The rollback must neither do that nor be refused.
		if e.checkGuardsKept(old, next) != nil {
			next.Spec = domains.WithDomainsOf(next.Spec, old.Spec)
		}

		droppedPortsNote := e.Index.DropTakenPorts(old, next)
		next.Rollback = &record.Rollback{
			From: old.Version(),
			Why:  reason.Cut(request.Why, maxReasonLength) + droppedPortsNote,
		}

		// The prefix makes this write lose to a concurrent write by a user.
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}

// hasETag reports whether the job exists and is still at the version with the given ETag.
func hasETag(job *record.Job, etag string) bool {
	return jobExists(job) && job.ETag == etag
}

// followSecrets returns the change that makes a job use the current values of its secrets.
func followSecrets(request action.FollowSecrets) Change {
	ch := newChange("follow", request.Job, api.WriteOptions{}, nil)
	ch.apply = func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		if !hasETag(old, request.ETag) {
			return nil, nil // somebody has changed the job since
		}

		next := e.nextVersionOf(old, now)
		next.Spec.Secrets = e.Index.CurrentSecrets(&old.Spec)
		next.Previous = old.PublicSpec()

		// The prefix makes this write lose to a concurrent write by a user.
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}
