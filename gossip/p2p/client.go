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
	// streamAge is how long one question after the other may go over a stream. Servers end streams after
	// some time, the earliest after ten seconds.
	streamAge = 3 * time.Second
	// mostIdle is how many streams to one peer are kept for later questions.
	mostIdle = 4
)

// A Client asks other nodes questions of one protocol. It uses its streams several times, since to open one
// takes several times as long as a short question and its answer.
type Client struct {
	host     host.Host
	protocol protocol.ID
	limits   wire.Limits // of each answer

	mu   sync.Mutex // guards the field below, and those of each clientStream
	idle map[peer.ID][]*clientStream
}

// clientStream is a stream to one peer.
type clientStream struct {
	*Stream
	peer peer.ID
	old  bool // it is not to be used again
}

// NewClient returns a client for a protocol whose servers answer each frame on a stream with one frame, until the
// client closes the stream.
func NewClient(h host.Host, id protocol.ID, limits wire.Limits) *Client {
	return &Client{host: h, protocol: id, limits: limits, idle: make(map[peer.ID][]*clientStream)}
}

// Ask sends a question to a peer, and reads the answer. If the peer has closed a stream that was used before, Ask sends
// the question again on another one, so the question may arrive twice. Ask returns when ctx ends, at the latest.
func (c *Client) Ask(ctx context.Context, to peer.ID, question, answer any) error {
	for {
		s := c.take(to)
		again := s != nil
		if !again {
			opened, err := OpenStream(ctx, c.host, to, c.limits, c.protocol)
			if err != nil {
				return fmt.Errorf("open a stream: %w", err)
			}
			s = &clientStream{Stream: opened, peer: to}
			time.AfterFunc(streamAge, func() { c.retire(s) })
		}
		err := s.exchange(ctx, question, answer)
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

// exchange resets the stream if it fails.
func (s *clientStream) exchange(ctx context.Context, question, answer any) error {
	stop := context.AfterFunc(ctx, func() { _ = s.Reset() })
	err := s.Send(question)
	if err == nil {
		err = s.Receive(answer)
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = s.Reset()
	}
	return err
}

// take returns a stream that was used before, or nil.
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

// putBack keeps a stream for the next question, or closes it.
func (c *Client) putBack(s *clientStream) {
	c.mu.Lock()
	keep := !s.old && len(c.idle[s.peer]) < mostIdle
	if keep {
		c.idle[s.peer] = append(c.idle[s.peer], s)
	}
	c.mu.Unlock()
	if !keep {
		_ = s.Close()
	}
}

// retire closes a stream, or has it closed after the answer that it waits for.
func (c *Client) retire(s *clientStream) {
	c.mu.Lock()
	s.old = true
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
