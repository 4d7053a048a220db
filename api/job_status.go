package api

import (
	"iter"
	"time"
)

// JobState summarizes the states of a job's tasks.
type JobState string

// The states of a job.
const (
	JobPending   JobState = "pending"   // no task is running yet
	JobRunning   JobState = "running"   // all tasks are running
	JobDegraded  JobState = "degraded"  // some tasks are not running
	JobUpdating  JobState = "updating"  // some tasks still run an earlier version
	JobComplete  JobState = "complete"  // all tasks have succeeded
	JobFailed    JobState = "failed"    // no task is running, and some have failed
	JobStopped   JobState = "stopped"   // the job still exists, but its tasks are stopped
	JobRemoving  JobState = "removing"  // the job is being removed; appears only in the response to a DELETE
	JobScheduled JobState = "scheduled" // the job is waiting for its first scheduled run
)

// JobStates returns all states of a job.
func JobStates() []JobState {
	return []JobState{JobPending, JobRunning, JobDegraded, JobUpdating, JobComplete, JobFailed, JobStopped, JobRemoving, JobScheduled}
}

// Status reports how many of a job's tasks are running, pending or failed, according to the responding node.
type Status struct {
	State   JobState `json:"state"`
	Wanted  int      `json:"wanted"`  // the desired number of tasks; with autoscaling, the number that is currently chosen
	Running int      `json:"running"` // includes tasks whose old container is still running or whose agent is restarting
	Pending int      `json:"pending"` // tasks that are waiting for a node, are starting, or were lost with their node
	Failed  int      `json:"failed"`
	Reason  string   `json:"reason,omitempty"` // why some tasks are not running
	Over    bool     `json:"over,omitempty"`   // no task will restart automatically: a service exited, or a batch job failed for good

	Complete int `json:"complete,omitempty"` // the number of batch tasks that have succeeded
	Waiting  int `json:"waiting,omitempty"`  // the number of pending batch tasks that are waiting for a node
	// OnlyNode is set if a service has several tasks and they all run on one node, although another node is eligible. It is the name of the
	// node that runs them.
	OnlyNode string `json:"only_node,omitempty"`

	// RollbackBlocked is set while a failed update is paused because a rollback would start an older image on data that the new image may
	// have changed. It names a changed file if it can, and explains how to roll back anyway.
	RollbackBlocked string `json:"rollback_blocked,omitempty"`
	// RollbackImage is the image of the previous version, if it differs and an automatic rollback may start it on the job's data.
	RollbackImage string `json:"rollback_image,omitempty"`
	// DataUnchecked is true while the nodes have yet to check whether a new image has changed the job's data. They check once its tasks have
	// failed or stopped.
	DataUnchecked bool `json:"data_unchecked,omitempty"`

	NextRun    *time.Time `json:"next_run,omitempty"`    // the time of the next scheduled run; omitted if the job is stopped
	SkippedRun *time.Time `json:"skipped_run,omitempty"` // the last run that was skipped because the current run was still in progress
}

// Over reports whether the job has failed permanently: no task is running, and none will be restarted.
func (j Job) Over() bool {
	if j.Status == nil || j.Status.State != JobFailed {
		return false
	}
	return j.Status.Over || j.Once() && j.Status.Pending == 0 // a node of release 0.10.0 does not mark an at-most-once job
}

// Frozen reports whether tasks on an unreachable node are replaced only after that node has
// left or was removed.
func (j Job) Frozen() bool { return j.OnPartition == "freeze" }

// Runs reports whether an instance of the task is running: either the latest attempt, or an earlier one that has not been replaced yet.
func (t Task) Runs() bool { return t.State == Running || t.Serving != nil }

// Tried reports whether t is running but has not passed its first health check yet.
func (t Task) Tried() bool { return t.State == Running && t.Serving == nil && t.Health == "starting" }

// MayRun reports whether the task may have a container or process that can be stopped. It returns false for a task on a dead node.
func (t Task) MayRun() bool { return !t.State.Final() && t.State != Pending && t.State != Lost }

// Fails reports whether t, a task of j, has failed. A task that is lost or was stopped has failed too if it is over.
func (j Job) Fails(t Task) bool {
	return t.State == Failed || t.Over && (t.State == Lost || t.State == Stopped)
}

// endedForGood reports whether t has exited and will not be restarted automatically.
func (t Task) endedForGood() bool { return !t.Runs() && (t.Over || t.State == Complete) }

// StatusOf computes the status of j from the given tasks, leaving Reason empty. Each task is counted once: as complete, running, failed or
// otherwise pending. A task with a health check counts as running once a check has passed. A task whose state is unknown counts as pending.
func (j Job) StatusOf(tasks iter.Seq[Task]) Status {
	c := j.countTasks(tasks)
	c.State = j.stateOf(c)
	if j.Type == BatchJob {
		c.Complete = c.done
		c.Waiting = c.waiting
	}
	return c.Status
}

// taskCounts extends Status with the additional counts that determine a job's state.
type taskCounts struct {
	Status
	done    int // complete tasks
	old     int // running tasks that have a different version, or are still being monitored after an update
	unknown int // pending tasks that may still be running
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

// stateOf derives the state of j from its task counts.
func (j Job) stateOf(c taskCounts) JobState {
	switch {
	case (j.Type == BatchJob || c.Over) && c.done == c.Wanted:
		return JobComplete
	case c.Over && c.Failed > 0 && c.Failed+c.done == c.Wanted:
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
