package agent_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/agent"
)

// A connection above the limit waits until another one is closed.
func TestLimitListener(t *testing.T) {
	l := testkit.Listen(t)
	c := agent.LimitConns(l, 2)
	accepted, ended := make(chan net.Conn), make(chan error, 1)
	go func() {
		for {
			conn, err := c.Accept()
			if err != nil {
				ended <- err
				return
			}
			accepted <- conn
		}
	}()
	for range 3 {
		conn, err := net.Dial("tcp", l.Addr().String())
		testkit.Must(t, err)
		defer conn.Close()
	}
	first, second := <-accepted, <-accepted
	defer second.Close()
	select {
	case <-accepted:
		t.Error("three are let in, want 2")
	case <-time.After(50 * time.Millisecond):
	}
	for range 2 { // closing twice gives back one place
		_ = first.Close()
	}
	select {
	case conn := <-accepted:
		defer conn.Close()
	case <-time.After(10 * time.Second):
		t.Fatal("a place that was given back is not taken")
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("the listener ended with %v", err)
	}
}

// If too many clients send long headers at once, the last one is cut off.
// Other requests are still answered.
func TestLongHeaders(t *testing.T) {
	l := testkit.Listen(t)
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	defer server.Close()
	go func() { _ = agent.LimitConns(l, 1000).Serve(server) }()

	ask := func(padding int) error {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+l.Addr().String(),
			strings.NewReader(strings.Repeat("b", 100<<10)))
		testkit.Must(t, err)
		r.Header.Set("X-Padding", strings.Repeat("a", padding))
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		_, err = io.Copy(io.Discard, res.Body)
		return err
	}
	for range agent.LongHeaders + 1 { // one after the other, on one connection, with bodies that nobody reads
		if err := ask(20 << 10); err != nil {
			t.Fatalf("a long header among none: %v", err)
		}
	}
	begin := func() net.Conn {
		c, err := net.Dial("tcp", l.Addr().String())
		testkit.Must(t, err)
		t.Cleanup(func() { _ = c.Close() })
		_, _ = c.Write([]byte("GET / HTTP/1.1\r\nX-Padding: " + strings.Repeat("a", 20<<10))) // fails when it is cut off
		return c
	}
	ended := make(chan net.Conn, agent.LongHeaders+1)
	var all []net.Conn
	for range agent.LongHeaders + 1 {
		c := begin()
		all = append(all, c)
		go func() {
			_, _ = c.Read(make([]byte, 1))
			ended <- c
		}()
	}
	var cut net.Conn
	select {
	case cut = <-ended:
	case <-time.After(10 * time.Second):
		t.Fatalf("%d long headers are read at once, want %d", agent.LongHeaders+1, agent.LongHeaders)
	}
	if err := ask(0); err != nil {
		t.Errorf("a usual header among many long ones: %v", err)
	}
	for _, c := range all {
		if c != cut {
			_ = c.Close()
		}
	}
	for deadline := time.Now().Add(10 * time.Second); ask(20<<10) != nil; {
		if time.Now().After(deadline) {
			t.Fatal("a place that was given back is not taken")
		}
	}
}
