package rest_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// A slowNode serves the API in memory, with delays.
type slowNode struct {
	health, work time.Duration // for a health check, and for any other request
	freezes      bool          // health checks take as long as work once a request has arrived
	refuses      bool
}

func (n slowNode) dialer(t *testing.T, requests *atomic.Int32) rest.DialFunc {
	server := rest.NewServer(rest.Config{
		Service: newFake(), Log: testkit.Quiet(), View: func() api.View { return api.View{Node: nodeB, Name: "n2"} },
	})
	health := httptest.NewRecorder()
	server.ServeHTTP(health, httptest.NewRequest(http.MethodGet, "http://localhost/healthz", nil))

	return func(context.Context) (net.Conn, error) {
		if n.refuses {
			return nil, syscall.ECONNREFUSED
		}
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			req, err := http.ReadRequest(bufio.NewReader(far))
			if err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, req.Body)

			delay := n.work
			if req.URL.Path != "/healthz" {
				requests.Add(1)
			} else if !n.freezes || requests.Load() == 0 {
				delay = n.health
			}
			select {
			case <-t.Context().Done():
			case <-time.After(delay):
				fmt.Fprint(far, "HTTP/1.0 200 OK\r\n")
				_ = health.Header().WriteSubset(far, map[string]bool{"Content-Length": true})
				fmt.Fprint(far, "\r\n{}")
			}
		}()
		return near, nil
	}
}

func TestAddressThatHangs(t *testing.T) {
	read := func(ctx context.Context, c *rest.Client) error {
		_, err := c.Version(ctx)
		return err
	}
	screenedRead := func(ctx context.Context, c *rest.Client) error {
		c.Screen(func(ctx context.Context, address string) error {
			if address == "first" {
				<-ctx.Done()
			}
			return ctx.Err()
		})
		return read(ctx, c)
	}
	keyedWrite := func(ctx context.Context, c *rest.Client) error {
		_, err := c.Stop(ctx, "web", api.WriteOptions{})
		return err
	}
	plainWrite := func(ctx context.Context, c *rest.Client) error {
		_, err := c.CordonNode(ctx, "n2")
		return err
	}
	frozen := slowNode{health: time.Hour, work: time.Hour}
	freezing := slowNode{work: time.Hour, freezes: true}

	for name, tt := range map[string]struct {
		first, second slowNode
		call          func(context.Context, *rest.Client) error
		requests      [2]int32
		seconds       float64
		err           error
	}{
		"a read moves on":           {first: frozen, call: read, requests: [2]int32{1, 1}, seconds: 2.5},
		"the screen hangs too":      {first: frozen, call: screenedRead, requests: [2]int32{0, 1}, seconds: 2.5},
		"no write to a frozen node": {first: frozen, call: plainWrite, requests: [2]int32{0, 1}, seconds: 2},
		"a keyed write is repeated": {first: freezing, call: keyedWrite, requests: [2]int32{1, 1}, seconds: 2.5},
		"another write is not":      {first: freezing, call: plainWrite, requests: [2]int32{1, 0}, seconds: 30, err: rest.ErrOutcomeUnknown},
		"a slow request stays":      {first: slowNode{work: 20 * time.Second}, call: read, requests: [2]int32{1, 0}, seconds: 20},
		"a slow node is better than none": {
			first: slowNode{health: 5 * time.Second, work: 5 * time.Second}, second: slowNode{refuses: true},
			call: read, requests: [2]int32{2, 0}, seconds: 7.5,
		},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			var first, second atomic.Int32
			dialers := map[string]rest.DialFunc{"first": tt.first.dialer(t, &first), "second": tt.second.dialer(t, &second)}
			c, err := rest.NewClientWithDialers([]string{"first", "second"}, "", dialers)
			testkit.Must(t, err)
			defer c.Close()

			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			began := time.Now()
			if err := tt.call(ctx, c); !errors.Is(err, tt.err) {
				t.Errorf("%s: got %v, want %v", name, err, tt.err)
			}
			equal(t, name+": seconds", time.Since(began).Seconds(), tt.seconds)
			equal(t, name+": requests", [2]int32{first.Load(), second.Load()}, tt.requests)
		})
	}
}
