package bidding

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// FoundVolume describes a named volume that a previous cluster left on a bidder's engine. The volume has data, but no record in the table.
//
// Moving a volume leaves the old data behind, so several engines can have the same volume, and only a user knows which is the right
// one. A slot that needs the volume is placed only if exactly one engine has the data and none has a copy. Otherwise the slot waits.
type FoundVolume struct {
	Volume  string `json:"volume"`
	Engine  string `json:"engine"`
	Replica bool   `json:"copy,omitempty"` // the engine has only a copy; starting a task on it would discard its snapshots
	// Changed is when the data last changed, or zero if that is not known.
	Changed time.Time `json:"changed,omitzero"`
}

// Age returns a clause that says when the data last changed, or "".
func (f FoundVolume) Age() string {
	if f.Changed.IsZero() {
		return ""
	}
	return " (as of " + f.Changed.UTC().Format(time.RFC3339) + ")"
}

// NewestFirst orders the leftovers of one volume from newest to oldest. Copies always come last: their timestamp is the snapshot time,
// which is later than the last write to the original data.
func NewestFirst(a, b FoundVolume) int {
	if order := FalseFirst(a.Replica, b.Replica); order != 0 {
		return order
	}
	return b.Changed.Compare(a.Changed)
}

// foundRetry is the retry delay for a slot that waits for a user to choose among leftover volumes.
const foundRetry = 5 * time.Second

// Formats of the refusals caused by a leftover volume. All take the volume's name, and the first two also take its age.
const (
	foundAmongOthers = "is one of several nodes with data in volume %s from a previous cluster%s; " +
		"to choose a node, run: orch volume create %[1]s --node NODE"
	foundReplica = "has only a copy of volume %s from a previous cluster%s; " +
		"to start from the copy and discard its snapshots, run: orch volume create %[1]s --node NODE"
	foundElsewhere = "lacks volume %s, which another node has from a previous cluster; " +
		"to start on a node without that data, run: orch volume create %[1]s --node NODE"
)

// foundEarlier is the refusal of [Auction.postponeIncompleteSearches].
const foundEarlier = "a node that did not respond may have data from a previous cluster; " +
	"to choose a node, run: orch volume create NAME --node NODE"

// postponeIncompleteSearches leaves a slot to the next auction if data for it was found before, and a bid is missing now.
// Otherwise a slow node's data would seem to be gone, and the task would start on other data without the user's choice.
func (a *Auction) postponeIncompleteSearches() {
	if !slices.ContainsFunc(a.bidderList, (*bidder).isBidMissing) {
		return
	}

	for _, index := range a.openSlots {
		if slot := a.slots[index]; slot.DataFound {
			slot.addRefusal(byAuctioneer, refuseTemporarily(foundRetry, CodeDataFound, foundEarlier))
			slot.done = true
		}
	}
	a.removeDoneSlots()
}

// isBidMissing reports whether the node is late or could not be reached.
func (b *bidder) isBidMissing() bool {
	refusal := b.refusal()
	return refusal != nil && refusal.Code == CodeNoAnswer
}

// excludeByFoundVolumes keeps tasks from starting on the wrong data when bidders report volumes left by a previous cluster.
func (a *Auction) excludeByFoundVolumes() {
	var withVolumes []*bidder
	for _, node := range a.bidderList {
		if len(node.bid.Found) > 0 {
			withVolumes = append(withVolumes, node)
		}
	}
	if len(withVolumes) == 0 {
		return
	}

	slices.SortStableFunc(withVolumes, func(x, y *bidder) int { return NewestFirst(x.bid.Found[0], y.bid.Found[0]) })
	for _, slot := range a.openSlots {
		a.barNodesWithWrongData(a.slots[slot], withVolumes)
	}
}

// barNodesWithWrongData keeps a task with the volumes that a previous cluster left behind, by barring the nodes that lack
// them. If several Docker daemons have such volumes, or one has a copy, all nodes are barred until a user chooses.
func (a *Auction) barNodesWithWrongData(slot *slotState, withVolumes []*bidder) {
	names := a.lot.Call.Job.BindingVolumes(slot.Slot)
	var found []FoundVolume
	for _, node := range withVolumes {
		found = append(found, node.foundVolumesNamed(names)...)
	}
	if len(found) == 0 {
		return
	}

	engine := onlyEngine(found)

	// Visit the nodes with data first, so that their refusals come first in the message for users.
	for _, node := range slices.Concat(withVolumes, a.bidderList) {
		if slices.Contains(slot.Barred, node.ID) {
			continue
		}
		if refusal := node.checkFoundVolumes(names, found[0].Volume, engine); refusal != nil {
			slot.Barred = append(slot.Barred, node.ID)
			slot.addRefusal(node.ID, refusal)
		}
	}
}

// foundVolumesNamed returns the bidder's leftover volumes that have one of the given names.
func (b *bidder) foundVolumesNamed(names []string) []FoundVolume {
	var matches []FoundVolume
	for _, found := range b.bid.Found {
		if slices.Contains(names, found.Volume) {
			matches = append(matches, found)
		}
	}
	return matches
}

// onlyEngine returns the single engine that has all the leftover volumes. It returns "" if they are on several engines or include a
// copy, because only a user can then choose the right data.
func onlyEngine(found []FoundVolume) string {
	engine := found[0].Engine
	for _, volume := range found {
		if volume.Replica || volume.Engine != engine {
			return ""
		}
	}
	return engine
}

// checkFoundVolumes keeps a task off this node unless the node has the right data from a previous cluster. That data is in
// the named volumes on chosenEngine, a Docker daemon. If chosenEngine is "", a user has yet to choose the data.
func (b *bidder) checkFoundVolumes(names []string, exampleVolume, chosenEngine string) *api.Refusal {
	local := b.foundVolumesNamed(names)
	if len(local) == 0 {
		return refuseTemporarily(foundRetry, CodeDataFound, foundElsewhere, exampleVolume)
	}
	if local[0].Engine == chosenEngine {
		return nil
	}

	// The bidder has data, but it is either a copy or one of several candidates.
	for _, found := range local {
		if found.Replica {
			return refuseTemporarily(foundRetry, CodeDataFound, foundReplica, found.Volume, found.Age())
		}
	}
	return refuseTemporarily(foundRetry, CodeDataFound, foundAmongOthers, local[0].Volume, local[0].Age())
}
