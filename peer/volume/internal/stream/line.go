// Package stream is a conversation with another node about volumes, on the data connection of package links.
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

	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// IdleTimeout is how long a node waits for a message before it gives up: the other one may be reading a large volume.
const IdleTimeout = 10 * time.Minute

// Client is the end of the node that asks. It is not safe for concurrent use.
type Client struct {
	stream *p2p.Stream
	out    *bufio.Writer
	encode *gob.Encoder
	decode *Decoder
}

// Open opens a line. The caller must close it.
func Open(ctx context.Context, via *tunnel.Links, to peer.ID, as protocol.ID) (*Client, error) {
	s, err := via.Open(ctx, to, wire.Limits{}, as)
	if err != nil {
		return nil, err
	}
	out := bufio.NewWriterSize(s.Stream, 64<<10)
	return &Client{stream: s, out: out, encode: gob.NewEncoder(out), decode: NewDecoder(s.Stream)}, nil
}

// Close ends the conversation, and what goes on in it. It is safe for concurrent use.
func (l *Client) Close() { _ = l.stream.Reset() }

// Send sends a message that gets no answer. It may arrive only when the next question does.
func (l *Client) Send(message any) error {
	_ = l.stream.SetWriteDeadline(time.Now().Add(IdleTimeout))
	return l.encode.Encode(message)
}

// Call sends a message, and reads the answer. The line is of no use after an error, nor after the end of ctx.
func (l *Client) Call(ctx context.Context, message, answer any) error {
	defer context.AfterFunc(ctx, l.Close)()
	err := l.Send(message)
	if err == nil {
		err = l.out.Flush()
	}
	if err != nil {
		return connectionError(ctx, err)
	}
	return l.Receive(ctx, answer)
}

// Receive reads a further answer to the last question.
func (l *Client) Receive(ctx context.Context, answer any) error {
	defer context.AfterFunc(ctx, l.Close)()
	_ = l.stream.SetReadDeadline(time.Now().Add(IdleTimeout))
	if err := l.decode.Decode(answer); err != nil {
		return connectionError(ctx, err)
	}
	return nil
}

func connectionError(ctx context.Context, err error) error {
	return errors.Join(ctx.Err(), fmt.Errorf("the connection broke: %w", err))
}
