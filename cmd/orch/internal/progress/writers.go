package progress

// This file reports what keeps a task from its data: a missing disk, or another container that can write to it.

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// writerWait is how long a task may still wait for such a container after it has stopped.
const writerWait = 5 * time.Second

// awaitsWriter reports whether the task cannot start until a user stops such a container.
func awaitsWriter(task api.Task) bool { return task.ReasonCode == api.ReasonAwaitsWriter }

// awaitsDisk reports whether the task cannot start until a disk is mounted.
func awaitsDisk(task api.Task) bool { return task.ReasonCode == api.ReasonAwaitsDisk }

// overrideWait is how long a one-off command waits for its data. It has to end, or the commands of a cron job would pile up.
const overrideWait = 5 * time.Minute

// whyHeldBack returns why the node of a job's only task has accepted it, but does not start it on its
// data. It returns "" for any other task.
func (s Status) whyHeldBack() string {
	if len(s.Tasks) != 1 {
		return ""
	}
	if task := s.Tasks[0]; awaitsDisk(task) || awaitsWriter(task) {
		return task.Reason
	}
	return ""
}

// warnOfOtherWriters prints each distinct warning about such a container once.
func (j *Job) warnOfOtherWriters(s Status) {
	printed := map[string]bool{}
	for _, task := range s.Tasks {
		if task.OtherWriter != "" && !printed[task.OtherWriter] {
			printed[task.OtherWriter] = true
			j.Report().Warnf("%s: %s", task.ID, task.OtherWriter)
		}
	}
}
