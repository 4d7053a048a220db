package plan

import (
	"slices"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// FollowSecrets lists the jobs that this node coordinates and that do not use the present values of their
// secrets.
func FollowSecrets(w *world.World) (out []action.Action) {
	if w.Secrets == nil {
		return nil
	}
	for _, j := range w.Jobs {
		if len(j.Spec.Secrets) == 0 || w.Auctions[j.Spec.Name] || !behind(w, j) {
			continue
		}
		if ranks := w.Ranks(j); len(ranks) > 0 && ranks[0] == w.Self {
			out = append(out, action.FollowSecrets{Job: j.Spec.Name, ETag: j.ETag})
		}
	}
	return out
}

// behind reports whether a job should get other values of its secrets. A batch job never changes, and a
// job that went back to an earlier value since its tasks had failed keeps that until there is a third. If
// more than the value had changed, that may not be to blame.
func behind(w *world.World, j *record.Job) bool {
	if j.Lifecycle().Batch {
		return false
	}
	now := record.CurrentSecrets(j.Spec.Secrets, w.Secrets)
	if slices.Equal(now, j.Spec.Secrets) {
		return false
	}
	next := j.Spec
	next.Secrets = now
	return j.Rollback == nil || j.Previous == nil || next.TemplateHash(0) != j.Previous.TemplateHash(0)
}
