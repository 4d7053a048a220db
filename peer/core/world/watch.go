package world

import (
	"maps"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
)

// A JobWatch is an [index.Cursor] that also yields the jobs with tasks on a node whose state has
// changed. It ignores free capacity, which changes with every task. The zero value is ready to use.
type JobWatch struct {
	index.Cursor
	nodes map[api.NodeID]watchedNode
}

// A watchedNode is what a JobWatch remembers of a node.
type watchedNode struct {
	nodeState
	traits api.Traits // what constraints match; they can arrive long after the gossip of a new boot
}

// nodeState has the facts about a node that say whether and how its tasks work.
type nodeState struct {
	name, boot, zone, version string
	state, engine             string
	format                    int
	fault                     Fault

	isSound, isMember, hasLeft, hasTaskNetwork, isSynced bool
}

// IsSound reports whether the node responds, takes connections and has all its drivers. The state of
// tasks on any other node may change with the time alone.
func (n *Node) IsSound() bool {
	return n.Up() && n.TakesConnections() && !n.IsSilent() && len(n.LostDrivers) == 0
}

// Next is [index.Cursor.Next] for a world.
func (j *JobWatch) Next(w *World) (names []string, all bool) {
	if j.nodes == nil {
		j.nodes = map[api.NodeID]watchedNode{}
	}

	for id := range j.nodes {
		if w.Nodes[id] == nil {
			delete(j.nodes, id)
			j.Keep(w.Index.JobsOn(id)...)
		}
	}

	for id, node := range w.Nodes {
		current := watchedNode{
			name: w.NameOf(id), boot: node.Boot, zone: node.Zone, version: node.Version, format: node.ReadsFormat, fault: node.Fault,
			state: node.State, engine: node.Engine(), isSynced: !node.Unsynced && !node.GossipOnly,
			isSound: node.IsSound(), isMember: node.IsMember(), hasLeft: node.Left, hasTaskNetwork: node.WhyNoTaskNetwork() == "",
		}
		current.traits, _ = node.traits()

		if last := j.nodes[id]; last.nodeState != current.nodeState || !sameTraits(last.traits, current.traits) {
			j.nodes[id] = current
			j.Keep(w.Index.JobsOn(id)...)
		}
	}
	return j.Cursor.Next(w.Index, w.Now)
}

func sameTraits(a, b api.Traits) bool {
	sameHardware := a.OS == b.OS && a.Arch == b.Arch && a.GPUs == b.GPUs
	return sameHardware && a.ID == b.ID && a.Name == b.Name && maps.Equal(a.Labels, b.Labels)
}
