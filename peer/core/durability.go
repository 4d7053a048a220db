package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// durableDisks is how many disks make a write safe, where there are as many members.
const durableDisks = 3

// DurableDisks returns on how many nodes' disks a write has to be to count as durable: three, or all members if there are fewer. A
// node that is alive and ready counts even if its member record has not arrived yet.
func (p *Peers) DurableDisks(now time.Time) int {
	n := 0
	for _, m := range p.index.Members {
		if !m.Removed {
			n++
		}
	}
	if n >= durableDisks {
		return durableDisks
	}

	for id, v := range p.nodes(now) {
		if p.index.Members[id] == nil && v.Coordinates() {
			n++
		}
	}
	return max(1, min(durableDisks, n))
}

// AwardDisks returns on how many nodes' disks the note of an award has to be. Of three members two suffice, so that one may be off. A later
// awarder asks all members, so it misses a note only if all nodes that had it were removed or have lost their disks.
func (p *Peers) AwardDisks(now time.Time) int {
	members := 0
	for _, m := range p.index.Members {
		if !m.Removed {
			members++
		}
	}
	if members == durableDisks {
		return durableDisks - 1
	}
	return p.DurableDisks(now)
}

// forgetAfter is the default of Config.Forget: how long a member can be absent before tombstones are dropped without its having seen
// them.
const forgetAfter = 7 * 24 * time.Hour

// returnShare divides Config.Forget to give the time for which this node must itself have missed a member before it stops waiting: one
// hour by default. After a long power cut, the members need that time to come back one by one.
const returnShare = 168

// TombstoneWitnesses lists the members that must have seen a tombstone before the table drops it: all that are not removed, except
// those that no node has compared tables with for Config.Forget. Heard has the time of each member's last comparison in Unix ms,
// as [gossip.Meta] does, so it does not matter how often this node restarts.
func (p *Peers) TombstoneWitnesses(heard map[string]int64, now time.Time) []gossip.Member {
	var nodes map[api.NodeID]*world.Node // made when needed: each sync asks, and mostly no member has been away
	longAbsent := func(id api.NodeID) bool {
		if id == p.cfg.ID || now.Sub(p.cfg.Started) <= p.cfg.Forget/returnShare { // this node has missed nobody for so long
			return false
		}
		if nodes == nil {
			nodes = p.nodes(now)
		}
		n := nodes[id]
		return n != nil && !n.Alive && now.Sub(n.AbsentSince) > p.cfg.Forget/returnShare
	}

	out := make([]gossip.Member, 0, len(p.index.Members))
	for id, m := range p.index.Members {
		if m.Removed {
			continue
		}
		witness := gossip.Member{ID: string(id), Joined: int64(m.Stamp.Major)}
		unheardFor := now.UnixMilli() - max(heard[witness.ID], witness.Joined)
		if unheardFor > p.cfg.Forget.Milliseconds() && longAbsent(id) {
			continue
		}
		out = append(out, witness)
	}
	return out
}
