package plan

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// rollBack returns the action that restores the job's previous version, or nil if no rollback is due. A job is rolled back when more
// new tasks have failed than it tolerates. The previous version must be known to work: it either ran well in one of the failed slots,
// or still does in another slot.
func rollBack(w *world.World, j *record.Job, t tally) *action.RollBack {
	withinTolerance := len(t.failed) <= j.Spec.MayFail(t.wanted)
	if withinTolerance || !j.MayRollBack() {
		return nil
	}

	// On the smaller side of a partition, tasks can fail because of the partition alone.
	if !w.SeesHalfOfMembers() && !w.SeesAllDataOf(j) {
		return nil
	}

	previousWorks := previousStillWorks(w, j)
	i := slices.IndexFunc(t.failed, func(a *record.Assignment) bool {
		tried := !a.StartedAt.IsZero() || a.Failures >= 2 // one failed start may be the fault of one node
		return tried && (previousWorks || a.Replaces == j.Previous.Template)
	})
	if i < 0 {
		return nil
	}

	failed := t.failed[i]
	return &action.RollBack{Job: j.Spec.Name, ETag: j.ETag, Why: fmt.Sprintf("%s: %s", failed.Key, failed.Reason)}
}

// previousStillWorks reports whether a healthy task still runs the job's previous template, and that template differs from the current
// one. The failed slots alone cannot always show this, because their tasks may have replaced canaries rather than the previous version.
func previousStillWorks(w *world.World, j *record.Job) bool {
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.Good() && a.Hash == j.Previous.Template {
			return a.Hash != j.Hash
		}
	}
	return false
}

// FollowSecrets finds the jobs that this node coordinates and that use outdated secret values. For each, it returns an action that
// writes the current secret versions into the job.
func FollowSecrets(w *world.World) (out []action.Action) {
	if w.Secrets == nil {
		return nil
	}
	for _, j := range w.Jobs {
		if len(j.Spec.Secrets) == 0 || w.Auctions[j.Spec.Name] || !hasStaleSecrets(w, j) {
			continue
		}
		if w.JobDuty(j).IsFirst() {
			out = append(out, action.FollowSecrets{Job: j.Spec.Name, ETag: j.ETag})
		}
	}
	return out
}

// hasStaleSecrets reports whether the job should be updated to the current values of its secrets. Batch jobs are never updated.
func hasStaleSecrets(w *world.World, j *record.Job) bool {
	if j.Lifecycle().Batch {
		return false
	}

	current := w.Index.CurrentSecrets(&j.Spec)
	if slices.Equal(current, j.Spec.Secrets) {
		return false
	}

	// Do not recreate the exact version that was rolled back: the job keeps its old values until a secret changes again. If the failed
	// version had other changes too, the secrets may not be at fault, so the job gets them.
	next := j.Spec
	next.Secrets = current
	return j.Rollback == nil || j.Previous == nil || next.TemplateHash(0) != j.Previous.TemplateHash(0)
}
