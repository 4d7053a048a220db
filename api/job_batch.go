package api

import "fmt"

// This file has the methods about the progress of a batch job, and about the change that keeps its run.

// InProgress reports whether the job is a batch job that is degraded only because some of its tasks wait for their turn, or are starting.
func (j Job) InProgress() bool {
	s := j.Status
	return j.Type == BatchJob && s != nil && s.State == JobDegraded && s.Failed == 0 && s.Running+s.Pending > s.Waiting
}

// Progress returns how far a batch job is, such as "40 complete, 58 waiting". It returns "" for other jobs, and for one that has not
// begun or has finished.
func (s Status) Progress() string {
	if s.Complete == s.Wanted || s.Complete == 0 && (s.Waiting == 0 || s.Waiting == s.Wanted) {
		return ""
	}
	return fmt.Sprintf("%d complete, %d waiting", s.Complete, s.Waiting)
}

// ChangesOnlyPriority reports whether the specification of next differs from that of j in nothing but its priority. Unlike other changes,
// that does not start a batch job over.
func (j Job) ChangesOnlyPriority(next Job) bool {
	next.Priority = j.Priority
	return len(j.Differs(next)) == 0
}
