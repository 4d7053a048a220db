package peer

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	// forgetEvery is how often a node checks whether the absent nodes that gossip keeps calling are still members.
	forgetEvery = time.Second
	// recordWait is how long a node that acts waits for the member record of an absent node.
	recordWait = time.Minute
	// The pause between two calls of a node that a minority has removed is the age of the removal divided by recallShare, within
	// these limits.
	recallShare    = 60
	minRecallPause = 10 * time.Second
	maxRecallPause = 10 * time.Minute
)

// forgetRemoved has gossip stop calling absent nodes that are no members, until ctx ends. The table has the removal of such a
// node or, if that was long ago, no record of it.
func (p *Peer) forgetRemoved(ctx context.Context) error {
	tick := timing.NewTicker(forgetEvery)
	defer tick.Stop()
	var missing map[string]time.Time // since when the table lacks the record of a node
	for {
		was := missing
		missing = map[string]time.Time{}
		for _, id := range p.state.Membership.Absent() {
			r, known := p.state.Table.Get(record.MemberKey(api.NodeID(id)))
			since, before := was[id]
			switch {
			case known && r.Removed, p.state.IsBanned(api.NodeID(id)):
				p.state.Membership.Remove(id)
			case known || !p.knowsAllMembers():
			case !before:
				missing[id] = time.Now()
			case time.Since(since) < recordWait:
				missing[id] = since
			default:
				p.state.Membership.Forget(id)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C():
		}
	}
}

// recallUnbanned keeps calling the nodes that a minority has removed, until ctx ends. They may be the majority of a partition, and may
// have banned this node. They no longer call it then, so this node would never find out.
func (p *Peer) recallUnbanned(ctx context.Context) error {
	calledAt := map[string]time.Time{} // by the key of the removal
	tick := timing.NewTicker(minRecallPause)
	defer tick.Stop()

	for {
		var due []string
		p.state.Table.Range(record.RemovalPrefix, func(r gossip.Record) bool {
			removal, _ := record.DecodeRemoval(r) // the index logs an unreadable record
			pause := min(time.Since(time.UnixMilli(r.Time))/recallShare, maxRecallPause)
			mayAnswer := removal.Is(record.Unbanned) && removal.Recall != "" && removal.Secret == p.state.Config.Secret.ID()
			if mayAnswer && time.Since(calledAt[r.Key]) >= pause {
				calledAt[r.Key] = time.Now()
				due = append(due, removal.Recall)
			}
			return true
		})
		if len(due) > 0 && !p.state.IsBanned(p.ID) {
			p.state.Membership.Recall(ctx, due)
		}

		select {
		case <-ctx.Done():
			return nil
		case <-tick.C():
		}
	}
}

// knowsAllMembers reports whether the table is complete enough to conclude that a node without a member record is no member.
func (p *Peer) knowsAllMembers() bool {
	synced := p.state.Table.EverSynced()
	_, lost := p.state.Config.Dir.Lost()
	return p.state.Get(func(c *core.Core) bool { return !lost && c.Phase.CheckReady() == nil && (synced || c.Table.Alone()) })
}
