package policy

// This file decides which task may start if several tasks of one project would run a database server on the same files.
// For other projects, see [Sharers].

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Twin is a task that runs a database server on the same files as a given task. It is a replica of that task's job, or
// belongs to an identical service of its project.
type Twin struct {
	Task record.SlotKey
	Data string // the volume or directory
	// Serving is set if the twin runs, or will start without waiting. Otherwise it is new too, and has precedence.
	Serving bool
}

// Pair identifies the sharing of the data with the given task, whichever of the two starts first.
func (t Twin) Pair(task record.SlotKey) string { return pairOf(task.String(), t.Task.String(), t.Data) }

// Explain says why the task waits for the twin, and what the user may have wanted instead.
func (t Twin) Explain(task record.SlotKey) *reason.Reason {
	if t.Task.Job == task.Job {
		why := reason.New(reason.AdviseCopies, reason.New(reason.SecondServer, t.Task, t.Data))
		return reason.New(reason.RemoveReplicas, why, task.Job)
	}
	why := reason.New(reason.AdviseCopies, reason.New(reason.SecondInstance, t.Task.Job, t.Data))
	return reason.New(reason.ReplaceRival, why, t.Task.Job)
}

// Twins lists the twins that a new task on this node has to give way to, in order of precedence. Of several new tasks,
// the oldest job's lowest slot goes first. All nodes agree on that order, and scaling down removes the waiting tasks.
func Twins(w *world.World, spec *api.Job, key record.SlotKey, hasPassed func(*record.Assignment) bool) (all []Twin) {
	own := sharing.Task(spec, key.Slot)
	for _, other := range possibleTwins(w, own, key) {
		job, task := w.Index.Job(other.Job), w.Index.Slot(other)
		findData := twinData
		if hasWaitedFor(w.Index.Slot(key), other) {
			findData = awaitedData
		}

		if task != nil && (isServingTwin(job, task, hasPassed) || isStartingElsewhere(w, task)) {
			theirs := sharing.Task(job.SpecOfTask(task), other.Slot)
			if data := findData(own, theirs); data != "" && reachesFilesHere(w, job, other, theirs) {
				all = append(all, Twin{Task: other, Data: data, Serving: true})
				continue
			}
		}

		isDue := other.Incarnation == job.Incarnation() && w.IsRunningOrDue(job, other)
		if isDue && comparePrecedence(other, key) < 0 {
			theirs := sharing.Task(&job.VersionForSlot(other.Slot).Spec, other.Slot)
			if data := findData(own, theirs); data != "" && reachesFilesHere(w, job, other, theirs) {
				all = append(all, Twin{Task: other, Data: data})
			}
		}
	}
	return all
}

// OtherServers lists the project's tasks that run, or are about to run, a database server on the task's files, whatever their image
// and command. Only twins cause a wait, but all of these deserve a warning.
func OtherServers(w *world.World, spec *api.Job, key record.SlotKey, hasPassed func(*record.Assignment) bool) (all []Twin) {
	own := sharing.Task(spec, key.Slot)
	for _, other := range possibleTwins(w, own, key) {
		job, task := w.Index.Job(other.Job), w.Index.Slot(other)
		if task == nil || !isServingTwin(job, task, hasPassed) {
			continue
		}

		theirs := sharing.Task(job.SpecOfTask(task), other.Slot)
		if data := sharing.Classify(own, theirs).Database; data != "" && reachesFilesHere(w, job, other, theirs) {
			all = append(all, Twin{Task: other, Data: data, Serving: true})
		}
	}
	return all
}

// possibleTwins returns the other slots of the task's project whose jobs may write to its data, in order of precedence.
// It returns nil unless the task is a database server.
func possibleTwins(w *world.World, own api.Job, key record.SlotKey) (slots []record.SlotKey) {
	files, isDatabase := sharing.DatabaseOf(own)
	if !isDatabase || !isService(&own) {
		return nil
	}

	for _, job := range ServicesThatMayWrite(w, []api.Volume{files.Mount}) {
		if job.Spec.Name != key.Job && OwnerOf(&job.Spec) != OwnerOf(&own) {
			continue
		}
		for slot := range w.Index.Slots.Get(job.Spec.Name) {
			slots = append(slots, slot)
		}

		// A job that no node takes must not hold back another one, unless the two could start on different nodes at once.
		if job.Spec.Name == key.Job || files.Mount.Anywhere() {
			for slot := range w.DesiredSlots(job) {
				slots = append(slots, job.Slot(slot))
			}
		}
	}

	slices.SortFunc(slots, comparePrecedence)
	return slices.DeleteFunc(slices.Compact(slots), func(slot record.SlotKey) bool { return slot.PinKey() == key.PinKey() })
}

func comparePrecedence(a, b record.SlotKey) int {
	return cmp.Or(cmp.Compare(a.Incarnation, b.Incarnation), a.Compare(b))
}

// twinData returns the volume or directory that makes two tasks of one project twins, or "". Replicas may differ in their
// image and command during an update.
func twinData(a, b api.Job) string {
	overlap := sharing.Classify(a, b)
	if a.Name != b.Name && !overlap.IsTwin() {
		return ""
	}
	return overlap.Database
}

// hasWaitedFor reports whether an attempt, which may be nil, has been held back by the other task and has yet to start.
func hasWaitedFor(attempt *record.Assignment, other record.SlotKey) bool {
	return attempt != nil && attempt.StartedAt.IsZero() && attempt.Writers.Twin == other.String()
}

// awaitedData is [twinData] for a task that already waits for the other one. An update of that task does not end the wait
// while it writes to the files: the new command may start a server too, or fail and be rolled back.
func awaitedData(own, other api.Job) string {
	if _, isServer := sharing.DatabaseOf(other); isServer {
		return sharing.Classify(own, other).Database
	}

	files, _ := sharing.DatabaseOf(own)
	own.Volumes = []api.Volume{files.Mount}
	return sharing.Classify(own, other).Data
}

// isServingTwin is like [isServing], but also leaves out a new server that has yet to pass its check.
func isServingTwin(job *record.Job, task *record.Assignment, hasPassed func(*record.Assignment) bool) bool {
	return isServing(job, task, hasPassed) && (!task.YieldsToTwins() || hasPassed(task))
}

// isStartingElsewhere reports whether another node is starting the task, which may therefore have passed its check.
func isStartingElsewhere(w *world.World, task *record.Assignment) bool {
	return task.Owner() != w.Self && w.Node(task.Owner()).Up() && task.State == api.Starting && !task.AwaitsWriter()
}

// reachesFilesHere reports whether the data files of a slot's database server are those that its mount leads to on this node.
func reachesFilesHere(w *world.World, job *record.Job, key record.SlotKey, spec api.Job) bool {
	task := w.Index.Slot(key)
	if task != nil && isSameHost(w, task.Owner(), w.Self) {
		return true
	}

	files, _ := sharing.DatabaseOf(spec)
	if task != nil && !isWanted(job, task) {
		return files.Mount.Anywhere() && w.Node(task.Owner()).Up() // until it has stopped
	}

	// A task follows its named volumes here, except that of a global job. Each host has its own directories.
	return files.Mount.Anywhere() || files.Mount.Named() && !job.Lifecycle().Global
}

// WithTwinRole sets the fields NewServer, Twin and KeepsDatabase for the attempt that follows the given one.
func WithTwinRole(next record.Writers, w *world.World, job *record.Job, previous *record.Assignment) record.Writers {
	key := previous.Key
	own := sharing.Task(&job.VersionForSlot(key.Slot).Spec, key.Slot)
	if _, isServer := sharing.DatabaseOf(own); !isServer || !isService(&own) {
		return next
	}

	// After an automatic rollback, the version of the previous attempt may be unknown.
	before := sharing.Task(job.SpecOfTask(previous), key.Slot)
	wasServer := sharing.Classify(before, own).Database != ""
	isKnown := job.SpecWithHash(previous.Hash) != nil
	next.NewServer = !next.ColdStart && (!wasServer || !isKnown || previous.YieldsToTwins())
	if previous.YieldsToTwins() {
		next.Twin = previous.Writers.Twin
	}

	isAwaited := func(other record.SlotKey) bool { return hasWaitedFor(w.Index.Slot(other), key) }
	keepsRunning := next.ColdStart && wasServer && previous.State == api.Running
	next.KeepsDatabase = keepsRunning || next.NewServer && slices.ContainsFunc(possibleTwins(w, own, key), isAwaited)
	return next
}

// PastTwins lists the twins whose last run overlapped with that of the task. Releases up to 0.8.0 have stored no pairs of
// twins, so only their records show which stopped tasks have run together.
func PastTwins(w *world.World, job *record.Job, task *record.Assignment) (all []Twin) {
	spec := job.SpecWithHash(task.Hash)
	if spec == nil || task.StartedAt.IsZero() {
		return nil
	}

	own := sharing.Task(spec, task.Key.Slot)
	for _, key := range possibleTwins(w, own, task.Key) {
		other := w.Index.Slot(key)
		if other == nil || !ranTogether(task, other) {
			continue
		}

		otherSpec := w.Index.Job(key.Job).SpecWithHash(other.Hash)
		if otherSpec == nil {
			continue
		}
		if data := twinData(own, sharing.Task(otherSpec, key.Slot)); data != "" {
			all = append(all, Twin{Task: key, Data: data})
		}
	}
	return all
}

// ranTogether reports whether the last runs of two tasks overlapped. Only the times of one node can be compared.
func ranTogether(a, b *record.Assignment) bool {
	startedBeforeEnd := func(task, other *record.Assignment) bool {
		return !task.StartedAt.IsZero() && (other.State == api.Running || task.StartedAt.Before(other.FinishedAt))
	}
	return a.Owner() == b.Owner() && startedBeforeEnd(a, b) && startedBeforeEnd(b, a)
}

// AwaitsUpdate reports whether the twin's task is about to be replaced, and may need more capacity for that.
func (t Twin) AwaitsUpdate(w *world.World) bool {
	job, task := w.Index.Job(t.Task.Job), w.Index.Slot(t.Task)
	return t.Serving && isWanted(job, task) && !task.IsUpToDate(job) && !job.Spec.Update.Paused
}

// AwaitsNode reports whether the twin has had a task, and needs a node for its next one.
func (t Twin) AwaitsNode(w *world.World) bool {
	job, task := w.Index.Job(t.Task.Job), w.Index.Slot(t.Task)
	return task != nil && isWanted(job, task) && w.Condition(job, t.Task) == world.Unserved
}
