package loop

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

const (
	clockPause = 2 * time.Second // between two looks at whether clocks have to be compared
	clockPeers = 5               // nodes that are asked
)

// watchClocks compares this node's clock with those of a few others whenever the core wants that.
func (p *Loop) watchClocks(ctx context.Context) error {
	for pause(ctx, clockPause) {
		p.Lock()
		began := time.Now()
		due := p.Core.ClocksDue(began)
		p.Unlock()
		if !due {
			continue
		}
		peers := p.Core.Alive()
		if ahead := p.compareClocks(ctx, peers); len(ahead) > 0 || len(peers) == 0 { // nodes that do not answer say nothing new
			p.Lock()
			p.Core.SetClocks(ahead, began)
			p.Unlock()
		}
	}
	return nil
}

// compareClocks asks a few of the peers for their time, and returns how far they are ahead. A
// median needs no more answers, and asking all peers would cost more than gossip. The caller takes
// them in together, since the first may come from a node whose clock is off.
func (p *Loop) compareClocks(ctx context.Context, peers []string) (ahead []time.Duration) {
	rand.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	for _, id := range peers[:min(clockPeers, len(peers))] {
		sent := time.Now()
		err := p.Ask(ctx, api.NodeID(id), rpc.Question{Op: "time"}, func(a rpc.Answer) error {
			ahead = append(ahead, time.UnixMilli(a.Time).Sub(sent.Add(time.Since(sent)/2)))
			return nil
		})
		if err != nil {
			p.Log.WithError(err).Debug("a clock could not be compared")
		}
	}
	return ahead
}
