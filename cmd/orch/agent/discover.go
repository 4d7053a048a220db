package agent

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// announce announces the node by mDNS on the local network until ctx ends, if --discover is set. After a failure it tries again in a
// minute.
func (a *agent) announce(ctx context.Context, p *peer.Peer) {
	for a.Discover && ctx.Err() == nil {
		err := p.BeFound(ctx)
		if err == nil {
			return
		}
		a.Log.WithError(err).Warn("failed to announce this node by mDNS; retrying in a minute")
		timing.Sleep(ctx, time.Minute)
	}
}
