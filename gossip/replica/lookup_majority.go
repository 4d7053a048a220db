package replica

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip"
)

// pollSample is how many peers a poll asks at first. If they all respond, that stands for the majority of a larger cluster.
const pollSample = 8

// SawMajority reports whether more than half of the members responded during a lookup for a [Write]. It is false if l is nil.
func (l *Lookup) SawMajority() bool { return l != nil && l.sawMajority }

// pollMajority reports whether more than half of the members, this node included, respond within wait. The list of live nodes cannot
// tell: for the first seconds of a partition, it still has the other side.
func (r *Replica) pollMajority(topic gossip.Topic, wait time.Duration) bool {
	needed := r.cfg.MemberCount() / 2
	unasked := slices.DeleteFunc(r.ranking(topic), func(id peer.ID) bool { return id == r.self || r.isOverdue(id) })
	if needed == 0 || len(unasked) < needed {
		return needed == 0
	}

	// A delivery without records or a lock changes nothing.
	responses := make(chan error, len(unasked))
	pending := 0
	ask := func(count int) {
		for _, id := range unasked[:count] {
			ping := func(ctx context.Context) {
				_, err := query{r: r, arbiter: id}.send(ctx, lookupRequest{Delivery: true})
				responses <- err
			}
			if r.spawn(ping) {
				pending++
			}
		}
		unasked = unasked[count:]
	}
	ask(min(pollSample, len(unasked)))

	missing := min(pollSample, needed)
	slow, timeout := time.After(wait/3), time.After(wait)
	for missing > 0 && pending+len(unasked) >= missing {
		select {
		case err := <-responses:
			pending--
			if err == nil {
				missing--
			}
		case <-slow:
			missing += max(0, needed-pollSample)
			ask(len(unasked))
		case <-timeout:
			return false
		}
	}
	return missing == 0
}
