package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// NewFor is how long a node that has begun to act leaves its jobs to the nodes that acted before.
const NewFor = 2 * time.Second

const bootGrace = 30 * time.Second // an owner not seen since this node started counts as unknown

const backFor = NewFor / 2 // after a node began to act, others still repair its jobs

const gossipOnlyAfter = time.Minute // a node that only gossip reaches is given up as coordinator

// candidates returns the nodes that an auction of a job whose record has that format could ask.
func candidates(nodes map[api.NodeID]*world.Node, format int) []bidding.Candidate {
	out := make([]bidding.Candidate, 0, len(nodes))
	for id, n := range nodes {
		if n.Left {
			continue
		}
		tooOld := ""
		if !n.CanRead(format) {
			tooOld = fmt.Sprintf("runs orch %s, which does not know what this job asks for: upgrade it", n.Version)
		}
		out = append(out, bidding.Candidate{
			ID: id, Name: n.Name, Alive: n.Alive, State: n.State, Cordoned: n.Cordoned(), Drivers: n.Drivers, Allow: n.Allow,
			Capacity: n.Capacity, Free: n.Free, Tasks: n.Tasks, VersionTooOld: tooOld,
		})
	}
	slices.SortFunc(out, func(a, b bidding.Candidate) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return out
}
