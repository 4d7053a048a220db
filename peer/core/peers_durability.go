package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// durableDisks is the number of disks that make a write durable, if the cluster has that many members.
const durableDisks = 3

// DurableDisks returns the number of nodes that must store a write for it to be durable: three, or all members of a smaller
// cluster.
func (p *Peers) DurableDisks(now time.Time) int {
	count := p.CountMembers()
	if count >= durableDisks {
		return durableDisks
	}

	// A live, ready node counts even if its member record has not arrived yet.
	for id, node := range p.nodes(now) {
		if p.index.Members[id] == nil && node.MayCoordinate() {
			count++
		}
	}

	if count == 0 {
		return 1
	}
	return min(count, durableDisks)
}

// CountMembers returns the number of current members in the table.
func (p *Peers) CountMembers() int {
	count := 0
	for _, member := range p.index.Members {
		if !member.Removed {
			count++
		}
	}
	return count
}

// AwardDisks returns the number of nodes that must store the award of an at-most-once task before the award is sent. In a
// cluster of three, two are enough, so that one node may be down. A node that later takes over the job syncs with all
// members, so it misses an award only if every node that stored it was removed or lost its disk.
func (p *Peers) AwardDisks(now time.Time) int {
	if p.CountMembers() == durableDisks {
		return durableDisks - 1
	}
	return p.DurableDisks(now)
}

// LeastAwardDisks returns how many of the [Peers.AwardDisks] a job cannot do without. For a command, that is half of the members that
// may be running, as for a takeover. The job may be nil.
func (p *Peers) LeastAwardDisks(job *record.Job, now time.Time) int {
	wanted := p.AwardDisks(now)
	if job == nil || !job.Spec.IsCommand() {
		return wanted
	}

	// Another node may replace the awarder of a rerun, and relies on finding the award.
	for key, task := range p.index.Slots.Get(job.Spec.Name) {
		if key.Incarnation == job.Incarnation() && task.Reruns() > 0 {
			return wanted
		}
	}

	half := (world.CountMayBeRunning(p.nodes(now)) + 1) / 2
	return min(wanted, max(half, 1))
}

// forgetAfter is the default of Config.Forget: how long a member can be absent before tombstones are dropped without its
// having seen them.
const forgetAfter = 7 * 24 * time.Hour

// returnShare is the divisor of Config.Forget that gives how long this node must itself observe a member's absence before
// giving up on it. The default works out to one hour, which lets members return one by one after a long power outage.
const returnShare = 168

// TombstoneWitnesses returns the members that must have seen a deletion before its marker can be dropped. Members that no
// node has synced with for Config.Forget are left out.
//
// lastSync holds each member's last sync time in Unix milliseconds, as in [gossip.Meta]. These times survive restarts of
// this node.
func (p *Peers) TombstoneWitnesses(lastSync map[string]int64, now time.Time) []gossip.Member {
	var nodes map[api.NodeID]*world.Node // built lazily: this runs at every sync, and is rarely needed

	witnesses := make([]gossip.Member, 0, len(p.index.Members))
	for id, member := range p.index.Members {
		if member.Removed {
			continue
		}

		witness := gossip.Member{ID: string(id), Joined: int64(member.Stamp.Major)}
		lastContact := max(lastSync[witness.ID], witness.Joined)
		if id != p.cfg.ID && p.isSyncOverdue(lastContact, now) {
			if nodes == nil {
				nodes = p.nodes(now)
			}
			if p.isLongAbsent(nodes[id], now) {
				continue
			}
		}
		witnesses = append(witnesses, witness)
	}
	return witnesses
}

// isSyncOverdue reports whether a member's last contact, in Unix milliseconds, is older than Config.Forget.
func (p *Peers) isSyncOverdue(lastContact int64, now time.Time) bool {
	uptime := now.Sub(p.cfg.Started)
	if uptime <= p.cfg.Forget/returnShare {
		return false // this node has not been up long enough to tell
	}
	return now.UnixMilli()-lastContact > p.cfg.Forget.Milliseconds()
}

// isLongAbsent reports whether this node has observed another node's absence for long enough to give up on it.
func (p *Peers) isLongAbsent(node *world.Node, now time.Time) bool {
	if node == nil || node.Alive {
		return false
	}
	return now.Sub(node.AbsentSince) > p.cfg.Forget/returnShare
}
