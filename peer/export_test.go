package peer

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// The functions in this file give tests outside the package access to what a node knows.

// LastAuction returns the id of the last auction that this node held for a slot, or "".
func (p *Peer) LastAuction(k record.SlotKey) string {
	if all := p.loop.Auctioneer.Sheets().Of(k.Job, k.Incarnation, k.Slot); len(all) > 0 {
		return all[0].ID
	}
	return ""
}

// OpenLimits returns the limits on connections and streams from all other nodes.
var OpenLimits = openLimits

// ForgetSearch makes p refuse to search logs, as nodes of the second release do.
func (p *Peer) ForgetSearch() {
	p.Talk.Serve(func(ctx context.Context, from api.NodeID, q rpc.Question, send func(rpc.Answer) error) rpc.Answer {
		if q.Op == rpc.Grep {
			q.Op = "unknown"
		}
		return p.reply(ctx, from, q, send)
	})
}
