package record

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// This file describes a slot during a planned replacement: an update, a drain or a move.

// Readiness is what a replacement has to reach before the job's next task is replaced. It is stored in the slot's
// record, so that a new coordinator keeps the pace. It is "" if the replaced task was not ready either.
type Readiness string

// The levels of readiness.
const (
	ReadyWhenGood      Readiness = "good"      // see [Assignment.Good]
	ReadyWhenListening Readiness = "listening" // good, and listening on some port
)

// IsHealthy reports whether the task is running, and passes its health checks if it has any.
func (a *Assignment) IsHealthy() bool { return a.State == api.Running && a.passesChecks() }

// ReadinessToRestore returns what the successor of this attempt has to reach.
func (a *Assignment) ReadinessToRestore(job *Job) Readiness {
	switch {
	case job.Lifecycle().Batch:
		return ""
	case a.Restores != "" || !a.IsHealthy():
		return a.Restores
	case a.OpenPorts != "":
		return ReadyWhenListening
	}
	return ReadyWhenGood
}

// HasRestored reports whether the task is as ready as the one that it replaces.
func (a *Assignment) HasRestored() bool {
	return a.Good() && (a.Restores != ReadyWhenListening || a.OpenPorts != "")
}

// IsOptionalMove reports whether the attempt results from a requested move of a task that could have stayed.
func (a *Assignment) IsOptionalMove() bool {
	return a.AuctionKind == reason.KindRebalanced && !a.Evicted
}

// LackedCapacity reports whether the old instance was stopped first because no node had capacity for both.
func (a *Assignment) LackedCapacity() bool {
	return a.StopFirst && a.AuctionKind == reason.KindLackedCapacity
}

// IsKnownToListen reports whether the task, or the instance that it replaces, has been seen to listen on a port. The assignment may be nil.
func (a *Assignment) IsKnownToListen() bool {
	if a == nil {
		return false
	}

	oldListens := a.OldInstance != nil && a.OldInstance.OpenPorts != ""
	return a.OpenPorts != "" || oldListens || a.Restores == ReadyWhenListening
}

// MovedFrom returns the node on which a single worker was stopped for this attempt. It returns "" once the move has proven itself, and
// for a move during which the old instance keeps running.
func (a *Assignment) MovedFrom() api.NodeID {
	if !a.OnRebalanceTrial() || !a.StoppedToMove {
		return ""
	}
	return a.Move.From
}

// FailedAfterMove reports whether the attempt is a moved single worker that has failed or exited during its trial.
func (a *Assignment) FailedAfterMove() bool {
	hasExited := a.State == api.Stopped && a.ExitCode != nil
	return a.MovedFrom() != "" && (a.State == api.Failed || hasExited)
}
