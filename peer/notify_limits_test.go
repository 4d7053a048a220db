package peer_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
)

// An outsideService answers requests in place of the network.
type outsideService http.HandlerFunc

func (serve outsideService) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	serve(w, r)
	return w.Result(), r.Context().Err()
}

// reconfigure restarts all agents, with a configuration that edit has changed.
func (c *cluster) reconfigure(edit func(*node, *peer.Config)) {
	for _, n := range c.nodes {
		flags := n.flags
		n.flags = func(cfg *peer.Config) {
			edit(n, cfg)
			if flags != nil {
				flags(cfg)
			}
		}
	}
	c.restart(c.nodes...)
	c.settle(time.Minute, c.nodes...)
}

// One heartbeat has a wrong URL and one is told to wait. Discord rejects the alert about the first, and still hears of the second.
func TestClusterHeedsWhatReceiversAnswer(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		var limited, told atomic.Int64
		services := outsideService(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/wrong":
				_, _ = io.WriteString(w, "OK (not found)")
			case "/busy":
				limited.Add(1)
				w.Header().Set("Retry-After", "3600")
				w.WriteHeader(http.StatusTooManyRequests)
			case "/api/webhooks/1/x":
				if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "receiver wrong") {
					w.WriteHeader(http.StatusBadRequest)
				} else if strings.Contains(string(body), "receiver busy") {
					told.Add(1)
				}
			}
		})
		c.reconfigure(func(_ *node, cfg *peer.Config) { cfg.Webhooks = services })
		ctx := t.Context()
		agent := c.nodes[0].agent
		for _, name := range []string{"wrong", "busy"} {
			c.did(agent.AddReceiver(ctx, api.ReceiverRequest{Name: name, URL: "https://ping.example/" + name, Format: api.ReceiverHeartbeat}))
			c.did(agent.AddReceiver(ctx, api.ReceiverRequest{URL: "https://discord.com/api/webhooks/1/x/slack"}))
		}
		if got, err := agent.TestReceiver(ctx, "wrong"); err != nil || !strings.Contains(got.Error, "not found") {
			t.Errorf("the test of a wrong URL gives %+v and %v, want that it is not found", got, err)
		}
		time.Sleep(10 * time.Minute)
		if limited.Load() != 1 || told.Load() != 1 {
			t.Errorf("the busy receiver was called %d times, and Discord told of it %d times; want 1 and 1", limited.Load(), told.Load())
		}
		all, err := agent.Receivers(ctx)
		testkit.Must(t, err)
		if len(all) != 3 || all[1].Format != api.ReceiverDiscord || all[1].Waiting != 0 || all[2].FailingSince == nil {
			t.Errorf("got %+v, want one receiver for Discord that waits for nothing, and a wrong one that fails", all)
		}
	})
}
