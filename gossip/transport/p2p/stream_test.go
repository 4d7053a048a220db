package p2p_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/wire"
)

var limits = wire.Limits{Bytes: 1 << 10, Elements: 8}

// pair returns a server on its own host, and another host that is connected to it.
func pair(t *testing.T) (s *p2p.Server, of, client host.Host) {
	t.Helper()
	of, client = open(t, 1), open(t, 1)
	p2ptest.Connect(t, client, of)
	s = p2p.NewServer(of, testkit.Quiet())
	t.Cleanup(s.Close)
	return s, of, client
}

func TestAsk(t *testing.T) {
	s, of, client := pair(t)
	s.Handle("/greet", p2p.Handler{Streams: p2p.NewStreamLimit(4, 4), Limits: limits, Serve: func(_ context.Context, s *p2p.Stream) error {
		var name string
		if err := s.Receive(&name); err != nil {
			return err
		}
		if name == "panic" {
			panic("on demand")
		}
		return s.Send("hello " + name)
	}})
	for _, tt := range []struct {
		question any
		want     string // "" for an error
	}{
		{"orch", "hello orch"}, {[]int{1}, ""}, {strings.Repeat("x", 2<<10), ""}, {strings.Repeat("x", wire.MaxFrame), ""},
		{"panic", ""}, {"again", "hello again"},
	} {
		var got string
		err := p2p.Request(t.Context(), client, of.ID(), "/greet", limits, tt.question, &got)
		if got != tt.want || (err == nil) != (tt.want != "") {
			t.Errorf("%.20q is answered %q, %v, want %q", tt.question, got, err, tt.want)
		}
	}
}

// A peer with too many open streams gets the refusal, and can open more when the others have ended.
func TestNoPlace(t *testing.T) {
	s, of, client := pair(t)
	entered := make(chan struct{})
	s.Handle("/wait", p2p.Handler{Streams: p2p.NewStreamLimit(4, 1), Limits: limits, Refusal: "busy",
		RefusalStreams: p2p.NewStreamLimit(4, 4), Serve: func(ctx context.Context, s *p2p.Stream) error {
			entered <- struct{}{}
			var question string
			return errors.Join(s.Receive(&question), s.Send("done"))
		}})
	first := make(chan error, 1)
	open, err := client.NewStream(t.Context(), of.ID(), "/wait")
	testkit.Must(t, err)
	if _, err := open.Write([]byte{3}); err != nil { // libp2p opens a stream with its first byte
		t.Fatal(err)
	}
	<-entered
	var got string
	if err := p2p.Request(t.Context(), client, of.ID(), "/wait", limits, "x", &got); err != nil || got != "busy" {
		t.Errorf("a stream above the limit got %q, %v, want busy", got, err)
	}
	if _, err := open.Write([]byte(`"x"`)); err != nil {
		t.Fatal(err)
	}
	if err := p2p.NewStream(open, limits).Receive(&got); err != nil || got != "done" {
		t.Errorf("the first stream got %q, %v, want done", got, err)
	}
	go func() {
		for got := "busy"; got == "busy"; { // the place becomes free a moment after the answer
			if err := p2p.Request(t.Context(), client, of.ID(), "/wait", limits, "x", &got); err != nil {
				first <- err
				return
			}
		}
		first <- nil
	}()
	<-entered
	if err := <-first; err != nil {
		t.Errorf("after the first has ended: %v", err)
	}
}

// Close ends the handlers in progress, and waits for them.
func TestCloseServer(t *testing.T) {
	s, of, client := pair(t)
	entered, left := make(chan struct{}), false
	s.Handle("/wait", p2p.Handler{Streams: p2p.NewStreamLimit(4, 4), Limits: limits, Timeout: time.Hour,
		Serve: func(ctx context.Context, s *p2p.Stream) error {
			close(entered)
			<-ctx.Done()
			left = true
			return ctx.Err()
		}})
	asked := make(chan error, 1)
	go func() { asked <- p2p.Request(t.Context(), client, of.ID(), "/wait", limits, "x", new(string)) }()
	<-entered
	s.Close()
	if !left {
		t.Error("Close has returned while an answer was under way")
	}
	if err := <-asked; !errors.Is(err, network.ErrReset) {
		t.Errorf("the question ends with %v, want a reset", err)
	}
}
