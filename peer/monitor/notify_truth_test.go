package monitor_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

// An inbox keeps the bodies of the requests to each path.
type inbox struct {
	mu     sync.Mutex
	bodies map[string][]string
}

// newInbox restarts the agents with a way to an inbox, which answers as answer does.
func newInbox(c *peertest.Cluster, answer http.HandlerFunc) *inbox {
	in := &inbox{bodies: map[string][]string{}}
	service := peertest.OutsideService(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // it is in memory
		in.mu.Lock()
		in.bodies[r.URL.Path] = append(in.bodies[r.URL.Path], string(body))
		in.mu.Unlock()
		answer(w, r)
	})
	c.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) { cfg.Webhooks = service })
	return in
}

func (in *inbox) at(path string) []string {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.bodies[path])
}

func TestClusterSlowReceiversGetAMessageOnce(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		delays := map[string]time.Duration{"/slow": 9 * time.Second, "/mute": time.Hour}
		in := newInbox(c, func(_ http.ResponseWriter, r *http.Request) {
			select {
			case <-time.After(delays[r.URL.Path]):
			case <-r.Context().Done():
			}
		})
		for path := range delays {
			for _, name := range []string{"", "home", ""} {
				c.Did(c.Nodes[0].Agent.AddReceiver(t.Context(), api.ReceiverRequest{URL: "https://hook.example" + path, ClusterName: name}))
			}
		}
		c.Crash(c.Nodes[2])
		time.Sleep(5*time.Minute + 10*time.Second)
		for path := range delays {
			if got := in.at(path); len(got) != 1 {
				t.Errorf("%s has got %q, want one message", path, got)
			}
		}
		c.Nodes[2].Start()
		time.Sleep(2 * time.Minute)
		for _, want := range []string{"orch home: 1 alert over", "OVER for node n2 after 5m.", "of cluster home", `"cluster_name":"home"`} {
			if got := in.at("/slow"); len(got) != 2 || !strings.Contains(got[1], want) {
				t.Errorf("got %q, want a second message with %q", got, want)
			}
		}
	})
}

func TestClusterHeartbeatStopsWhileNoMessageGetsOut(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		var mended atomic.Bool
		in := newInbox(c, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/hook" && !mended.Load() {
				w.WriteHeader(http.StatusNotFound)
			}
		})
		beatsIn := func(d time.Duration) int {
			before := len(in.at("/beat"))
			time.Sleep(d)
			return len(in.at("/beat")) - before
		}
		agent := c.Nodes[0].Agent
		c.Did(agent.AddReceiver(t.Context(), api.ReceiverRequest{URL: "https://hook.example/hook"}))
		c.Did(agent.AddReceiver(t.Context(), api.ReceiverRequest{URL: "https://hook.example/beat", Format: api.ReceiverHeartbeat}))
		c.Crash(c.Nodes[1])
		before := beatsIn(4 * time.Minute)
		during := beatsIn(8 * time.Minute)
		if all, err := agent.Receivers(t.Context()); err != nil || !strings.Contains(all[0].Error, "all alert receivers are failing") {
			t.Errorf("got %+v, %v, want the reason why the heartbeat has stopped", all, err)
		}
		mended.Store(true)
		if after := beatsIn(5 * time.Minute); before == 0 || during != 0 || after == 0 {
			t.Errorf("got %d, %d and %d heartbeats before, during and after the failure, want none only during it", before, during, after)
		}
	})
}

// The alert about a node with many jobs takes the place of theirs. That does not make them well.
func TestClusterNoAllClearForATaskOutOfSight(t *testing.T) {
	options := peertest.Options{Nodes: 2, Capacity: api.Resources{CPUs: 64000, Memory: 64 << 30}}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		h, _ := addHook(c)
		for i := range 4 {
			j := peertest.Service(fmt.Sprint("web", i), 1)
			j.Constraints = []string{"node.hostname==n1"}
			c.Run(time.Minute, j)
		}
		for _, task := range c.Nodes[1].Containers() {
			c.Nodes[1].Engine.SetHealth(task.ID, runtime.Unhealthy, "no answer")
		}
		time.Sleep(4 * time.Minute)
		c.Crash(c.Nodes[1])
		time.Sleep(4 * time.Minute)
		if got := strings.Join(h.all(), "; "); !strings.Contains(got, "+job web0") || strings.Contains(got, "-job") {
			t.Errorf("the receiver has heard %q, want an alert about web0, and no end", got)
		}
	})
}
