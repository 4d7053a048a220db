package p2p

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/gossip/wire"
)

const (
	// maxStreamAge is how long a stream is reused for further requests. Servers time streams out, the earliest
	// after ten seconds.
	maxStreamAge = 3 * time.Second
	// maxIdle is how many idle streams to one peer are kept for later requests.
	maxIdle = 4
)

// A Client sends requests of one protocol to other nodes. It pools its streams, since opening one takes several
// times as long as a short request and its response.
type Client struct {
	host     host.Host
	protocol protocol.ID
	limits   wire.Limits // of each response

	mu   sync.Mutex // guards the field below, and those of each clientStream
	idle map[peer.ID][]*clientStream
}

// clientStream is a stream to one peer.
type clientStream struct {
	*Stream
	peer    peer.ID
	retired bool // the stream is too old to be reused
}

// NewClient returns a client for a protocol whose servers answer each frame on a stream with one frame, until the
// client closes the stream.
func NewClient(h host.Host, id protocol.ID, limits wire.Limits) *Client {
	return &Client{host: h, protocol: id, limits: limits, idle: make(map[peer.ID][]*clientStream)}
}

// Request sends a request to a peer, and reads the response. If a pooled stream fails, Request retries on another
// one, so the request may arrive twice. It returns when ctx ends, at the latest.
func (c *Client) Request(ctx context.Context, to peer.ID, request, response any) error {
	for {
		s := c.take(to)
		again := s != nil
		if !again {
			opened, err := OpenStream(ctx, c.host, to, c.limits, c.protocol)
			if err != nil {
				return fmt.Errorf("cannot open a stream: %w", err)
			}
			s = &clientStream{Stream: opened, peer: to}
			time.AfterFunc(maxStreamAge, func() { c.retire(s) })
		}
		err := s.exchange(ctx, request, response)
		switch {
		case err == nil:
			c.putBack(s)
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !again:
			return err
		}
	}
}

// exchange sends one request on s and reads the response. It resets the stream on failure.
func (s *clientStream) exchange(ctx context.Context, request, response any) error {
	stop := context.AfterFunc(ctx, func() { _ = s.Reset() })
	err := s.Send(request)
	if err == nil {
		err = s.Receive(response)
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = s.Reset()
	}
	return err
}

// take removes an idle stream to a peer from the pool and returns it, or nil if there is none.
func (c *Client) take(to peer.ID) *clientStream {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.idle[to]
	if len(all) == 0 {
		return nil
	}
	last := len(all) - 1
	s := all[last]
	c.idle[to] = all[:last]
	return s
}

// putBack returns a stream to the pool, or closes it if it is retired or the pool is full.
func (c *Client) putBack(s *clientStream) {
	c.mu.Lock()
	keep := !s.retired && len(c.idle[s.peer]) < maxIdle
	if keep {
		c.idle[s.peer] = append(c.idle[s.peer], s)
	}
	c.mu.Unlock()
	if !keep {
		_ = s.Close()
	}
}

// retire ends the reuse of a stream. An idle stream is closed now, a busy one after its response.
func (c *Client) retire(s *clientStream) {
	c.mu.Lock()
	s.retired = true
	i := slices.Index(c.idle[s.peer], s)
	if i >= 0 {
		c.idle[s.peer] = slices.Delete(c.idle[s.peer], i, i+1)
	}
	if len(c.idle[s.peer]) == 0 {
		delete(c.idle, s.peer)
	}
	c.mu.Unlock()
	if i >= 0 {
		_ = s.Close()
	}
}
