package api

import (
	"iter"
	"time"
)

// JobState sums up the states of the tasks of a job.
type JobState string

// The states of a job.
const (
	JobPending   JobState = "pending"   // no task runs yet
	JobRunning   JobState = "running"   // all tasks run
	JobDegraded  JobState = "degraded"  // some tasks do not run
	JobUpdating  JobState = "updating"  // some tasks still run an earlier version
	JobComplete  JobState = "complete"  // all tasks have succeeded
	JobFailed    JobState = "failed"    // no task runs, and some have failed
	JobStopped   JobState = "stopped"   // the job is kept, and its tasks are stopped
	JobRemoving  JobState = "removing"  // the job is removed; only in the answer to a DELETE
	JobScheduled JobState = "scheduled" // the first run has yet to come
)

// JobStates returns all states of a job.
func JobStates() []JobState {
	return []JobState{JobPending, JobRunning, JobDegraded, JobUpdating, JobComplete, JobFailed, JobStopped, JobRemoving, JobScheduled}
}

// Status says how many tasks of a job run, are pending or have failed, as far as the node that
// answers knows.
type Status struct {
	State   JobState `json:"state"`
	Wanted  int      `json:"wanted"`  // how many tasks the job should have
	Running int      `json:"running"` // includes tasks whose old container still runs, and those whose agent restarts
	Pending int      `json:"pending"` // tasks that wait for a node, are starting, or were lost with their node
	Failed  int      `json:"failed"`
	Reason  string   `json:"reason,omitempty"` // why some tasks do not run
	Over    bool     `json:"over,omitempty"`   // a service has ended, or a batch job has passed its time limit: no task starts by itself

	Complete int `json:"complete,omitempty"` // tasks of a batch job that have ended well
	Waiting  int `json:"waiting,omitempty"`  // those pending tasks of a batch job that wait for a node
	// OnlyNode is the name of the node that runs all of a service's several tasks, although another node may run them too.
	OnlyNode string `json:"only_node,omitempty"`

	NextRun    *time.Time `json:"next_run,omitempty"`    // of a job with a schedule that is not stopped
	SkippedRun *time.Time `json:"skipped_run,omitempty"` // the last run that was left out, since the present one still went on
}

// Over reports whether the job has failed for good: no task runs, and none will be started again.
func (j Job) Over() bool {
	return j.Status != nil && j.Status.State == JobFailed && (j.Once() || j.Status.Over)
}

// Frozen reports whether tasks on an unreachable node are replaced only after that node has
// left or was removed.
func (j Job) Frozen() bool { return j.OnPartition == "freeze" }

// Runs reports whether an instance of the task runs: that of the latest attempt, or an earlier one that keeps running until the
// latest does.
func (t Task) Runs() bool { return t.State == Running || t.Serving != nil }

// Tried reports whether t runs, and has not passed a health check yet.
func (t Task) Tried() bool { return t.State == Running && t.Serving == nil && t.Health == "starting" }

// MayRun reports whether the task may have a container or process that can be stopped. Those of
// a dead node cannot.
func (t Task) MayRun() bool { return !t.State.Final() && t.State != Pending && t.State != Lost }

// Fails reports whether t, a task of j, has failed. If the tasks of j run at most once, a task
// that is lost or was stopped has failed too, since it will not be replaced.
func (j Job) Fails(t Task) bool {
	return t.State == Failed || j.Once() && (t.State == Lost || t.State == Stopped)
}

// endedForGood reports whether t has ended, and does not start again by itself.
func (t Task) endedForGood() bool { return !t.Runs() && (t.Over || t.State == Complete) }

// StatusOf returns the status of j, without a reason, if these are its tasks. Each task counts
// once: as complete, running or failed, and otherwise as pending. A task with health checks runs once
// one has passed. A task of which nobody knows whether it still runs counts as pending.
func (j Job) StatusOf(tasks iter.Seq[Task]) Status {
	c := j.countTasks(tasks)
	c.State = j.stateOf(c)
	if j.Type == BatchJob {
		c.Complete = c.done
		c.Waiting = c.waiting
	}
	return c.Status
}

// taskCounts is the numbers of a Status, and the others that decide the state of a job.
type taskCounts struct {
	Status
	done    int // complete tasks
	old     int // running tasks that are of another version, or have yet to prove this one
	unknown int // pending tasks that may still run
	waiting int // pending tasks that have no node
}

// countTasks counts the tasks of j as [Job.StatusOf] describes.
func (j Job) countTasks(tasks iter.Seq[Task]) taskCounts {
	var c taskCounts
	c.Over = true
	for t := range tasks {
		c.Wanted++
		c.Over = c.Over && t.endedForGood()
		switch {
		case t.State == Complete:
			c.done++
		case t.State == Running && t.Unknown != "" && t.Serving == nil:
			c.Pending++
			c.unknown++
		case t.Runs() && !t.Tried():
			c.Running++
			if t.Unproven || t.TemplateHash != j.Template || t.Serving != nil && t.Serving.TemplateHash != j.Template {
				c.old++
			}
		case j.Fails(t):
			c.Failed++
		case t.State == Pending:
			c.Pending++
			c.waiting++
		default:
			c.Pending++
		}
	}
	c.Over = c.Over && c.Wanted > 0 && (j.Type != BatchJob || c.Failed > 0)
	return c
}

// stateOf returns the state of j if c counts its tasks.
func (j Job) stateOf(c taskCounts) JobState {
	switch {
	case (j.Type == BatchJob || c.Over) && c.done == c.Wanted:
		return JobComplete
	case (j.Once() || c.Over) && c.Failed > 0 && c.Failed+c.done == c.Wanted:
		return JobFailed
	case c.Running+c.done == c.Wanted && c.old > 0:
		return JobUpdating
	case c.Running+c.done == c.Wanted:
		return JobRunning
	case c.Running+c.done+c.unknown > 0:
		return JobDegraded
	case c.Failed > 0:
		return JobFailed
	default:
		return JobPending
	}
}
