package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// ReplicateNow has the copies of a volume brought up to date at the next look, and not at their turn: a node has found its copy
// damaged. Busy says that an update is under way, and fault why the last one has not reached that node. Kept is false if this node
// keeps no copies of the volume up to date now.
func (m *Manager) ReplicateNow(volume string, on api.NodeID, now time.Time) (kept, busy bool, fault string) {
	if m.carrying[volume] != nil { // a move repairs the copy that it needs, and the next home the others
		return false, false, ""
	}
	for _, t := range m.upkeeps {
		if !slices.Contains(t.Volumes, volume) {
			continue
		}
		t.due, m.copiesAt = time.Time{}, time.Time{}
		kept, busy, fault = true, t.flow != nil, t.faults[m.host.World(now).Node(on).Engine()]
	}
	return kept, busy, fault
}

// PrimaryNode returns the node that brings the copies of a volume up to date, or "" if tasks use the volume nowhere.
func PrimaryNode(w *world.World, volume string) api.NodeID {
	used := record.PrimaryOf(w.Index.Volumes[volume])
	if used == nil || used.Unused {
		return ""
	}
	return w.NodeOfVolume(used)
}
