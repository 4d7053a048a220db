package sim

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// This file models the search for existing volumes that precedes an auction. It omits adoptions.

// search asks the nodes for volumes, and passes their answers to the core.
func (a *agent) search(auction action.Auction, request core.SearchRequest) {
	result := policy.Search{Volumes: request.Volumes}
	missing := len(request.Nodes)
	add := func(node api.NodeID, finds []policy.Find, fault string) {
		result.Add(node, finds, fault)
		missing--
		if missing == 0 {
			a.core.Auctioneer.EndSearch(auction, result, a.now())
			a.tickSoon()
		}
	}

	for _, node := range request.Nodes {
		if node != a.id && !a.core.Peers.IsResponsive(node, a.now()) {
			add(node, nil, "it is down")
			continue
		}

		a.askFor(request.Timeout, node, func(dst *agent, answer func(func())) {
			dst.after(dst.host.bidDelay, func() {
				finds := dst.findVolumes(request.Volumes)
				answer(func() { add(node, finds, "") })
			})
		}, func(err error) { add(node, nil, err.Error()) })
	}
}

// findVolumes returns the agent's answer to a search.
func (a *agent) findVolumes(names []string) (finds []policy.Find) {
	for _, name := range names {
		v, exists := a.host.engine.volumes[name]
		if !exists {
			continue
		}

		local := volumes.LocalVolume{Name: name, Record: a.core.Volumes.OwnRecord(name)}
		find := policy.Find{Volume: name, Copy: v.isCopy, Incarnation: v.incarnation}
		if candidate, ok := local.Candidate(find); ok {
			finds = append(finds, candidate)
		}
	}
	return finds
}
