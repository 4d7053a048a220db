package api

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// The defaults of CopyEvery, MaxPause and FailoverAfter for a job whose named volumes have replicas.
const (
	defaultCopyEvery     = Duration(time.Minute)
	defaultMaxPause      = Duration(time.Second)
	defaultFailoverAfter = Duration(2 * time.Minute) // longer than a reboot, which loses no data, unlike a failover
)

// maxCopies is the most replicas that a job can have of each of its volumes.
const maxCopies = 5

// normalizeCopies fills in the default times of a job with replicas of its volumes. Without replicas, it clears the times of
// replication.
func normalizeCopies(j *Job) {
	if j.Copies == 0 {
		j.CopyEvery, j.MaxPause = 0, 0
		return
	}
	j.CopyEvery = cmp.Or(j.CopyEvery, defaultCopyEvery)
	j.MaxPause = cmp.Or(j.MaxPause, defaultMaxPause)
	j.FailoverAfter = cmp.Or(j.FailoverAfter, defaultFailoverAfter)
}

// keepCopies gives j the Copies, CopyEvery and MaxPause of old, if j.Copies is 0 and the volumes of j can be replicated.
func keepCopies(j *Job, old Job) {
	if old.Copies != 0 && j.Copies == 0 && j.whyNotReplicable() == "" {
		j.Copies = old.Copies
		j.CopyEvery = old.CopyEvery
		j.MaxPause = old.MaxPause
	}
}

// whyNotReplicable returns, as a message for users, why the named volumes of j cannot have replicas, or "" if they can.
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

// A VolumeVerifier has nodes read their copies of a volume against the checksums that lie with them. The [Service] of a node
// and that of package rest are VolumeVerifiers.
type VolumeVerifier interface {
	// VerifyVolume has each node with a copy of a named volume read it now, or only the named node if that is not "". What
	// differs is fetched again from the node where tasks use the volume. VerifyVolume calls each as the nodes go on, one
	// call at a time, and returns when the last one has ended. If ctx ends, the nodes stop. It fails with VolumeNotFound if
	// there is no such copy.
	VerifyVolume(ctx context.Context, name, node string, each func(Verification) error) error
}

// VerificationState says how far a node is with verifying a copy, or what it has found.
type VerificationState string

// The states of a verification. All but the first two are final.
const (
	CopyReading    VerificationState = "reading"    // the node reads the copy
	CopyRepairing  VerificationState = "repairing"  // the node fetches what differs, and then reads the copy again
	CopyIntact     VerificationState = "intact"     // all files match their checksums
	CopyRepaired   VerificationState = "repaired"   // some files differed, and now all match
	CopyDamaged    VerificationState = "damaged"    // some files differ, and have not been fetched again yet
	CopyUnverified VerificationState = "unverified" // the copy could not be read
)

// Final reports whether the verification has ended.
func (s VerificationState) Final() bool { return s != CopyReading && s != CopyRepairing }

// Verification says how far a node is with verifying its copy of a volume. The last one of each node has a final state.
type Verification struct {
	Volume   string            `json:"volume"`
	Node     NodeID            `json:"node"`
	NodeName string            `json:"node_name"`
	State    VerificationState `json:"state"`
	Read     int64             `json:"read"`             // bytes that the node has read
	Size     int64             `json:"size"`             // bytes that it has to read; 0 while that is not known
	Damaged  int               `json:"damaged"`          // how many files differed from their checksums
	Files    []string          `json:"files,omitempty"`  // the first 100 of these, by their paths in the volume
	Reason   string            `json:"reason,omitempty"` // why the copy is unverified, or stays damaged
}
