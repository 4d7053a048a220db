package loop

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	clockPause = 2 * time.Second // between two checks whether clocks have to be compared
	clockPeers = 5               // nodes that are asked
)

// watchClocks compares this node's clock with those of a few others whenever the core wants that.
func (l *Loop) watchClocks(ctx context.Context) error {
	tick := timing.NewTicker(clockPause)
	defer tick.Stop()

	for await(ctx, tick) {
		var began time.Time
		var due bool
		l.state.Update(func(c *core.Core) {
			began = time.Now()
			due = c.Clock.ComparisonDue(began)
		})
		if !due {
			continue
		}

		peers := l.state.Alive()
		if ahead := l.compareClocks(ctx, peers); len(ahead) > 0 || len(peers) == 0 { // nodes that do not answer say nothing new
			l.state.Update(func(c *core.Core) { c.Clock.SetComparison(ahead, began) })
		}
	}
	return nil
}

// compareClocks asks a few of the peers for their time, and returns how far each is ahead of this node. A median needs no more, and
// asking all peers would cost more than gossip. The core gets the results together, since the first may be of a clock that is off.
func (l *Loop) compareClocks(ctx context.Context, peers []string) (ahead []time.Duration) {
	rand.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	for _, id := range peers[:min(clockPeers, len(peers))] {
		sent := time.Now()
		err := rpc.Time.Stream(ctx, l.state.RPC, api.NodeID(id), rpc.Empty{}, func(resp rpc.TimeResponse) error {
			ahead = append(ahead, time.UnixMilli(resp.Time).Sub(sent.Add(time.Since(sent)/2)))
			return nil
		})
		if err != nil {
			l.log.WithError(err).Debug("failed to compare clocks with a node")
		}
	}
	return ahead
}

func serveTime(context.Context, rpc.Empty) (rpc.TimeResponse, error) {
	return rpc.TimeResponse{Time: time.Now().UnixMilli()}, nil
}
