package replica

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

func (r *Replica) connected(_ network.Network, c network.Conn) { r.startFirstSync(c.RemotePeer()) }

func (r *Replica) disconnected(n network.Network, c network.Conn) {
	id := c.RemotePeer()
	if n.Connectedness(id) == network.Connected || p2p.IsData(id) {
		return
	}
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	p := r.peer(id)
	p.generation++
	p.synced = ""
}

// The tries of a first sync span several rounds of gossip. They follow each other closely, because two nodes
// that have not synced refuse each other's awards, which stacks replicas on the other nodes.
const (
	firstSyncTries   = 10
	firstSyncMinWait = 100 * time.Millisecond
	firstSyncMaxWait = 300 * time.Millisecond
)

// startFirstSync syncs with a peer that has just connected. It tries several times, since the peer may accept
// connections before it serves the protocol, or before it knows this node as a member. After that, syncLoop
// retries. A node's data host (see p2p.IsData) has no table, and is skipped.
func (r *Replica) startFirstSync(id peer.ID) {
	if p2p.IsData(id) {
		return
	}
	r.peersMu.Lock()
	p := r.peer(id)
	skip := p.synced != "" || p.firstSync
	p.firstSync = p.firstSync || !skip
	r.peersMu.Unlock()
	if skip {
		return
	}
	ok := r.spawn(func(ctx context.Context) {
		defer r.endFirstSync(id)
		backoff := timing.Backoff{Min: firstSyncMinWait, Max: firstSyncMaxWait}
		for try := range firstSyncTries {
			if r.Synced(id) || r.cfg.Host.Network().Connectedness(id) != network.Connected {
				return
			}
			err := r.SyncNow(ctx, id)
			if err == nil {
				return
			}
			r.log.WithField("peer", r.cfg.Name(id)).WithError(err).Debug("first sync failed")
			if !timing.Sleep(ctx, backoff.At(try)) {
				return
			}
		}
	})
	if !ok {
		r.endFirstSync(id)
	}
}

func (r *Replica) endFirstSync(id peer.ID) {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	r.peer(id).firstSync = false
}

// Once the table has not changed for calmAfter rounds, a node syncs only in one of calmEvery rounds.
const (
	calmAfter = 6
	calmEvery = 5
)

// syncLoop regularly syncs with a random peer (anti-entropy), which repairs whatever pushes have missed. A node that has missed a record
// does not know it, but all that have got the record sync at the full rate again.
func (r *Replica) syncLoop(ctx context.Context) {
	var digest string
	var calmRounds int
	for timing.Sleep(ctx, timing.OnGrid(jitter(r.cfg.SyncEvery))) {
		calmRounds++
		if now := r.Digest(); now != digest || r.isAnyBehind() {
			digest = now
			calmRounds = 0
		}
		if calmRounds > calmAfter && calmRounds%calmEvery != 0 {
			continue
		}

		for _, id := range r.pickPeers() {
			r.StartSync(id, func() {})
		}
	}
}

// isAnyBehind reports whether a live peer has missed a push, or has not synced yet.
func (r *Replica) isAnyBehind() bool {
	alive := r.livePeers()
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	return slices.ContainsFunc(alive, func(id peer.ID) bool { return r.peer(id).behind || r.peer(id).synced == "" })
}

func jitter(d time.Duration) time.Duration {
	return d*3/4 + rand.N(d/2+1)
}

// pickPeers returns a random live peer, connected if possible, and one more that is known to be
// behind. It skips peers with which a sync is in progress: that one may hang, and more must not
// pile up.
func (r *Replica) pickPeers() []peer.ID {
	var free, behind []peer.ID
	alive := r.alive()
	r.peersMu.Lock()
	for _, id := range alive {
		if p := r.peer(id); len(p.syncSlot) == 0 {
			free = append(free, id)
			if p.behind || p.synced == "" {
				behind = append(behind, id)
			}
		}
	}
	r.peersMu.Unlock()
	if len(free) == 0 {
		return nil
	}
	connected := func(id peer.ID) bool { return r.cfg.Host.Network().Connectedness(id) == network.Connected }
	at := slices.IndexFunc(free, connected)
	first := free[max(at, 0)]
	if i := slices.IndexFunc(behind, func(id peer.ID) bool { return id != first && (at < 0 || connected(id)) }); i >= 0 {
		return []peer.ID{first, behind[i]}
	}
	return []peer.ID{first}
}

// livePeers returns the live peers without this node. The caller owns the slice.
func (r *Replica) livePeers() []peer.ID {
	return slices.DeleteFunc(slices.Clone(r.cfg.Alive()), func(id peer.ID) bool { return id == r.self })
}

// alive returns livePeers in random order.
func (r *Replica) alive() []peer.ID {
	ids := r.livePeers()
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids
}
