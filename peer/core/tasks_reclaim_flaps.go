package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Each reclaim by a node with a flapping link stops a working replacement, and so prepares the next
// outage. A node therefore counts the outages in which its tasks were replaced. From the third in
// an hour, it leaves the tasks that may have spares where they are. Stalls do not count.

const (
	flapLimit  = 3
	flapMemory = time.Hour

	// spareSettles is about how long after a spare's auction the silent node is declared failed. An
	// outage that ends sooner counts as a stall.
	spareSettles = 3 * time.Second
	// outageEcho is how long after an outage the records of its replacements may still arrive.
	outageEcho = 30 * time.Second
)

// outageHistory is what a node remembers of its own outages since its agent started.
type outageHistory struct {
	ends      []time.Time // when the node heard of the replacements of its latest outages
	stalledAt time.Time   // when the agent's last stall ended
}

// noteTick records a stall if the agent has not ticked for so long that its spares may have settled.
// The previous tick is zero after a boot.
func (h *outageHistory) noteTick(previous, now time.Time) {
	if !previous.IsZero() && now.Sub(previous) >= spareSettles {
		h.stalledAt = now
	}
}

// noteReplacement counts the outage in which a task of this node was replaced. It reports whether
// this node is flapping, so that it should not take a stateless task back.
func (h *outageHistory) noteReplacement(w *world.World, replacement *record.Assignment) (flapping bool) {
	if !replacement.AuctionKind.PresumesOwnerLost() || isFromMinority(w, replacement) {
		return false
	}

	wasBrief := replacement.AuctionKind == reason.KindSpare && w.Now.Sub(replacement.AcceptedAt) < spareSettles
	wasStall := wasBrief || w.Now.Sub(h.stalledAt) < outageEcho
	if wasStall {
		return false
	}

	// The replacements of one outage arrive together.
	h.ends = slices.DeleteFunc(h.ends, func(end time.Time) bool { return w.Now.Sub(end) >= flapMemory })
	if len(h.ends) == 0 || w.Now.Sub(h.ends[len(h.ends)-1]) >= reclaimTime {
		h.ends = append(h.ends, w.Now)
	}

	return len(h.ends) >= flapLimit
}

// isFromMinority reports whether the replacement results from another node's outage. A flapping node
// replaces the tasks of all others, and they must not count that against themselves.
func isFromMinority(w *world.World, replacement *record.Assignment) bool {
	if wasCutOff(w, w.Node(replacement.Owner()), replacement) {
		return true
	}

	// A returning node reaches the others one by one, and can award the tasks of the later ones to the first.
	auctioneer := w.Nodes[replacement.Auctioneer]
	return auctioneer != nil && wasCutOff(w, auctioneer, replacement)
}

// wasCutOff reports whether the other node has just been unreachable, while at least half of the
// members stayed with this node.
func wasCutOff(w *world.World, other *world.Node, replacement *record.Assignment) bool {
	// A member that joined or returned before the other node's outage has stayed, however recently it came.
	since := w.Now.Add(-outageEcho)
	replacedDuringOutage := !other.Alive || other.AliveChangedAt.After(replacement.AcceptedAt)
	if replacedDuringOutage && replacement.AcceptedAt.After(since) {
		since = replacement.AcceptedAt
	}

	stayed := func(node *world.Node) bool {
		return node.ID == w.Self || node.Alive && !node.AliveChangedAt.After(since)
	}
	if stayed(other) {
		return false
	}

	var with, without int
	for _, node := range w.Nodes {
		longDead := !node.Alive && node.AbsentSince.Before(other.AbsentSince.Add(-outageEcho))
		switch {
		case !node.IsMember() || longDead:
		case stayed(node):
			with++
		default:
			without++
		}
	}
	return with >= without
}

// mayYield reports whether stopping the original in favor of its replacement loses nothing.
func mayYield(w *world.World, job *record.Job, original, replacement *record.Assignment) bool {
	if !replacement.Good() || original.NoRestart || original.AnonymousVolumes != "" {
		return false
	}
	return w.AllowsSpare(job.VersionForSlot(original.Key.Slot), original.Key)
}
