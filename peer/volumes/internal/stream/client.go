// Package stream exchanges gob messages about volumes with another node, on the data connection of package tunnel.
package stream

import (
	"bufio"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// IdleTimeout is how long a node waits for one message to be sent or received. It is long because the other node may be reading a large
// volume.
const IdleTimeout = 10 * time.Minute

// Client is the end of a stream that sends requests. It is not safe for concurrent use, except for Close.
type Client struct {
	stream *p2p.Stream
	out    *bufio.Writer
	encode *gob.Encoder
	decode *Decoder
}

// Open opens a stream with the given protocol to another node. The caller must close it.
func Open(ctx context.Context, via *tunnel.Tunnel, to peer.ID, as protocol.ID) (*Client, error) {
	s, err := via.Open(ctx, to, wire.Limits{}, as)
	if err != nil {
		return nil, err
	}
	out := bufio.NewWriterSize(s.Stream, 64<<10)
	return &Client{stream: s, out: out, encode: gob.NewEncoder(out), decode: NewDecoder(s.Stream)}, nil
}

// Close resets the stream, which aborts calls in progress. It is safe for concurrent use.
func (c *Client) Close() { _ = c.stream.Reset() }

// Send sends a message that gets no response. The message may stay in a buffer until the next Call.
func (c *Client) Send(message any) error {
	_ = c.stream.SetWriteDeadline(time.Now().Add(IdleTimeout))
	return c.encode.Encode(message)
}

// Call sends a message and decodes the response. The Client is unusable after an error, or if ctx ends during the call.
func (c *Client) Call(ctx context.Context, message, response any) error {
	stop := context.AfterFunc(ctx, c.Close)
	defer stop()

	if err := c.Send(message); err != nil {
		return connectionError(ctx, err)
	}
	if err := c.out.Flush(); err != nil {
		return connectionError(ctx, err)
	}
	return c.Receive(ctx, response)
}

// Receive decodes a further response to the last Call.
func (c *Client) Receive(ctx context.Context, response any) error {
	stop := context.AfterFunc(ctx, c.Close)
	defer stop()

	_ = c.stream.SetReadDeadline(time.Now().Add(IdleTimeout))
	if err := c.decode.Decode(response); err != nil {
		return connectionError(ctx, err)
	}
	return nil
}

func connectionError(ctx context.Context, err error) error {
	return errors.Join(ctx.Err(), fmt.Errorf("connection lost: %w", err))
}
