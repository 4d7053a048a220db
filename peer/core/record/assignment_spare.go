package record

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// This file describes a slot that may need, or has, a spare in its last good version.

// LastGoodInstance returns the template hash of the slot's last good task, and the node on which
// the slot depends: that of the old instance, or else the owner. The hash is "" if there is none.
func (a *Assignment) LastGoodInstance() (node api.NodeID, hash string) {
	if a.OldInstance != nil {
		return a.OldInstance.Node, a.OldInstance.Hash
	}
	if !a.State.Live() {
		return "", ""
	}
	return a.Owner(), a.LastGood()
}

// CanServe reports whether the task is running, healthy and listening, even if it is not good yet.
func (a *Assignment) CanServe(job *Job) bool {
	if a.State != api.Running || !a.passesChecks() {
		return false
	}
	return !a.LacksOldPorts() && a.MissingPort(job.SpecOfTask(a)) == 0
}

// IsLastGoodSpare reports whether the attempt runs an earlier version while its job is updated.
func (a *Assignment) IsLastGoodSpare(job *Job) bool {
	return a.AuctionKind == reason.KindLastGood && !a.IsUpToDate(job)
}
