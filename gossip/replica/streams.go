package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// Limits of what peers can make this node do at once. A frame takes up to wire.MaxFrame of memory
// while it is received, and several times as much while it is decoded and merged.
const (
	maxSyncs, maxSyncsPerPeer     = 64, 2
	maxPushes, maxPushesPerPeer   = 256, 16
	maxLookups, maxLookupsPerPeer = 512, 64
	maxMerges                     = 4
	// maxBacklog is how many bytes of records may wait here for the disk or for OnChange. Above it,
	// incoming frames have to wait.
	maxBacklog = 16 << 20
)

// handler returns the handler of a protocol, with limits for the streams of all peers and of each.
// A peer above a limit gets a Busy reply, and tries again.
func (r *Replica) handler(all, each int, timeout time.Duration, answer func(context.Context, *p2p.Stream) error) p2p.Handler {
	busy := fmt.Sprintf("busy: too many concurrent streams (limit: %d per peer, %d in total): try again", each, all)
	return p2p.Handler{
		Streams: p2p.NewStreamLimit(all, each), Limits: frameLimits, Timeout: timeout, Serve: answer,
		Refusal: pushReply{Busy: true, Error: busy}, RefusalStreams: r.refusalStreams, // the other protocols read only its Error
	}
}

// handleFrame decodes a frame into v and calls merge. Only a few frames are decoded at once, since
// that takes the most memory. It returns when not too much waits for the disk or for OnChange.
func (r *Replica) handleFrame(ctx context.Context, frame []byte, v any, merge func() error) error {
	if err := r.decodeAndMerge(ctx, frame, v, merge); err != nil {
		return err
	}
	if r.store.Backlog() > maxBacklog {
		if err := unlessUnsaved(r.store.Flush(ctx)); err != nil { // changes that wait for disk space are bounded by the table's size
			return err
		}
	}
	return r.awaitDelivery(ctx)
}

func (r *Replica) decodeAndMerge(ctx context.Context, frame []byte, v any, merge func() error) error {
	select {
	case r.mergeSlots <- struct{}{}:
		defer func() { <-r.mergeSlots }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := decodeFrame(frame, v); err != nil {
		return err
	}
	return merge()
}

// awaitDelivery waits until at most maxBacklog bytes of changes wait for OnChange.
func (r *Replica) awaitDelivery(ctx context.Context) error {
	r.mu.Lock()
	if r.eventBytes <= maxBacklog {
		r.mu.Unlock()
		return nil
	}
	if r.eventsDrained == nil {
		r.eventsDrained = make(chan struct{})
	}
	drained := r.eventsDrained
	r.mu.Unlock()
	select {
	case <-drained:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
