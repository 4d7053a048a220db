package peer

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// The functions in this file give tests outside the package access to what a node knows.

// LastAuction returns the id of the last auction that this node held for a slot, or "".
func (p *Peer) LastAuction(k record.SlotKey) string {
	if all := p.loop.Auctioneer.Records().Of(k.Job, k.Incarnation, k.Slot); len(all) > 0 {
		return all[0].ID
	}
	return ""
}

// OpenLimits returns the limits on connections and streams from all other nodes.
var OpenLimits = openLimits

// ForgetSearch makes p refuse to search logs, as nodes of the second release do.
func (p *Peer) ForgetSearch() {
	rpc.GrepLogs.Handle(p.state.RPC, func(context.Context, rpc.LogsRequest) (rpc.LogsResponse, error) {
		return rpc.LogsResponse{}, api.Errorf(api.BadRequest, "node %s does not know the question %q", p.state.Config.Name, rpc.GrepLogs)
	})
}

// State returns what the node knows.
func (p *Peer) State() *state.State { return p.state }
