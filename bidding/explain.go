package bidding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// fullNode is a node that has too little capacity for the task.
type fullNode struct {
	name           string
	free, capacity api.Resources
}

// explainUnplaced describes for users why no node took a slot. Nodes that lack capacity all report different numbers, so they are
// summarized by the closest one: "needs 64GiB; the closest match is home with 28GiB free of 31.2GiB".
func (a *Auction) explainUnplaced(refusals []NodeRefusal) string {
	if a.lot.DriverMissing {
		return explainMissingDriver(a.lot.Call.Job.Driver)
	}
	if a.lot.DriverUnseen && a.lot.Call.Job.Driver == "docker" {
		return a.groupReasons(refusals, a.notAsked()) + "; " + adviceWithoutDocker
	}

	// Separate the nodes that lack capacity from those with other reasons.
	var full []fullNode
	var otherRefusals []NodeRefusal
	for _, refusal := range refusals {
		if a.isCapacityRefusal(refusal) {
			full = append(full, a.fullBidder(refusal.Node))
		} else {
			otherRefusals = append(otherRefusals, refusal)
		}
	}

	notAsked := a.notAsked()
	var otherNotAsked []api.NotAsked
	for _, node := range notAsked {
		if node.Code == CodeNoRoom {
			name := displayName(node.Node, node.NodeName)
			full = append(full, fullNode{name: name, free: node.Free, capacity: node.Capacity})
		} else {
			otherNotAsked = append(otherNotAsked, node)
		}
	}

	need := a.lot.Call.Job.Resources
	explanation := describeShortage(need, full)
	if explanation == "" {
		return a.groupReasons(refusals, notAsked)
	}

	if len(otherRefusals) == 0 && exceedsEveryNode(need, full, notAsked) {
		explanation += " (exceeds the total capacity of every node)"
	}
	if len(otherRefusals) > 0 || len(otherNotAsked) > 0 {
		explanation += "; " + a.groupReasons(otherRefusals, otherNotAsked)
	}
	return explanation
}

// explainMissingDriver says what to do if no node has a driver. It does not name --drivers for docker: that driver is on by default, so
// it is usually Docker itself that is missing.
func explainMissingDriver(driver string) string {
	if driver != "docker" {
		return "no node has the driver " + driver + " (orch start --drivers)"
	}
	return "no node has the driver docker: " + adviceWithoutDocker
}

const adviceWithoutDocker = "add a node with Docker (in a lab: orch lab up --driver docker), " +
	"or run a command instead of an image: orch run --driver process COMMAND"

// isCapacityRefusal reports whether a bidder of known size refused for lack of CPU or memory.
func (a *Auction) isCapacityRefusal(refusal NodeRefusal) bool {
	if refusal.Refusal.Code != CodeNoRoom {
		return false
	}
	node := a.bidders[refusal.Node]
	return node != nil && node.Capacity != (api.Resources{})
}

// fullBidder returns the capacity that a bidder has left after the instances that it did bid for.
func (a *Auction) fullBidder(id api.NodeID) fullNode {
	node := a.bidders[id]
	free := node.bid.Free
	for range node.bid.Scores {
		free = free.Sub(a.lot.Call.Job.Resources)
	}
	return fullNode{name: displayName(node.ID, node.Name), free: nonNegative(free), capacity: node.Capacity}
}

// exceedsEveryNode reports whether the needed resources are known to exceed the total capacity of each given node.
func exceedsEveryNode(need api.Resources, full []fullNode, notAsked []api.NotAsked) bool {
	for _, node := range full {
		if need.Fits(node.capacity) {
			return false
		}
	}

	for _, node := range notAsked {
		capacityUnknown := node.Capacity == (api.Resources{})
		if capacityUnknown || need.Fits(node.Capacity) {
			return false
		}
	}
	return true
}

// describeShortage describes the resources that a task needs, and the node that comes closest to having them. It returns
// "" if there are no nodes, or if one of them appears to have enough.
func describeShortage(need api.Resources, nodes []fullNode) string {
	if len(nodes) == 0 {
		return ""
	}
	for _, node := range nodes {
		if need.Fits(node.free) {
			return "" // the numbers are out of date
		}
	}

	scarce := scarceResources(need, nodes)
	best := closestMatch(need, nodes, scarce)

	var needed, available []string
	if scarce.cpus {
		const format = "%s cpus free of %s (increase with orch start --cpus)"
		needed = append(needed, need.CPUs.String()+" cpus")
		available = append(available, fmt.Sprintf(format, best.free.CPUs, best.capacity.CPUs))
	}
	if scarce.memory {
		needed = append(needed, need.Memory.String())
		available = append(available, fmt.Sprintf("%s free of %s", best.free.Memory, best.capacity.Memory))
	}
	return fmt.Sprintf("needs %s; the closest match is %s with %s",
		strings.Join(needed, " and "), best.name, strings.Join(available, " and "))
}

// resourceKinds selects memory, CPUs or both.
type resourceKinds struct{ memory, cpus bool }

// scarceResources returns the resources that every node lacks. If some nodes lack memory and the others CPU, it returns both.
func scarceResources(need api.Resources, nodes []fullNode) resourceKinds {
	anyHasMemory := slices.ContainsFunc(nodes, func(node fullNode) bool { return node.free.Memory >= need.Memory })
	anyHasCPUs := slices.ContainsFunc(nodes, func(node fullNode) bool { return node.free.CPUs >= need.CPUs })
	if anyHasMemory && anyHasCPUs {
		return resourceKinds{memory: true, cpus: true}
	}
	return resourceKinds{memory: !anyHasMemory, cpus: !anyHasCPUs}
}

// closestMatch returns the node that covers most of the need for the scarce resources. Ties go to the node with more
// memory, and then to the first name.
func closestMatch(need api.Resources, nodes []fullNode, scarce resourceKinds) fullNode {
	return slices.MaxFunc(nodes, func(a, b fullNode) int {
		return cmp.Or(
			cmp.Compare(a.coverage(need, scarce), b.coverage(need, scarce)),
			cmp.Compare(a.capacity.Memory, b.capacity.Memory),
			strings.Compare(b.name, a.name),
		)
	})
}

// coverage returns the fraction of the need that is free on the node. Of the selected resources, the scarcer one counts.
func (n fullNode) coverage(need api.Resources, selected resourceKinds) float64 {
	covered := 1.0
	if selected.memory && need.Memory > 0 {
		covered = min(covered, float64(n.free.Memory)/float64(need.Memory))
	}
	if selected.cpus && need.CPUs > 0 {
		covered = min(covered, float64(n.free.CPUs)/float64(need.CPUs))
	}
	return covered
}

// groupReasons formats the reasons why nodes refused or were not asked, grouping nodes with the same reason: "vps1, home: port 80/tcp
// is in use by web.0; old: draining". Long lists are truncated.
func (a *Auction) groupReasons(refusals []NodeRefusal, notAsked []api.NotAsked) string {
	groups := reasonGroups{nodes: map[string][]string{}}
	for _, refusal := range refusals {
		groups.add(refusal.Refusal.Reason, a.nameOf(refusal.Node))
	}
	for _, node := range notAsked {
		groups.add(node.Reason, displayName(node.Node, node.NodeName))
	}
	return groups.describe()
}

// reasonGroups collects the names of nodes by the reason why they did not take a slot.
type reasonGroups struct {
	reasons []string            // in order of first appearance
	nodes   map[string][]string // by reason
}

func (g *reasonGroups) add(reason, node string) {
	if g.nodes[reason] == nil {
		g.reasons = append(g.reasons, reason)
	}
	g.nodes[reason] = append(g.nodes[reason], node)
}

// describe lists the first few reasons for users, each with its first few nodes.
func (g *reasonGroups) describe() string {
	if len(g.reasons) == 0 {
		return "no nodes available"
	}

	const maxListed = 4
	var parts []string
	for _, reason := range firstN(g.reasons, maxListed) {
		parts = append(parts, joinNames(g.nodes[reason], maxListed)+": "+reason)
	}
	if len(g.reasons) > maxListed {
		parts = append(parts, fmt.Sprintf("%d more reasons", len(g.reasons)-maxListed))
	}
	return strings.Join(parts, "; ")
}

// joinNames lists up to limit names and counts the rest: "a, b and 3 more".
func joinNames(names []string, limit int) string {
	if len(names) <= limit {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:limit], ", ") + fmt.Sprintf(" and %d more", len(names)-limit)
}

// firstN returns the first n items, or all of them if there are fewer. It does not copy them.
func firstN[T any](items []T, n int) []T { return items[:min(n, len(items))] }

// nameOf returns the display name of a bidder or of the auctioneer.
func (a *Auction) nameOf(id api.NodeID) string {
	if id == byAuctioneer {
		return displayName(a.lot.Auctioneer, a.lot.AuctioneerName)
	}
	if node := a.bidders[id]; node != nil {
		return displayName(id, node.Name)
	}
	return id.Short()
}

// displayName returns name, or a short form of the ID if there is none.
func displayName(node api.NodeID, name string) string { return cmp.Or(name, node.Short()) }
