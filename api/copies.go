package api

import (
	"cmp"
	"slices"
	"time"
)

// The defaults of CopyEvery, MaxPause and FailoverAfter for a job whose named volumes have copies.
const (
	defaultCopyEvery     = Duration(time.Minute)
	defaultMaxPause      = Duration(time.Second)
	defaultFailoverAfter = Duration(2 * time.Minute) // longer than a reboot, which loses no data, unlike a failover
)

// maxCopies is the maximum number of copies per volume.
const maxCopies = 5

// normalizeCopies fills in the default durations for a job with volume copies. For other jobs, it clears CopyEvery and MaxPause.
func normalizeCopies(j *Job) {
	if j.Copies == 0 {
		j.CopyEvery, j.MaxPause = 0, 0
		return
	}
	j.CopyEvery = cmp.Or(j.CopyEvery, defaultCopyEvery)
	j.MaxPause = cmp.Or(j.MaxPause, defaultMaxPause)
	j.FailoverAfter = cmp.Or(j.FailoverAfter, defaultFailoverAfter)
}

// Replacing returns the specification to store when j replaces old. That is the specification of j, except that it keeps the copies of
// old unless it has a number of its own, or can no longer have copies. An omitted field must not delete data.
func (o WriteOptions) Replacing(old, j Job) Job {
	hasNumber := j.Copies != 0 || o.ExplicitCopies
	if !hasNumber && j.Spec().whyNotReplicable() == "" {
		j.Copies = old.Copies
		j.CopyEvery = cmp.Or(j.CopyEvery, old.CopyEvery)
		j.MaxPause = cmp.Or(j.MaxPause, old.MaxPause)
	}
	return j.Spec()
}

// whyNotReplicable returns a user-facing reason why the named volumes of j cannot be replicated, or "" if they can.
func (j Job) whyNotReplicable() string {
	binds := func(v Volume) bool { return v.Named() && !v.Anywhere() && !j.isScratch(v) }
	switch {
	case j.Type == GlobalJob:
		return "a global job has separate volumes on each node, which cannot have copies"
	case j.Once():
		return "tasks that run at most once cannot fail over to a copy"
	case len(j.Data()) > 0:
		return "host directories cannot have copies: use a named volume instead (-v NAME:/path)"
	case !slices.ContainsFunc(j.Volumes, binds):
		return "copies require a named volume (-v NAME:/path)"
	case slices.ContainsFunc(j.Volumes, func(v Volume) bool { return binds(v) && !v.CanCopy() }):
		return "volumes with a custom driver or options cannot have copies, unless they are bound to a directory"
	}
	return ""
}

func (j Job) validateCopies(bad *fieldErrors) {
	if j.Copies < 0 || j.Copies > maxCopies {
		bad.add("copies", "must be from 0 to %d", maxCopies)
		return
	}
	if j.Copies == 0 {
		return
	}
	if why := j.whyNotReplicable(); why != "" {
		bad.add("copies", "%s", why)
	}
	j = j.Spec()
	checkRange(bad, "copy_every", time.Duration(j.CopyEvery), 10*time.Second, day)
	checkRange(bad, "max_pause", time.Duration(j.MaxPause), time.Millisecond, time.Minute)
	if time.Duration(j.FailoverAfter) < time.Minute {
		bad.add("failover_after",
			"must be at least 1m for a job with copies, because the old task must stop before failover")
	}
}

// VerificationState is the current phase or the result of verifying a volume copy.
type VerificationState string

// The states of a verification. All but the first two are final.
const (
	CopyReading    VerificationState = "reading"    // the node is reading the copy
	CopyRepairing  VerificationState = "repairing"  // the node is fetching damaged data again, and will then recheck the copy
	CopyIntact     VerificationState = "intact"     // all files match their checksums
	CopyRepaired   VerificationState = "repaired"   // damaged files were found and repaired
	CopyDamaged    VerificationState = "damaged"    // damaged files were found and are not repaired yet
	CopyUnverified VerificationState = "unverified" // the copy could not be read
)

// Final reports whether the verification has ended.
func (s VerificationState) Final() bool { return s != CopyReading && s != CopyRepairing }

// Verification is a progress report from a node that is verifying its copy of a volume. Each node's last report has a final state.
type Verification struct {
	Volume   string            `json:"volume"`
	Node     NodeID            `json:"node"`
	NodeName string            `json:"node_name"`
	State    VerificationState `json:"state"`
	Read     int64             `json:"read"`             // bytes read so far
	Size     int64             `json:"size"`             // total bytes to read; 0 if not known yet
	Damaged  int               `json:"damaged"`          // the number of files that did not match their checksums
	Files    []string          `json:"files,omitempty"`  // the paths in the volume of the first 100 damaged files
	Reason   string            `json:"reason,omitempty"` // why the copy could not be verified or repaired
}
