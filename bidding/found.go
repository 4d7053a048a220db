package bidding

import (
	"maps"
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

// FoundVolumes lists found volumes by node. The map is shared, so it is replaced instead of changed.
type FoundVolumes map[api.NodeID][]FoundVolume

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

// excludeByFoundVolumes keeps tasks from starting on the wrong data when bidders report volumes left by a previous cluster.
func (a *Auction) excludeByFoundVolumes() {
	var withVolumes []*bidder
	for _, node := range a.bidderList {
		if len(node.bid.Found) > 0 {
			withVolumes = append(withVolumes, node)
		}
	}

	slices.SortStableFunc(withVolumes, func(x, y *bidder) int { return NewestFirst(x.bid.Found[0], y.bid.Found[0]) })
	for _, index := range a.openSlots {
		slot := a.slots[index]
		if len(withVolumes) > 0 || len(slot.Found) > 0 {
			slot.Found = a.foundVolumesFor(slot)
			a.barNodesWithWrongData(slot, withVolumes)
		}
	}
}

// foundVolumesFor returns the leftover volumes that a slot needs. If a node could not search for them this time, its earlier
// report still counts. Otherwise a slow or rebooting node would let the task start on other data without the user's choice.
func (a *Auction) foundVolumesFor(slot *slotState) FoundVolumes {
	reports := FoundVolumes{}
	maps.Copy(reports, slot.Found)
	for _, node := range a.bidderList {
		if node.hasSearched() {
			reports[node.ID] = node.bid.Found
		}
	}

	names := a.lot.Call.Job.BindingVolumes(slot.Slot)
	needed := FoundVolumes{}
	for id, volumes := range reports {
		if matches := volumesNamed(volumes, names); len(matches) > 0 {
			needed[id] = matches
		}
	}
	return needed
}

// hasSearched reports whether the node's bid shows which leftover volumes it has.
func (b *bidder) hasSearched() bool {
	if len(b.bid.Found) > 0 {
		return true
	}
	if b.bid.SearchFailed {
		return false
	}

	refusal := b.refusal()
	if refusal == nil {
		return true
	}
	return refusal.Code != CodeNoAnswer && refusal.Code != CodeNoDriver
}

// barNodesWithWrongData keeps a task with the volumes that a previous cluster left behind, by barring the nodes that lack
// them. If several Docker daemons have such volumes, or one has a copy, all nodes are barred until a user chooses.
func (a *Auction) barNodesWithWrongData(slot *slotState, withVolumes []*bidder) {
	var found []FoundVolume
	for _, id := range slices.Sorted(maps.Keys(slot.Found)) {
		found = append(found, slot.Found[id]...)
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
		if refusal := checkFoundVolumes(slot.Found[node.ID], found[0].Volume, engine); refusal != nil {
			slot.Barred = append(slot.Barred, node.ID)
			slot.addRefusal(node.ID, refusal)
		}
	}
}

// volumesNamed returns the volumes that have one of the given names.
func volumesNamed(volumes []FoundVolume, names []string) []FoundVolume {
	var matches []FoundVolume
	for _, found := range volumes {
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

// checkFoundVolumes keeps a task off a node unless its local volumes are the right data from a previous cluster. That data is
// on chosenEngine, a Docker daemon. If chosenEngine is "", a user has yet to choose the data.
func checkFoundVolumes(local []FoundVolume, exampleVolume, chosenEngine string) *api.Refusal {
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
