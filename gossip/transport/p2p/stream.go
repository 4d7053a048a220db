package p2p

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-msgio"

	"github.com/exitae337/orchestergo/gossip/wire"
)

const sendAndResetTimeout = 2 * time.Second

// Stream is a libp2p stream that carries frames in both directions.
type Stream struct {
	network.Stream
	limits wire.Limits
	in     *bufio.Reader
	out    msgio.WriteCloser

	borrowed []byte // see BorrowBytes
}

// NewStream returns a Stream on s. The limits apply to the frames that it reads.
func NewStream(s network.Stream, limits wire.Limits) *Stream {
	return &Stream{Stream: s, limits: limits, in: bufio.NewReader(s), out: msgio.NewVarintWriter(s)}
}

// Send writes v as one frame. It is safe for concurrent use.
func (s *Stream) Send(v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("cannot encode a frame: %w", err)
	}
	if len(b) > wire.MaxFrame {
		return fmt.Errorf("%w: %d bytes, at most %d are allowed", wire.ErrFrame, len(b), wire.MaxFrame)
	}
	return s.out.WriteMsg(b)
}

// Next reads a frame without decoding it. The error is io.EOF if the other side has closed the
// stream after the last frame.
func (s *Stream) Next() ([]byte, error) { return wire.ReadFrame(s.in, s.limits) }

// SendBytes writes b as one frame, which need not be JSON. It is safe for concurrent use.
func (s *Stream) SendBytes(b []byte) error { return s.out.WriteMsg(b) }

// NextBytes reads a frame that need not be JSON.
func (s *Stream) NextBytes() ([]byte, error) { return wire.ReadBytes(s.in, s.limits) }

// BorrowBytes is like NextBytes, but the result is valid only until the next call.
func (s *Stream) BorrowBytes() (_ []byte, err error) {
	s.borrowed, err = wire.ReadBytesInto(s.borrowed, s.in, s.limits)
	return s.borrowed, err
}

// Receive reads a frame into v. It ignores fields that v does not have, because a later release may
// have added them.
func (s *Stream) Receive(v any) error {
	b, err := s.Next()
	if err != nil {
		return err
	}
	if err := wire.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%w: %w", wire.ErrFrame, err)
	}
	return nil
}

// SendAndReset sends v, waits up to 2 s until the other side has read it, and resets the stream.
func (s *Stream) SendAndReset(v any) {
	defer func() { _ = s.Reset() }()
	defer time.AfterFunc(sendAndResetTimeout, func() { _ = s.Reset() }).Stop()
	if s.Send(v) == nil && s.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, s) // resetting the stream with unread data would lose v
	}
}

// Bind resets the stream when ctx ends, which ends all its reads and writes, also on transports
// without deadlines. The returned function must be called when the work on the stream is over. It
// closes the stream, or resets it after an error, since the other side may still be writing.
func (s *Stream) Bind(ctx context.Context) (end func(*error)) {
	stop := context.AfterFunc(ctx, func() { _ = s.Reset() })
	return func(err *error) {
		if !stop() || *err != nil {
			_ = s.Reset()
			return
		}
		_ = s.Close()
	}
}

// OpenStream opens a stream to a peer, for the first of protocols that the peer supports.
func OpenStream(ctx context.Context, h host.Host, to peer.ID, limits wire.Limits, protocols ...protocol.ID) (*Stream, error) {
	s, err := h.NewStream(ctx, to, protocols...)
	if err != nil {
		return nil, err
	}
	return NewStream(s, limits), nil
}

// Request opens a stream to a peer, sends a request, and reads the response. It returns when ctx ends, at the
// latest.
func Request(ctx context.Context, h host.Host, to peer.ID, id protocol.ID, limits wire.Limits, request, response any) (err error) {
	s, err := OpenStream(ctx, h, to, limits, id)
	if err != nil {
		return fmt.Errorf("cannot open a stream: %w", err)
	}
	defer s.Bind(ctx)(&err)
	if err = s.Send(request); err == nil {
		err = s.CloseWrite()
	}
	if err != nil {
		err = fmt.Errorf("cannot send: %w", err)
	} else if err = s.Receive(response); err != nil {
		err = fmt.Errorf("cannot receive: %w", err)
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
