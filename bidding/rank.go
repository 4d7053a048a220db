package bidding

import (
	"cmp"
	"maps"

	"github.com/exitae337/orchestergo/api"
)

// This file defines the order of nodes for a task. Auctions, shortlists and predictions all use it.

// Standing is what ranks a node for one task before its score does. See [Standing.Compare].
type Standing struct {
	Volumes    float64   // the share of the job's new volumes that the node has
	NoNetwork  bool      // as in [Candidate]
	LabelTasks int       // the job's other tasks on nodes with the same value of [api.Job.SpreadOver]
	Shortfall  api.Bytes // see [Shortfall]
	ZoneTasks  int       // the job's other tasks in the node's zone; 0 unless the job keeps its tasks apart
	NodeTasks  int       // the job's other tasks on the node; likewise
	GroupCopy  bool      // as in [Candidate]
	Interrupts bool      // as in [Bid]
}

// A criterion is the part of a [Standing] that decides between two nodes.
type criterion int

const (
	byScore criterion = iota // the standings are equal
	byVolumes
	byNetwork
	byMemory
	byZone
	byNode
	byCopy
	byRequests
)

// outrankedClauses has the text of [api.SheetRow.Outranked] for each criterion.
var outrankedClauses = [...]string{
	byScore:    "",
	byVolumes:  "which lacks the job's volumes",
	byNetwork:  "which has no task network",
	byMemory:   "which is low on memory",
	byZone:     "whose zone has more tasks of the job",
	byNode:     "which has more tasks of the job",
	byCopy:     "which has a volume copy of a job with the same --apart group",
	byRequests: "which would have to cut open requests",
}

// Compare returns a negative number if this node ranks before the other, a positive number if it ranks after it, and 0
// if the higher score decides. The first difference counts:
//
//  1. more of the job's volumes
//  2. a task network
//  3. fewer tasks for the node's value of [api.Job.SpreadOver]
//  4. a smaller memory shortfall
//  5. fewer tasks on the node
//  6. fewer tasks in the node's zone
//  7. no volume copy of another job of the anti-affinity group
//  8. no need to stop an instance that is finishing its requests
//
// By rules 5 and 6, an unused zone comes first and an unused node next. Unlike with rule 3, the only node of a zone
// does not get a second task while nodes elsewhere have none.
func (s Standing) Compare(other Standing) int {
	order, _ := s.decide(other)
	return order
}

// decide implements [Standing.Compare], and also returns the criterion that decided.
func (s Standing) decide(other Standing) (int, criterion) {
	switch {
	case s.Volumes != other.Volumes:
		return cmp.Compare(other.Volumes, s.Volumes), byVolumes
	case s.NoNetwork != other.NoNetwork:
		return FalseFirst(s.NoNetwork, other.NoNetwork), byNetwork
	case s.LabelTasks != other.LabelTasks:
		return cmp.Compare(s.LabelTasks, other.LabelTasks), byZone
	case s.Shortfall != other.Shortfall:
		return cmp.Compare(s.Shortfall, other.Shortfall), byMemory
	case s.NodeTasks != other.NodeTasks:
		return cmp.Compare(s.NodeTasks, other.NodeTasks), byNode
	case s.ZoneTasks != other.ZoneTasks:
		return cmp.Compare(s.ZoneTasks, other.ZoneTasks), byZone
	case s.GroupCopy != other.GroupCopy:
		return FalseFirst(s.GroupCopy, other.GroupCopy), byCopy
	case s.Interrupts != other.Interrupts:
		return FalseFirst(s.Interrupts, other.Interrupts), byRequests
	}
	return 0, byScore
}

// Spread holds where a job's tasks are, and by which rules they are spread. The zero value spreads nothing.
type Spread struct {
	Apart     bool               // the tasks stay apart by zone and node
	OverLabel bool               // the zones are the values of [api.Job.SpreadOver]
	Nodes     map[api.NodeID]int // as [Call.Siblings]
	Zones     map[string]int     // as [Call.Zones]
}

// KeepsApart reports whether the job's tasks stay apart by zone and node, whatever the scores are.
func KeepsApart(job *api.Job, weights Weights) bool {
	return job.Type == api.ServiceJob && !job.Pack && weights.of(siblingsTerm, siblingsWeight) > 0
}

// Spread returns the spread of the job's tasks that are not on offer. It shares its maps with the call.
func (c *Call) Spread() Spread {
	return Spread{
		Apart:     KeepsApart(&c.Job, c.Weights),
		OverLabel: c.Job.SpreadOver != "",
		Nodes:     c.Siblings,
		Zones:     c.Zones,
	}
}

// CountSibling changes the call's number of tasks on a node, and in its zone, by delta. The call's maps must not be nil.
func (c *Call) CountSibling(node api.NodeID, zone string, delta int) {
	c.Siblings[node] += delta
	if zone != "" || c.Job.SpreadOver != "" {
		c.Zones[zone] += delta
	}
}

// Standing returns a node's standing with only the counts of tasks filled in.
func (s Spread) Standing(node api.NodeID, zone string) Standing {
	return s.count(Standing{}, node, zone)
}

// count returns the standing with the current counts of tasks for the node.
func (s Spread) count(standing Standing, node api.NodeID, zone string) Standing {
	if s.OverLabel {
		standing.LabelTasks = s.Zones[zone]
	}
	if !s.Apart {
		return standing
	}

	// A node without a zone is a failure domain of its own.
	standing.NodeTasks = s.Nodes[node]
	standing.ZoneTasks = standing.NodeTasks
	if s.isZone(zone) {
		standing.ZoneTasks = s.Zones[zone]
	}
	return standing
}

// isZone reports whether the nodes with that label value are counted together.
func (s Spread) isZone(zone string) bool { return s.OverLabel || s.Apart && zone != "" }

// clone returns a copy that can be added to.
func (s Spread) clone() Spread {
	copied := Spread{Apart: s.Apart, OverLabel: s.OverLabel, Nodes: map[api.NodeID]int{}, Zones: map[string]int{}}
	maps.Copy(copied.Nodes, s.Nodes)
	maps.Copy(copied.Zones, s.Zones)
	return copied
}

// add counts one more task on the node.
func (s Spread) add(node api.NodeID, zone string) {
	s.Nodes[node]++
	s.Zones[zone]++
}
