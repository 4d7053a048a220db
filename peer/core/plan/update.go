package plan

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// rollBack returns the action that restores the previous version of j, or nil. A job is rolled back when more new tasks have failed than
// it tolerates, provided that the previous version is known to work: it was good in a failed slot, or is good in another slot.
func rollBack(w *world.World, j *record.Job, t tally) *action.RollBack {
	withinTolerance := len(t.failed) <= j.Spec.MayFail(t.wanted)
	if withinTolerance || !j.MayRollBack() {
		return nil
	}

	// On the smaller side of a partition, tasks can fail because of the partition alone.
	if !w.SeesHalf() && !w.SeesAllDataOf(j) {
		return nil
	}

	works := previousStillWorks(w, j)
	i := slices.IndexFunc(t.failed, func(a *record.Assignment) bool {
		tried := !a.StartedAt.IsZero() || a.Failures >= 2 // one failed start may be the fault of one node
		return tried && (works || a.Replaces == j.Previous.Template)
	})
	if i < 0 {
		return nil
	}

	failed := t.failed[i]
	return &action.RollBack{Job: j.Spec.Name, ETag: j.ETag, Why: fmt.Sprintf("%s: %s", failed.Key, failed.Reason)}
}

// previousStillWorks reports whether the previous version of j has another template, and a good task. The tasks that have failed need not
// have replaced that version: they may have followed canaries.
func previousStillWorks(w *world.World, j *record.Job) bool {
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.Good() && a.Hash == j.Previous.Template {
			return a.Hash != j.Hash
		}
	}
	return false
}

// FollowSecrets returns an action for each job that this node coordinates and that does not use the current values of its
// secrets. The action writes their versions into the job.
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

// hasStaleSecrets reports whether j should get newer values of its secrets. A batch job never does. Nor does a job that was
// rolled back from exactly these values: it keeps the old ones until a secret changes again. If the failed version differed
// in more than the values, they may not be to blame, and the job gets them.
func hasStaleSecrets(w *world.World, j *record.Job) bool {
	if j.Lifecycle().Batch {
		return false
	}

	current := w.Index.CurrentSecrets(&j.Spec)
	if slices.Equal(current, j.Spec.Secrets) {
		return false
	}

	next := j.Spec
	next.Secrets = current
	return j.Rollback == nil || j.Previous == nil || next.TemplateHash(0) != j.Previous.TemplateHash(0)
}
