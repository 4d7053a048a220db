package reconcile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A stray is a local container that does not belong to this node's current attempt at a slot. It comes from an earlier attempt, a
// removed job, or an attempt whose record was lost.

// reconcileStrays returns the actions for a slot's containers that do not belong to this node's current attempt. Each container is removed,
// stopped, left alone, or adopted, which means that the slot's record is rebuilt from its labels.
func (s *State) reconcileStrays(k record.SlotKey, containers []action.Container) []action.Action {
	a := s.Slots[k]
	var own *action.Container
	if a != nil && a.Owner() == s.Self && s.isCurrent(k) {
		own = action.ContainerOf(a, containers)
	}

	var out []action.Action
	excess := surplusExited(containers)
	for i := range containers {
		c := &containers[i]
		if c == own {
			continue
		}

		why := s.whyStop(k, a, c)
		switch {
		case c.State == runtime.Exited && (excess[c.ID] || s.mayRemove(k, c)):
			out = append(out, action.Remove{Container: *c})
		case s.mustStop(k, a):
			// endAttempt stops all that is left of the slot.
		case s.Wanted(k) && s.outranks(c, a):
			out = append(out, action.Adopt{Container: *c}) // even if it has exited, so that its result is recorded
		case why != nil && c.State != runtime.Exited:
			out = append(out, action.Stop{Container: *c, Grace: s.grace(c), Why: why})
		}
	}
	return out
}

// whyStop returns why a container that does not belong to this node's current attempt should stop, or nil if it may keep running. The
// slot's assignment may be nil.
func (s *State) whyStop(k record.SlotKey, a *record.Assignment, c *action.Container) *reason.Reason {
	j := s.Jobs[k.Job]
	switch {
	case s.isUnreadable(k):
		return nil
	case j == nil && s.IncarnationsKnown:
		return reason.New(reason.UnknownJob)
	case j == nil:
		return nil // the job's record may not have arrived yet
	case j.Incarnation() > k.Incarnation || j.Removed && j.Incarnation() == k.Incarnation:
		return reason.New(reason.JobRemoved)
	case j.Incarnation() < k.Incarnation && s.IncarnationsKnown:
		return reason.New(reason.UnknownJob)
	case j.Incarnation() < k.Incarnation:
		// The container is newer than the job's record. The newer record may still arrive.
		return nil
	case !s.Wanted(k):
		return reason.New(reason.NotWanted)
	case a == nil || s.outranks(c, a):
		return nil // the container will be adopted
	}
	return s.whySuperseded(j, a, c)
}

// whySuperseded returns why an old container should stop in favor of the slot's latest assignment, or nil if it should keep serving for
// now.
func (s *State) whySuperseded(j *record.Job, a *record.Assignment, c *action.Container) *reason.Reason {
	switch {
	case a.State == api.Complete:
		return reason.New(reason.TaskComplete)
	case j.Spec.StopFirst():
		// The job never allows two instances of a slot at once.
		return reason.New(reason.Superseded)
	case a.Owner() == s.Self && (a.StopFirst || len(c.Kept) > 0):
		// The new attempt needs this container's resources or anonymous volumes.
		return reason.New(reason.StopsBeforeReplacement)
	case a.Good() && (s.Trusted(a.Owner()) || j.Spec.Frozen()):
		// The replacement is ready.
		return reason.New(reason.ReplacementRunning) // a frozen task counts even while its node is unreachable
	case s.DrainExpired:
		return reason.New(reason.DrainTimedOut)
	}
	return nil
}

// LabelStamp returns the record stamp that corresponds to the container's labels. It is the lowest stamp of the container's epoch, so
// every record that the owner wrote for the attempt is newer.
func (s *State) LabelStamp(c *action.Container) gossip.Stamp {
	return gossip.Stamp{Major: c.Labels.Epoch, Mid: string(s.Self), Writer: string(s.Self) + "." + c.Labels.Boot}
}

// outranks reports whether the container's labels are newer than the slot's assignment, or the slot has no assignment.
func (s *State) outranks(c *action.Container, a *record.Assignment) bool {
	return a == nil || s.LabelStamp(c).Compare(a.Stamp) > 0
}

// surplusExited returns the IDs of the exited containers of one slot beyond the newest [record.ExitedKept].
func surplusExited(containers []action.Container) map[string]bool {
	exited := slices.DeleteFunc(slices.Clone(containers), func(c action.Container) bool { return c.State != runtime.Exited })
	if len(exited) <= record.ExitedKept {
		return nil
	}

	slices.SortFunc(exited, func(a, b action.Container) int {
		return cmp.Or(cmp.Compare(b.Labels.Epoch, a.Labels.Epoch), b.FinishedAt.Compare(a.FinishedAt), strings.Compare(a.ID, b.ID))
	})

	out := map[string]bool{}
	for _, c := range exited[record.ExitedKept:] {
		out[c.ID] = true
	}
	return out
}

// mayRemove reports whether an exited container of an old attempt can be removed. Such containers are kept for their logs, until the
// logs expire or the job is removed.
func (s *State) mayRemove(k record.SlotKey, c *action.Container) bool {
	j := s.Jobs[k.Job]
	switch {
	case s.isUnreadable(k):
		return false
	case j == nil:
		return s.IncarnationsKnown
	case j.Incarnation() > k.Incarnation && !j.Removed && s.EarlierRun != nil && s.EarlierRun(k.Job, k.Incarnation):
		// A past run of a batch job keeps its logs until they expire.
	case j.Incarnation() != k.Incarnation:
		return j.Incarnation() > k.Incarnation || s.IncarnationsKnown
	case j.Removed:
		return true
	}
	return s.logsExpired(c)
}

// logsExpired reports whether the logs of an exited container have been kept for long enough.
func (s *State) logsExpired(c *action.Container) bool {
	return !s.ClockInDoubt && s.Now.Sub(c.FinishedAt) > record.LogsKept
}

// WinsOverReplacement reports whether this node's original attempt should be kept instead of the replacement that another node started
// during a partition. The original must have owned the slot for longer, and its task must be running, healthy and up to date. The
// replacement always wins if it has finished, or if it is the healthy result of a user's rebalance.
func (s *State) WinsOverReplacement(original, replacement *record.Assignment) bool {
	k := original.Key
	mustStay := replacement.Unreadable || replacement.Over || replacement.Epoch() >= bidding.MaxEpoch-1
	if !s.Wanted(k) || mustStay || original.OwnedSince() >= replacement.OwnedSince() {
		return false
	}
	if replacement.AuctionKind == reason.KindRebalanced && replacement.Good() {
		return false
	}

	j := s.Jobs[k.Job]

	// The job may have changed on the other side of the partition.
	outdated := !original.IsCurrent(j) || j.SpecOf(replacement.Hash) == nil
	if outdated || s.Unlisted[j.Spec.Driver] {
		return false
	}

	_, stopRequested := s.StopRequested[original.ContainerID]
	return !stopRequested && slices.ContainsFunc(s.Containers, func(c action.Container) bool {
		return c.ID == original.ContainerID && c.State == runtime.Running && c.Reason != runtime.Paused && c.Health != runtime.Unhealthy
	})
}
