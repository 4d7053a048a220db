package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// maxTopicParts limits the scans of the table that one request can cause.
const maxTopicParts = 8

// serveLookup responds to the lookups on one stream.
func (r *Replica) serveLookup(ctx context.Context, s *p2p.Stream) error {
	for {
		frame, err := s.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}

		reply, err := r.handleLookup(ctx, s.Conn().RemotePeer(), frame)
		if err != nil {
			reply = lookupReply{Error: err.Error()}
		}
		if err := s.Send(reply); err != nil {
			return err
		}
	}
}

func (r *Replica) handleLookup(ctx context.Context, from peer.ID, frame []byte) (reply lookupReply, err error) {
	var req lookupRequest
	err = r.handleFrame(ctx, frame, &req, func() error {
		if len(req.Topic.Keys)+len(req.Topic.Prefixes) > maxTopicParts || max(len(req.Topic.Name), len(req.Lock)) > gossip.MaxKey {
			return fmt.Errorf("%w: the topic or the lock of a lookup is too long", gossip.ErrProtocol)
		}
		if req.Boot == "" || !r.syncedBoot(from, req.Boot) {
			return errNotSynced
		}
		return r.mergeLookup(from, req.Records)
	})
	if err != nil {
		return reply, err
	}
	if req.Delivery {
		r.locks.release(req.Topic.Name, req.Lock)
		return reply, nil
	}

	reply.Rank = slices.Index(r.ranking(req.Topic), r.self)
	reply.Locked = !r.locks.await(ctx, req.Topic.Name, req.Lock, min(req.Wait, LookupWait))

	r.mu.Lock()
	defer r.mu.Unlock()
	if req.Sum != nil {
		reply.Differs = *req.Sum != sumOf(r.table.Versions(req.Topic))
		return reply, nil
	}

	onlyHere, onlyThere := r.table.Compare(req.Topic, req.Versions)
	reply.Lacking = onlyThere
	if frames := r.table.Split(onlyHere); len(frames) > 0 {
		reply.Records = frames[0]
		reply.Truncated = len(frames) > 1
	}
	return reply, nil
}
