package bidding

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Found describes a named volume that a previous cluster left on a bidder's engine. The volume has data, but no record in the table.
//
// Moving a volume leaves the old data behind, so several engines can have the same volume, and only a user knows which is the right
// one. A slot that needs the volume is placed only if exactly one engine has the data and none has a copy. Otherwise the slot waits.
type Found struct {
	Volume  string `json:"volume"`
	Engine  string `json:"engine"`
	Replica bool   `json:"copy,omitempty"` // the engine has only a copy; starting a task on it would discard its snapshots
	// Changed is when the data last changed, or zero if that is not known.
	Changed time.Time `json:"changed,omitzero"`
}

// Age returns a clause that says when the data last changed, or "".
func (f Found) Age() string {
	if f.Changed.IsZero() {
		return ""
	}
	return " (as of " + f.Changed.UTC().Format(time.RFC3339) + ")"
}

// NewestFirst orders the leftovers of one volume from newest to oldest. Copies always come last: their timestamp is the snapshot time,
// which is later than the last write to the original data.
func NewestFirst(a, b Found) int {
	switch {
	case a.Replica == b.Replica:
		return b.Changed.Compare(a.Changed)
	case a.Replica:
		return 1
	}
	return -1
}

// foundRetry is the retry delay for a slot that waits for a user to choose among leftover volumes.
const foundRetry = 5 * time.Second

// Formats of the refusals caused by a leftover volume. All take the volume's name, and the first two also take its age.
const (
	foundAmongOthers = "is one of several nodes with data in volume %s from a previous cluster%s; " +
		"to choose a node, run: orch volume create %[1]s --node NODE"
	foundReplica = "has only a copy of volume %s from a previous cluster%s; " +
		"to start from the copy and discard its snapshots, run for that node: orch volume create %[1]s --node NODE"
	foundElsewhere = "lacks volume %s, which another node has from a previous cluster; " +
		"to start without that data, run for the node that lacks it: orch volume create %[1]s --node NODE"
)

// excludeByFoundVolumes keeps tasks from starting on the wrong data when bidders report volumes left by a previous cluster. If a single
// engine has the volumes of an open slot, all nodes on other engines are excluded from the slot. If several engines have them, or one has a
// copy, every node is excluded until a user chooses.
func (a *Auction) excludeByFoundVolumes() {
	withVolumes := slices.DeleteFunc(slices.Clone(a.order), func(b *bidder) bool { return len(b.bid.Found) == 0 })
	if len(withVolumes) == 0 {
		return
	}

	slices.SortStableFunc(withVolumes, func(x, y *bidder) int { return NewestFirst(x.bid.Found[0], y.bid.Found[0]) })
	for _, slot := range a.open {
		state := a.slots[slot]
		names := a.lot.Call.Job.BindingVolumes(slot)
		var found []Found
		for _, b := range withVolumes {
			found = append(found, b.foundVolumesNamed(names)...)
		}
		if len(found) == 0 {
			continue
		}

		engine := onlyEngine(found)

		// Visit the nodes with data first, so that their refusals come first in the message for users.
		for _, b := range slices.Concat(withVolumes, a.order) {
			if why := b.refuseForFoundVolumes(names, found[0].Volume, engine); why != nil && !slices.Contains(state.Barred, b.ID) {
				state.Barred = append(state.Barred, b.ID)
				state.refuse(b.ID, why)
			}
		}
	}
}

// foundVolumesNamed returns the bidder's leftover volumes that have one of the given names.
func (b *bidder) foundVolumesNamed(names []string) []Found {
	return slices.DeleteFunc(slices.Clone(b.bid.Found), func(f Found) bool { return !slices.Contains(names, f.Volume) })
}

// onlyEngine returns the single engine that has all the leftover volumes. It returns "" if they are on several engines or include a
// copy, because only a user can then choose the right data.
func onlyEngine(found []Found) string {
	if slices.ContainsFunc(found, func(f Found) bool { return f.Replica || f.Engine != found[0].Engine }) {
		return ""
	}
	return found[0].Engine
}

// refuseForFoundVolumes returns why the bidder must not get a slot that needs the named volumes, some of which a previous cluster left
// behind. It returns nil if the bidder has the data on the chosen engine, which is "" if a user must choose. The example volume is named in
// the refusal of a bidder that has no data.
func (b *bidder) refuseForFoundVolumes(names []string, exampleVolume, chosenEngine string) *api.Refusal {
	own := b.foundVolumesNamed(names)
	copyIndex := slices.IndexFunc(own, func(f Found) bool { return f.Replica })
	switch {
	case len(own) == 0:
		return refuseFor(foundRetry, CodeDataFound, foundElsewhere, exampleVolume)
	case own[0].Engine == chosenEngine:
		return nil
	case copyIndex >= 0:
		return refuseFor(foundRetry, CodeDataFound, foundReplica, own[copyIndex].Volume, own[copyIndex].Age())
	}
	return refuseFor(foundRetry, CodeDataFound, foundAmongOthers, own[0].Volume, own[0].Age())
}
