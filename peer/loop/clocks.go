package loop

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	clockPause = 2 * time.Second // how often to check whether a clock comparison is due
	clockPeers = 5               // how many nodes one comparison queries
)

// watchClocks compares this node's clock with the clocks of a few peers whenever the core reports that a comparison is due. It runs until
// ctx is done.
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
		offsets := l.compareClocks(ctx, peers)
		if len(peers) > 0 && len(offsets) == 0 {
			continue // no peer responded, so the previous result stays valid
		}

		// Report the offsets together, because a single one may come from a peer whose own clock is wrong.
		l.state.Update(func(c *core.Core) { c.Clock.SetComparison(offsets, began) })
	}
	return nil
}

// compareClocks queries a few random peers for their time, and returns how far each peer's clock is ahead of the local clock.
func (l *Loop) compareClocks(ctx context.Context, peers []string) []time.Duration {
	// A small sample is enough for a median, and querying all peers would cost more than gossip does.
	rand.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	sample := peers[:min(clockPeers, len(peers))]

	var offsets []time.Duration
	for _, id := range sample {
		sent := time.Now()
		err := rpc.Time.Stream(ctx, l.state.RPC, api.NodeID(id), rpc.Empty{}, func(resp rpc.TimeResponse) error {
			// Assume that the peer read its clock halfway through the round trip.
			localTime := sent.Add(time.Since(sent) / 2)
			peerTime := time.UnixMilli(resp.Time)
			offsets = append(offsets, peerTime.Sub(localTime))
			return nil
		})
		if err != nil {
			l.log.WithError(err).Debug("failed to compare clocks with a node")
		}
	}
	return offsets
}

func serveTime(context.Context, rpc.Empty) (rpc.TimeResponse, error) {
	return rpc.TimeResponse{Time: time.Now().UnixMilli()}, nil
}
