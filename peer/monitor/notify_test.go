package monitor_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/core/notifications"
	"github.com/exitae337/orchestergo/peer/peertest"
)

const hookURL = "https://hook.example/hunter2"

// hook is a receiver in memory.
type hook struct {
	mu      sync.Mutex       // guards what follows
	blocked []*peertest.Node // these do not reach it
	heard   []string         // such as "n1: +node n0 -job web"
}

// A hookLink is the way from one node to a hook.
type hookLink struct {
	*hook
	from *peertest.Node
}

func (l hookLink) RoundTrip(r *http.Request) (*http.Response, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.Contains(l.blocked, l.from) || r.URL.String() != hookURL {
		return nil, syscall.ENETUNREACH
	}
	var body struct{ Firing, Resolved []api.Alert }
	err := json.NewDecoder(r.Body).Decode(&body)
	text := l.from.Name + ":"
	for _, a := range body.Firing {
		text += " +" + a.About
	}
	for _, a := range body.Resolved {
		text += " -" + a.About
	}
	l.heard = append(l.heard, text)
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
}

func (h *hook) block(nodes ...*peertest.Node) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.blocked = nodes
}

func (h *hook) all() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.heard)
}

// hears fails the test unless the hook hears exactly that, since the last call and within d.
func (h *hook) hears(t *testing.T, d time.Duration, want ...string) {
	t.Helper()
	time.Sleep(d)
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(h.heard, want) {
		t.Fatalf("within %s the receiver has heard %q, want %q", d, h.heard, want)
	}
	h.heard = nil
}

// addHook restarts the agents with a way to a new hook, and adds that as the receiver json. It returns the nodes by rank too.
func addHook(c *peertest.Cluster) (h *hook, ranked []*peertest.Node) {
	h = &hook{}
	c.Reconfigure(func(n *peertest.Node, cfg *peer.Config) { cfg.Webhooks = hookLink{h, n} })
	c.Did(c.Nodes[0].Agent.AddReceiver(c.T.Context(), api.ReceiverRequest{URL: hookURL}))
	for _, id := range notifications.Ranks(c.Nodes[0].Agent.State().View()) {
		ranked = append(ranked, c.ByID(id))
	}
	return h, ranked
}

// With the times of the manual: what is planned or short sends nothing, and the death of the sender with its tasks is one message.
func TestClusterNotifications(t *testing.T) {
	options := peertest.Options{Nodes: 3, Capacity: api.Resources{CPUs: 64000, Memory: 64 << 30}}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		h, ranked := addHook(c)
		first, second, third := ranked[0], ranked[1], ranked[2]
		web := peertest.Service("web", 12)
		c.Run(time.Minute, web)
		h.hears(t, 2*time.Minute)

		web.Env = map[string]string{"VERSION": "2"}
		c.Put(first, web, api.WriteOptions{})
		for _, n := range ranked {
			c.Restart(n)
			h.hears(t, 20*time.Second)
		}
		c.Crash(third)
		h.hears(t, 115*time.Second)
		third.Start()
		h.hears(t, 3*time.Minute)

		c.Crash(first)
		h.hears(t, 2*time.Minute)
		h.hears(t, time.Minute, fmt.Sprintf("%s: +node %s", second.Name, first.Name))

		// No node reaches the receiver at first, and then only one that does not send.
		h.block(ranked...)
		first.Start()
		h.hears(t, 3*time.Minute)
		all, err := third.Agent.Receivers(t.Context())
		if err != nil || all[0].Waiting != 1 || all[0].FailingSince == nil || !strings.Contains(all[0].Error, "unreachable") {
			t.Errorf("got %+v, %v, want a receiver that fails and misses one alert", all, err)
		}
		h.block(first, second)
		h.hears(t, 3*time.Minute, fmt.Sprintf("%s: -node %s", third.Name, first.Name))
		if all, err := first.Agent.Receivers(t.Context()); err != nil || all[0].Error != "" || all[0].Sender != third.Name {
			t.Errorf("got %+v, %v, want a receiver that %s reaches", all, err, third.Name)
		}
	})
}

// A node with forty tasks, for which the others have no room, is cut off from them and from the receiver. That is one message, and when
// the partition has healed, the receiver knows that all is over.
func TestClusterNotificationsInPartition(t *testing.T) {
	options := peertest.Options{Nodes: 3, Capacity: api.Resources{CPUs: 40000, Memory: 64 << 30}}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		h, ranked := addHook(c)
		c.Run(2*time.Minute, peertest.Service("web", 60), peertest.Service("api", 30), peertest.Service("db", 30))
		h.hears(t, 3*time.Minute)
		h.block(ranked[0])
		c.Split(ranked[:1])
		time.Sleep(5 * time.Minute)
		if got := h.all(); len(got) != 1 || !strings.Contains(got[0], "+node "+ranked[0].Name) {
			t.Fatalf("the receiver has heard %q, want one message that %s is away", got, ranked[0].Name)
		}
		h.block()
		c.Heal()
		time.Sleep(5 * time.Minute)
		all := strings.Join(h.all(), "; ")
		for _, n := range ranked[1:] {
			if strings.Contains(all, "node "+n.Name) {
				t.Errorf("the receiver has heard %q, want nothing about %s, which was well", all, n.Name)
			}
		}
		for _, about := range []string{"node n0", "node n1", "node n2", "job web", "job api", "job db"} {
			if strings.LastIndex(all, "+"+about) > strings.LastIndex(all, "-"+about) {
				t.Errorf("the receiver has heard %q, want that the alert about %s is over", all, about)
			}
		}
	})
}

// Receivers are added, switched and removed on any node. No table has a URL, and it outlasts the cluster's secret.
func TestClusterReceivers(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		r := &peertest.Rekeys{Cluster: c}
		r.Listen()
		h, _ := addHook(c)
		ctx, n0, n1 := t.Context(), c.Nodes[0], c.Nodes[1]
		listed := func() (text string) {
			all, err := n1.Agent.Receivers(ctx)
			testkit.Must(t, err)
			for _, r := range all {
				text += fmt.Sprintf("%s %s %s off=%t%s; ", r.Name, r.Format, r.Host, r.Off, r.Error)
			}
			return text
		}
		c.Did(n1.Agent.AddReceiver(ctx, api.ReceiverRequest{URL: hookURL + "/other"}))
		c.Did(n1.Agent.SwitchReceiver(ctx, "json", false))
		c.Did(n1.Agent.SwitchReceiver(ctx, "json-2", false))
		c.Did(n1.Agent.AddReceiver(ctx, api.ReceiverRequest{URL: hookURL + "/other", Format: api.ReceiverNtfy}))
		c.Refused(api.Invalid, "different URL")(n1.Agent.AddReceiver(ctx, api.ReceiverRequest{URL: hookURL + "/third", Name: "json"}))
		if got, want := listed(), "json json hook.example off=true; json-2 ntfy hook.example off=false; "; got != want {
			t.Errorf("the receivers are %q, want %q", got, want)
		}
		c.Did(n0.Agent.RemoveReceiver(ctx, "json-2"))
		c.Refused(api.ReceiverNotFound)(n1.Agent.TestReceiver(ctx, "json-2"))

		c.Did(n0.Agent.Rotate(ctx, api.Rotation{}))
		r.CarryOut(time.Minute)
		c.Restart(n0, n1) // they have forgotten the earlier secret by now
		c.Settle(time.Minute, n0, n1)
		h.block(n1)
		if got, err := n1.Agent.TestReceiver(ctx, "json"); err != nil || got != (api.ReceiverTest{Name: "json", Sender: n0.Name}) {
			t.Errorf("got %+v, %v, want that n0 has sent the test", got, err)
		}
		h.hears(t, 0, "n0:")
		for _, n := range c.Nodes {
			if bytes.Contains(n.CopyTable(), []byte("hunter2")) {
				t.Errorf("the table of %s has the URL", n.Name)
			}
		}
	})
}
