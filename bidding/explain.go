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
	need := a.lot.Call.Job.Resources
	var full []fullNode
	var others []NodeRefusal
	var notAsked []api.NotAsked
	neverFits := true

	for _, r := range refusals {
		b := a.bidders[r.Node]
		if r.Refusal.Code != CodeNoRoom || b == nil || b.Capacity == (api.Resources{}) {
			others, neverFits = append(others, r), false
			continue
		}

		// Subtract the instances that the node did bid for.
		free := b.bid.Free
		for range b.bid.Scores {
			free = free.Sub(need)
		}
		full = append(full, fullNode{displayName(b.ID, b.Name), free.Max(api.Resources{}), b.Capacity})
		neverFits = neverFits && !need.Fits(b.Capacity)
	}

	for _, n := range a.notAsked() {
		neverFits = neverFits && n.Capacity != (api.Resources{}) && !need.Fits(n.Capacity)
		if n.Code == CodeNoRoom {
			full = append(full, fullNode{displayName(n.Node, n.NodeName), n.Free, n.Capacity})
		} else {
			notAsked = append(notAsked, n)
		}
	}

	shortage := describeShortage(need, full)
	switch {
	case shortage == "":
		return a.groupReasons(refusals, a.notAsked())
	case neverFits:
		shortage += " (exceeds the total capacity of every node)"
	}
	if len(others)+len(notAsked) == 0 {
		return shortage
	}
	return shortage + "; " + a.groupReasons(others, notAsked)
}

// describeShortage describes the resources that a task needs, and the node that comes closest to having them. It returns "" if there
// are no nodes, or if one node appears to have enough, which means that the numbers are out of date.
func describeShortage(need api.Resources, nodes []fullNode) string {
	memory, cpus := true, true // whether every node lacks this resource
	for _, n := range nodes {
		memory = memory && need.Memory > n.free.Memory
		cpus = cpus && need.CPUs > n.free.CPUs
		if need.Fits(n.free) {
			return ""
		}
	}
	if len(nodes) == 0 {
		return ""
	}

	if !memory && !cpus { // some lack memory, and the others CPU
		memory, cpus = true, true
	}

	best := slices.MaxFunc(nodes, func(a, b fullNode) int {
		return cmp.Or(cmp.Compare(a.coverage(need, memory, cpus), b.coverage(need, memory, cpus)),
			cmp.Compare(a.capacity.Memory, b.capacity.Memory), strings.Compare(b.name, a.name))
	})

	var what, has []string
	if cpus {
		what = append(what, need.CPUs.String()+" cpus")
		has = append(has, fmt.Sprintf("%s cpus free of %s (increase with orch start --cpus)", best.free.CPUs, best.capacity.CPUs))
	}
	if memory {
		what = append(what, need.Memory.String())
		has = append(has, fmt.Sprintf("%s free of %s", best.free.Memory, best.capacity.Memory))
	}
	return fmt.Sprintf("needs %s; the closest match is %s with %s", strings.Join(what, " and "), best.name, strings.Join(has, " and "))
}

// coverage returns the fraction of the needed resources that is free on the node, measured by the scarcer resource. The flags select
// which resources to consider.
func (n fullNode) coverage(need api.Resources, memory, cpus bool) float64 {
	part := 1.0
	if memory && need.Memory > 0 {
		part = min(part, float64(n.free.Memory)/float64(need.Memory))
	}
	if cpus && need.CPUs > 0 {
		part = min(part, float64(n.free.CPUs)/float64(need.CPUs))
	}
	return part
}

// groupReasons formats the reasons why nodes refused or were not asked, grouping nodes with the same reason: "vps1, home: port 80/tcp
// is in use by web.0; old: draining". Long lists are truncated.
func (a *Auction) groupReasons(refusals []NodeRefusal, notAsked []api.NotAsked) string {
	var reasons []string
	names := map[string][]string{}
	add := func(reason, name string) {
		if names[reason] == nil {
			reasons = append(reasons, reason)
		}
		names[reason] = append(names[reason], name)
	}

	for _, r := range refusals {
		add(r.Refusal.Reason, a.nameOf(r.Node))
	}
	for _, n := range notAsked {
		add(n.Reason, displayName(n.Node, n.NodeName))
	}

	if len(reasons) == 0 {
		return "no nodes available"
	}
	if driver, ok := strings.CutPrefix(reasons[0], "no driver "); ok && len(reasons) == 1 {
		return "no node has the driver " + driver + " (orch start --drivers)"
	}

	const maxListed = 4
	var parts []string
	for _, reason := range reasons[:min(maxListed, len(reasons))] {
		nodes := names[reason]
		more := ""
		if len(nodes) > maxListed {
			nodes, more = nodes[:maxListed], fmt.Sprintf(" and %d more", len(nodes)-maxListed)
		}
		parts = append(parts, strings.Join(nodes, ", ")+more+": "+reason)
	}
	if len(reasons) > maxListed {
		parts = append(parts, fmt.Sprintf("%d more reasons", len(reasons)-maxListed))
	}
	return strings.Join(parts, "; ")
}

// nameOf returns a node's display name. An empty ID stands for the auctioneer.
func (a *Auction) nameOf(node api.NodeID) string {
	b := a.bidders[node]
	switch {
	case node == "":
		return displayName(a.lot.Auctioneer, a.lot.AuctioneerName)
	case b != nil:
		return displayName(node, b.Name)
	}
	return node.Short()
}

// displayName returns name, or a short form of the ID if there is none.
func displayName(node api.NodeID, name string) string { return cmp.Or(name, node.Short()) }
