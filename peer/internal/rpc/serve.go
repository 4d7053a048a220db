package rpc

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Serve begins to answer the questions of other nodes, and of this one.
func (p *Talk) Serve(reply Reply) {
	p.reply = reply
	refusals := p2p.NewStreamLimit(refusalsOfAll, refusalsOfOne)
	p.serveProtocol(dataProtocol, p2p.NewStreamLimit(AsksOfAll, AsksOfOne), refusals, wire.MaxFrame)
	p.serveProtocol(readProtocol, p2p.NewStreamLimit(AsksOfAll, AsksOfOne), refusals, maxReadQuestion)
	p.serveProtocol(logsProtocol, p2p.NewStreamLimit(LogsOfAll, LogsOfOne), refusals, maxReadQuestion)
}

// Handle begins to answer streams of another protocol.
func (p *Talk) Handle(id protocol.ID, h p2p.Handler) { p.server.Handle(id, h) }

// Close ends all streams that other nodes have opened, and waits until that is done.
func (p *Talk) Close() { p.server.Close() }

// serveProtocol answers the questions of one protocol, of at most maxBytes each.
func (p *Talk) serveProtocol(id protocol.ID, asks, refusals *p2p.StreamLimit, maxBytes int) {
	p.server.Handle(id, p2p.Handler{
		Streams: asks, Limits: wire.Limits{Bytes: maxBytes, Elements: maxElements},
		Answer: func(ctx context.Context, s *p2p.Stream) error {
			q, err := readQuestion(s)
			if err != nil {
				return err
			}
			return p.serveQuestion(ctx, s, q)
		},
		Refusal: Answer{Last: true, Error: tooMany(p.cfg.Name)}, RefusalStreams: refusals,
	})
}

// serveQuestion sends the answers to a question.
func (p *Talk) serveQuestion(ctx context.Context, s *p2p.Stream, q Question) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	go func() { // the node that asks sends nothing more, so Read returns when it closes the stream
		_, _ = s.Read(make([]byte, 1))
		cancel()
	}()
	defer context.AfterFunc(p.cfg.Ctx, cancel)()
	var mu sync.Mutex // held while a frame is sent
	send := func(a Answer) error {
		mu.Lock()
		defer mu.Unlock()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		defer time.AfterFunc(takeWait, cancel).Stop() // not every transport has deadlines
		return s.Send(a)
	}
	last := p.reply(ctx, NodeID(s.Conn().RemotePeer()), q, send)
	last.Last = true
	return send(last)
}

// readQuestion reads the question on a stream.
func readQuestion(s *p2p.Stream) (q Question, err error) {
	defer time.AfterFunc(Wait, func() { _ = s.Reset() }).Stop()
	if err := s.Receive(&q); err != nil {
		return q, fmt.Errorf("read a question: %w", err)
	}
	return q, nil
}
