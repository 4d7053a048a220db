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

// A stray container is one of this node that does not belong to the node's current attempt at a slot: it is of an earlier
// attempt, of a removed job, or of an attempt whose record the table has lost.

// strays returns the actions for the containers of slot k other than that of this node's current attempt. Each is removed,
// adopted, stopped or left alone.
func (s *State) strays(k record.SlotKey, containers []action.Container) []action.Action {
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
		case s.isEnding(k, a):
			// endAttempt stops all that is left of the slot.
		case s.Wanted(k) && s.outranks(c, a):
			out = append(out, action.Adopt{Container: *c}) // an exited one too: how it ended is all there is to know
		case why != nil && c.State != runtime.Exited:
			out = append(out, action.Stop{Container: *c, Grace: s.grace(c), Why: why})
		}
	}
	return out
}

// whyStop says why the container c of slot k, which is not that of this node's current attempt, should stop. It returns nil
// if the container may go on. The record of the slot is a, or nil.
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
		return nil
	case !s.Wanted(k):
		return reason.New(reason.NotWanted)
	case a == nil || s.outranks(c, a):
		return nil // the container will be adopted
	}
	return s.whyGiveWay(j, a, c)
}

// whyGiveWay says why the container c should stop in favour of a, the latest attempt at its slot of job j, or
// returns nil.
func (s *State) whyGiveWay(j *record.Job, a *record.Assignment, c *action.Container) *reason.Reason {
	switch {
	case a.State == api.Complete:
		return reason.New(reason.TaskComplete)
	case j.Spec.StopFirst():
		return reason.New(reason.Superseded)
	case a.Owner() == s.Self && (a.StopFirst || len(c.Kept) > 0):
		// The new attempt needs this container's resources or anonymous volumes.
		return reason.New(reason.MakesRoom)
	case a.Good() && (s.Trusted(a.Owner()) || j.Spec.Frozen()):
		return reason.New(reason.Followed) // a frozen task counts even while its node is out of reach
	case s.DrainExpired:
		return reason.New(reason.DrainOver)
	}
	return nil
}

// LabelStamp returns the stamp of the slot's record that the labels of the container c stand for. It is the lowest of its
// epoch, since everything that the owner wrote later is newer.
func (s *State) LabelStamp(c *action.Container) gossip.Stamp {
	return gossip.Stamp{Major: c.Labels.Epoch, Mid: string(s.Self), Writer: string(s.Self) + "." + c.Labels.Boot}
}

// outranks reports whether the labels of a container are newer than a, the record of its slot, or
// there is no record.
func (s *State) outranks(c *action.Container, a *record.Assignment) bool {
	return a == nil || s.LabelStamp(c).Compare(a.Stamp) > 0
}

// surplusExited returns the ids of the exited containers of one slot beyond the newest [record.ExitedKept].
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

// mayRemove reports whether the exited container c of slot k, which belongs to no current attempt, need not be kept for its
// logs: its job was removed, or the logs are too old.
func (s *State) mayRemove(k record.SlotKey, c *action.Container) bool {
	j := s.Jobs[k.Job]
	switch {
	case s.isUnreadable(k):
		return false
	case j == nil:
		return s.IncarnationsKnown
	case j.Incarnation() > k.Incarnation && !j.Removed && s.EarlierRun != nil && s.EarlierRun(k.Job, k.Incarnation):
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

// Outlasts reports whether this node's attempt mine should stay, although the attempt other replaced it during a partition. Mine must
// have owned the slot for longer, and its task must be running, healthy and up to date. A replacement that has finished, or that a user
// has rebalanced, always wins.
func (s *State) Outlasts(mine, other *record.Assignment) bool {
	k := mine.Key
	irreplaceable := other.Unreadable || other.Over || other.Epoch() >= bidding.MaxEpoch-1
	if !s.Wanted(k) || irreplaceable || mine.OwnedSince() >= other.OwnedSince() {
		return false
	}
	if other.AuctionKind == reason.KindRebalanced && other.Good() {
		return false
	}

	j := s.Jobs[k.Job]
	outdated := !mine.IsCurrent(j) || j.SpecOf(other.Hash) == nil // the job may have changed on the other side
	if outdated || s.Unlisted[j.Spec.Driver] {
		return false
	}

	_, asked := s.StopRequested[mine.ContainerID]
	return !asked && slices.ContainsFunc(s.Containers, func(c action.Container) bool {
		return c.ID == mine.ContainerID && c.State == runtime.Running && c.Reason != runtime.Paused && c.Health != runtime.Unhealthy
	})
}
