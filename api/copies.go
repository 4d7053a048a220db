package api

import (
	"cmp"
	"slices"
	"time"
)

// What a job with copies of its named volumes gets unless it says otherwise.
const (
	copyEvery    = Duration(time.Minute)
	maxPause     = Duration(time.Second)
	failoverCopy = Duration(2 * time.Minute) // a reboot is over by then, and loses nothing
)

// maxCopies is how many copies of its volumes a job can have.
const maxCopies = 5

// normalizeCopies fills in the default times of a job with replicas of its volumes. Without replicas, it clears the times of
// replication.
func normalizeCopies(j *Job) {
	if j.Copies == 0 {
		j.CopyEvery, j.MaxPause = 0, 0
		return
	}
	j.CopyEvery, j.MaxPause = cmp.Or(j.CopyEvery, copyEvery), cmp.Or(j.MaxPause, maxPause)
	j.FailoverAfter = cmp.Or(j.FailoverAfter, failoverCopy)
}

// keepCopies gives j, if it asks for no replicas of its volumes, the number and the times of old, provided that the volumes of j
// can be replicated.
func keepCopies(j *Job, old Job) {
	if old.Copies != 0 && j.Copies == 0 && j.whyNotCopied() == "" {
		j.Copies, j.CopyEvery, j.MaxPause = old.Copies, old.CopyEvery, old.MaxPause
	}
}

// whyNotCopied says why orch cannot keep copies of the named volumes of j, or "".
func (j Job) whyNotCopied() string {
	binds := func(v Volume) bool { return v.Named() && !v.Anywhere() && !j.scratch(v) }
	switch {
	case j.Type == GlobalJob:
		return "each node has volumes of its own for a global job, and orch does not copy them"
	case j.Once():
		return "tasks that run at most once do not start again from a copy"
	case len(j.Data()) > 0:
		return "orch copies named volumes, but no directories of a node: write to a named volume instead (-v NAME:/path)"
	case !slices.ContainsFunc(j.Volumes, binds):
		return "there is no named volume to copy (-v NAME:/path)"
	case slices.ContainsFunc(j.Volumes, func(v Volume) bool { return binds(v) && !v.CanCopy() }):
		return "orch copies no volumes with a driver or options of their own, except those that stand for a directory"
	}
	return ""
}

func (j Job) validateCopies(bad *faults) {
	if j.Copies < 0 || j.Copies > maxCopies {
		bad.add("copies", "must be from 0 to %d", maxCopies)
		return
	}
	if j.Copies == 0 {
		return
	}
	if why := j.whyNotCopied(); why != "" {
		bad.add("copies", "%s", why)
	}
	j = j.Spec()
	checkRange(bad, "copy_every", time.Duration(j.CopyEvery), 10*time.Second, day)
	checkRange(bad, "max_pause", time.Duration(j.MaxPause), time.Millisecond, time.Minute)
	if time.Duration(j.FailoverAfter) < time.Minute {
		bad.add("failover_after", "must be at least 1m for a job with copies, since its old task has to end before a new one starts on a copy")
	}
}
