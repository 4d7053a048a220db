package p2p_test

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// TestClient asks a server that ends each stream after some answers, as servers do after some time.
func TestClient(t *testing.T) {
	for _, tt := range []struct{ answers, streams int }{{100, 1}, {2, 5}, {1, 10}} {
		s, of, client := pair(t)
		var streams atomic.Int32
		s.Handle("/greet",
			p2p.Handler{Streams: p2p.NewStreamLimit(4, 4), Limits: limits, Serve: func(_ context.Context, s *p2p.Stream) error {
				streams.Add(1)
				for range tt.answers {
					var name string
					if err := s.Receive(&name); errors.Is(err, io.EOF) {
						return nil
					} else if err != nil {
						return err
					}
					if err := s.Send("hello " + name); err != nil {
						return err
					}
				}
				return nil
			}})
		c := p2p.NewClient(client, "/greet", limits)
		for range 10 {
			var got string
			if err := c.Request(t.Context(), of.ID(), "orch", &got); err != nil || got != "hello orch" {
				t.Errorf("with %d answers on each stream: got %q, %v, want hello orch", tt.answers, got, err)
			}
		}
		if got := int(streams.Load()); got != tt.streams {
			t.Errorf("with %d answers on each stream: 10 questions took %d streams, want %d", tt.answers, got, tt.streams)
		}
	}
}

// TestClientEnds wants a question without an answer to end with its context, and the next one to have its own answer.
func TestClientEnds(t *testing.T) {
	s, of, client := pair(t)
	asked := make(chan struct{})
	s.Handle("/greet",
		p2p.Handler{Streams: p2p.NewStreamLimit(4, 4), Limits: limits, Serve: func(ctx context.Context, s *p2p.Stream) error {
			for {
				var name string
				if err := s.Receive(&name); err != nil {
					return err
				}
				if name == "nobody" {
					asked <- struct{}{}
					<-ctx.Done()
				}
				if err := s.Send("hello " + name); err != nil {
					return err
				}
			}
		}})
	c := p2p.NewClient(client, "/greet", limits)
	var got string
	testkit.Must(t, c.Request(t.Context(), of.ID(), "first", &got))
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-asked
		cancel()
	}()
	if err := c.Request(ctx, of.ID(), "nobody", &got); !errors.Is(err, context.Canceled) {
		t.Errorf("a question without an answer: got %v, want that its context has ended", err)
	}
	if err := c.Request(t.Context(), of.ID(), "second", &got); err != nil || got != "hello second" {
		t.Errorf("the next question: got %q, %v, want hello second", got, err)
	}
}
