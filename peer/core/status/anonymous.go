package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// showAnonymous adds the location and the migration status of the slot's anonymous volumes to the API task.
func showAnonymous(w *world.World, task *api.Task, job *record.Job, key record.SlotKey) {
	rules := policy.Anonymous(w)
	set := rules.Following(job, key)
	if set == nil {
		return
	}

	// A task that should not run has no node, so show where its volumes are. Its move is complete once they arrive.
	shouldRun := w.IsRunningOrDue(job, key)
	if !shouldRun && task.Home == "" {
		task.Home = set.Node
	}

	// Report a failed migration.
	source := w.NameOf(set.Node)
	awaitsMove := rules.AwaitsMove(job, key)
	if set.Error != "" {
		if set.MoveTo != "" {
			task.Stays = reason.New(reason.NotMigratedYet, w.NameOf(set.MoveTo), set.Error, key, source).String()
		} else if awaitsMove {
			task.Stays = reason.New(reason.CannotMove, set.Error).String()
		}
	}

	// Explain that the task cannot start until its volumes arrive.
	awaitsStart := shouldRun && task.State == api.Pending
	if awaitsStart && awaitsMove {
		why := reason.New(reason.AwaitsAnonymousCopy, reason.List(set.Paths()), source)
		task.Reason = reason.Join(why.String(), set.Error)
	}
}

// describeVolumesLeftOn returns a message for each task that leaves anonymous volumes behind on a draining or leaving
// node. The result is used for [api.Node.Leaves].
func describeVolumesLeftOn(w *world.World, node *world.Node) []string {
	drainRequested := node.Record != nil && node.Record.Draining
	if !drainRequested && !node.IsEvacuating() {
		return nil
	}

	var messages []string
	for _, job := range w.Index.SortedJobs() {
		for slot := range job.Spec.Replicas {
			key := job.Slot(slot)
			paths, why := whyLeftOn(w, job.ForSlot(slot), key, node)
			if why == nil {
				continue
			}
			message := reason.New(reason.AnonymousStay, key, reason.List(paths), w.NameOf(node.ID), why)
			messages = append(messages, message.String())
		}
	}
	return messages
}

// whyLeftOn returns the paths of the anonymous volumes that the slot has left or will leave behind on the node, and the
// reason. The reason is nil if nothing is left behind.
func whyLeftOn(w *world.World, job *record.Job, key record.SlotKey, node *world.Node) ([]string, *reason.Reason) {
	set := w.AnonymousOf(job, key)
	if set == nil {
		attempt := w.AssignmentOf(key)
		if attempt == nil || attempt.Owner() != node.ID {
			return nil, nil
		}
		return whyUnrecorded(w, job, attempt)
	}

	// The task may already have moved without some volumes.
	leftBehind := set.LeftBehind
	if leftBehind != nil && leftBehind.Node == node.ID {
		return leftBehind.Paths, reason.FromText(leftBehind.Why)
	}

	if set.Node != node.ID {
		return nil, nil
	}
	if why := policy.Anonymous(w).WhyCannotMigrate(set); why != nil {
		return set.Paths(), why
	}
	if w.IsRunningOrDue(job, key) {
		return set.Paths(), nil // the volumes move with the task
	}

	// The volumes of this idle task can move, so only a migration error keeps them here.
	return set.Paths(), reason.FromText(set.Error)
}

// whyUnrecorded returns the paths of the task's anonymous volumes that the table does not record, and why a move would
// leave them behind. The reason is nil if there is nothing to report.
func whyUnrecorded(w *world.World, job *record.Job, attempt *record.Assignment) ([]string, *reason.Reason) {
	if attempt.StartedAt.IsZero() {
		return nil, nil
	}
	if job.Lifecycle().Batch || job.Lifecycle().Global {
		return nil, nil
	}

	paths := w.UnrecordedPaths(job, attempt)
	if len(paths) == 0 {
		return nil, nil
	}

	if !w.Node(attempt.Owner()).MovesAnonymous {
		return paths, reason.New(reason.AnonymousOldNode, w.NameOf(attempt.Owner()))
	}
	if w.Index.Anonymous[attempt.Key.Pin()].Exists() {
		return nil, nil // the slot has a record, and its node can move the volumes
	}
	return paths, reason.New(reason.AnonymousUnknown)
}
