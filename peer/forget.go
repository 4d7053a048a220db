package peer

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

const (
	// forgetEvery is how often a node looks whether those that it calls in vain are still members.
	forgetEvery = time.Second
	// recordWait is how long a node that acts waits for the member record of an absent node.
	recordWait = time.Minute
)

// forgetRemoved has gossip stop calling absent nodes that are no members, until ctx ends. The table has the removal of such a
// node or, if that was long ago, no record of it.
func (p *Peer) forgetRemoved(ctx context.Context) error {
	tick := time.NewTicker(forgetEvery)
	defer tick.Stop()
	var missing map[string]time.Time // since when the table lacks the record of a node
	for {
		was := missing
		missing = map[string]time.Time{}
		for _, id := range p.Membership.Absent() {
			r, known := p.Replica.Get(record.MemberKey(api.NodeID(id)))
			switch since, before := was[id]; {
			case known && r.Removed:
				p.Membership.Remove(id)
			case known || !p.knowsAllMembers():
			case !before:
				missing[id] = time.Now()
			case time.Since(since) < recordWait:
				missing[id] = since
			default:
				p.Membership.Forget(id)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// knowsAllMembers reports whether the table can be believed about who is no member.
func (p *Peer) knowsAllMembers() bool {
	synced := p.Replica.EverSynced()
	_, lost := p.Config.Dir.Lost()
	p.Lock()
	defer p.Unlock()
	return !lost && p.Core.Ready() == nil && (synced || p.Core.Alone())
}
