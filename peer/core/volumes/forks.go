package volumes

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A removed node has no vote on leases, and holds back no frozen task. That is the way out after most nodes are lost. But if those
// nodes are only cut off, they keep their own majority, and both sides write. This file finds the volumes that this can happen to.

// RemovalWarnings returns a warning for each volume that could get a second writer if the unreachable node were removed. There
// are none if this node sees a majority.
func RemovalWarnings(w *world.World, node api.NodeID) (warnings []api.Warning) {
	if w.SeesMajority() {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
		if other := otherWriterOf(w, name, node); other != "" {
			warnings = append(warnings, api.Warning{
				Code:    api.WarnSecondWriter,
				Subject: name,
				Detail:  reason.New(reason.RemovalForks, name, w.NameOf(other)).String(),
				Hint:    reason.New(reason.RemovalForksHint).String(),
			})
		}
	}
	return warnings
}

// otherWriterOf returns an unreachable node that may write to the volume while a reachable node does, once the given node is
// removed. It returns "" if there is none.
func otherWriterOf(w *world.World, name string, removed api.NodeID) api.NodeID {
	slots := w.Index.SlotsMounting(name)
	primary := w.PrimaryOf(name)
	if primary == nil {
		if isShared(w.Volumes(name)) && slices.ContainsFunc(slots, func(key record.SlotKey) bool { return isFrozenOn(w, key, name, removed) }) {
			return removed
		}
		return ""
	}
	if primary.Quorum == nil || len(slots) == 0 {
		return "" // no node takes over by itself
	}

	isReachable := func(volume *record.Volume) bool {
		return slices.ContainsFunc(w.NodesWithVolume(volume), func(id api.NodeID) bool { return w.Node(id).IsResponsive() })
	}
	for _, volume := range w.Volumes(name) {
		switch {
		case !volume.IsReplica() || isReachable(volume) == isReachable(primary):
		case isReachable(volume): // this side can fail over while the primary still has its lease
			return w.NodeOfVolume(primary)
		case primary.Quorum.AllowsFailover(): // the primary can regain its lease after the other side has failed over
			return w.NodeOfVolume(volume)
		}
	}
	return ""
}

func isShared(records []*record.Volume) bool {
	return slices.ContainsFunc(records, func(volume *record.Volume) bool { return volume.OnNetworkStorage })
}

// isFrozenOn reports whether the slot's task may write to the volume on the node, and is not replaced as long as that is a member.
func isFrozenOn(w *world.World, key record.SlotKey, volume string, node api.NodeID) bool {
	task := w.Index.Slot(key)
	if task == nil || task.Owner() != node || task.State.Final() {
		return false
	}
	return slices.Contains(record.FencedVolumes(&w.Job(key.Job).Spec, key.Slot, w.Volumes), volume)
}
