package monitor_test

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// One heartbeat has a wrong URL and one is told to wait. Discord rejects the alert about the first, and still hears of the second.
func TestClusterHeedsWhatReceiversAnswer(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		var limited, told atomic.Int64
		services := peertest.OutsideService(func(w http.ResponseWriter, r *http.Request) {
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
		c.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) { cfg.Webhooks = services })
		ctx := t.Context()
		agent := c.Nodes[0].Agent
		for _, name := range []string{"wrong", "busy"} {
			c.Did(agent.AddReceiver(ctx, api.ReceiverRequest{Name: name, URL: "https://ping.example/" + name,
				Format: api.ReceiverHeartbeat}))
			c.Did(agent.AddReceiver(ctx, api.ReceiverRequest{URL: "https://discord.com/api/webhooks/1/x/slack"}))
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
