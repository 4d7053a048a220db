package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// followSecrets returns the change that makes a job use the present values of its secrets.
func followSecrets(a action.FollowSecrets) Change {
	ch := newChange("follow", a.Job, api.WriteOptions{}, nil)
	ch.next = func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old == nil || old.Removed || old.ETag != a.ETag {
			return nil, nil // somebody has changed the job since
		}
		next := e.nextOf(old, now)
		next.Spec.Secrets = record.CurrentSecrets(old.Spec.Secrets, e.Index.Secret)
		next.Previous = old.AsRead()
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}
