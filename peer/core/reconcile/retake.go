package reconcile

import (
	"slices"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Outlasts reports whether mine, a record of this node, is of an older attempt than other, which has taken its place, and whether its
// task still is healthy and in the wanted form. Nothing outlasts a task that has run to its end.
func (l *State) Outlasts(mine, other *record.Assignment) bool {
	k := mine.Key
	if !l.Wanted(k) || other.Unreadable || other.Over || other.Epoch() >= bidding.MaxEpoch-1 || mine.OwnedSince() >= other.OwnedSince() {
		return false
	}
	j := l.Jobs[k.Job]
	outdated := mine.Hash != j.Hash || j.SpecOf(other.Hash) == nil // the job may have changed on the other side
	if outdated || l.Unlisted[j.Spec.Driver] {
		return false
	}
	_, asked := l.StopAsked[mine.ContainerID]
	return !asked && slices.ContainsFunc(l.Containers, func(h action.Container) bool {
		return h.ID == mine.ContainerID && h.State == runtime.Running && h.Reason != runtime.Paused && h.Health != runtime.Unhealthy
	})
}
