package core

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

// secretFiles returns the files with secrets of the attempt that the record of the slot is about.
func (c *Core) secretFiles(k record.SlotKey) []api.SecretFile {
	return c.index.Jobs[k.Job].SpecFor(c.index.Slot(k)).Secrets
}

// SecretsOf returns what a task needs of the secrets in the files of its job, in the same order. If the
// version that the task should have is not known here, an item is the present value, and all is false. A
// record may be on its way then. Items of unknown secrets are empty.
func (c *Core) SecretsOf(files []api.SecretFile) (values []record.SealedValue, all bool) {
	all = true
	for _, f := range files {
		s := c.index.Secret(f.Secret)
		v := s.Value(f.Version)
		if v == nil {
			all = all && f.Version == "" && s != nil
			if s == nil {
				values = append(values, record.SealedValue{})
				continue
			}
			v = &s.Values[0]
		}
		values = append(values, *v)
	}
	return values, all
}
