package replica

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip"
)

// Put writes recs to this node's table, either all or none of them. When it returns, they are on
// this node's disk and on their way to the other nodes. The error is a StaleError if the table has
// a newer version of one, and wraps ErrNotKept if the rules refuse one, or ErrFull if there is no
// room. Before Run, Put blocks until ctx ends.
func (r *Replica) Put(ctx context.Context, recs ...gossip.Record) error {
	wait, err := r.Post(0, recs...)
	if err != nil {
		return err
	}
	return wait(ctx)
}

// Post is like Put, but returns at once; the returned function waits for the disk. The push to the other nodes is
// delayed by at most within, so that later records are batched with these.
func (r *Replica) Post(within time.Duration, recs ...gossip.Record) (wait func(context.Context) error, err error) {
	wait, err = r.write(recs)
	if err == nil {
		r.publish(recs, within)
	}
	return wait, err
}

// write merges this node's own records, either all or none. wait returns when they are on disk.
func (r *Replica) write(recs []gossip.Record) (wait func(context.Context) error, err error) {
	defer r.deliverEvents()
	r.mu.Lock()
	defer r.mu.Unlock()
	merged, err := r.table.Write(r.cfg.Now(), recs...)
	if errors.Is(err, gossip.ErrFull) {
		r.noteFull()
	}
	if err != nil {
		return nil, err
	}
	return r.commit(merged, false), nil
}

// commit hands the result of a merge to the disk and to OnChange. The caller holds r.mu, so both
// see changes in the same order. See [Batch] for lazy.
func (r *Replica) commit(m gossip.Merged, lazy bool) (wait func(context.Context) error) {
	for _, no := range m.Refused {
		switch {
		case errors.Is(no.Err, gossip.ErrShape):
			r.log.WithError(no.Err).Warn("refused a malformed record")
		case errors.Is(no.Err, gossip.ErrFull):
			r.noteFull()
		}
	}
	if len(m.Changed) == 0 && len(m.Dropped) == 0 {
		return r.store.Flush
	}
	r.queueEvent(replicaEvent{changed: m.Changed, dropped: m.Dropped})
	return r.store.Commit(Batch{Delete: m.Dropped, Put: m.Changed, Lazy: lazy})
}

// queueEvent queues e for deliverEvents. The caller holds r.mu.
func (r *Replica) queueEvent(e replicaEvent) {
	r.events = append(r.events, e)
	r.eventBytes += e.size()
}

func (e replicaEvent) size() (n int) {
	for _, rec := range e.changed {
		n += rec.Size()
	}
	return n
}

// deliverEvents calls OnChange and OnQuarantine for the queued events, in order. If another goroutine is
// doing so already, it also delivers the new ones; therefore a callback may write.
func (r *Replica) deliverEvents() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.delivering {
		return
	}
	r.delivering = true
	defer func() { r.delivering = false }()
	for len(r.events) > 0 {
		e := r.events[0]
		r.events[0] = replicaEvent{} // otherwise the array keeps old records alive
		r.events = r.events[1:]
		r.runCallbacks(e)
		r.eventBytes -= e.size()
		if r.eventsDrained != nil && r.eventBytes <= maxBacklog {
			close(r.eventsDrained)
			r.eventsDrained = nil
		}
	}
}

// runCallbacks runs the callbacks for e without the lock.
func (r *Replica) runCallbacks(e replicaEvent) {
	r.mu.Unlock()
	defer r.mu.Lock()
	if e.quarantine != nil && r.cfg.OnQuarantine != nil {
		r.cfg.OnQuarantine(*e.quarantine)
	}
	if r.cfg.OnChange != nil && (len(e.changed) > 0 || len(e.dropped) > 0) {
		r.cfg.OnChange(e.changed, e.dropped)
	}
	if e.delivered != nil {
		close(e.delivered)
	}
}

// awaitCallbacks waits until OnChange has seen all changes so far. It returns false if ctx ends first.
func (r *Replica) awaitCallbacks(ctx context.Context) bool {
	r.mu.Lock()
	if !r.delivering && len(r.events) == 0 {
		r.mu.Unlock()
		return true
	}

	// Whoever has queued the earlier events delivers this one too.
	delivered := make(chan struct{})
	r.queueEvent(replicaEvent{delivered: delivered})
	r.mu.Unlock()

	select {
	case <-delivered:
		return true
	case <-ctx.Done():
		return false
	}
}

// ReceiveAsync merges records that a peer sent in a message of another protocol. It does not wait for the disk, but later writes reach the
// disk after these records. If no sync with the peer has completed on this connection, it merges nothing, starts a sync, and returns false.
func (r *Replica) ReceiveAsync(from peer.ID, recs ...gossip.Record) (synced bool) {
	m, _, synced := r.mergeFromPeer(from, recs, false)
	if synced {
		r.broadcast(m.Changed, from, idlePushDelay) // delayed, since the writer's own push may arrive first
	} else {
		r.startFirstSync(from)
	}
	return synced
}

// mergeFromPeer merges records if a sync with the peer has completed. It checks this with r.mu
// held, because requireNewSync withdraws it under the same lock. See [Batch] for lazy.
func (r *Replica) mergeFromPeer(from peer.ID, recs []gossip.Record, lazy bool) (m gossip.Merged, wait func(context.Context) error, synced bool) {
	defer r.deliverEvents()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.Synced(from) {
		return m, nil, false
	}
	m = r.table.Merge(r.cfg.Now(), recs...)
	return m, r.commit(m, lazy), true
}
