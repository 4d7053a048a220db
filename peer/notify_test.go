package peer_test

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
	"github.com/exitae337/orchestergo/peer/core/notify"
)

const hookURL = "https://hook.example/hunter2"

// hook is a receiver in memory.
type hook struct {
	mu      sync.Mutex // guards what follows
	blocked []*node    // these do not reach it
	heard   []string   // such as "n1: +node n0 -job web"
}

// A hookLink is the way from one node to a hook.
type hookLink struct {
	*hook
	from *node
}

func (l hookLink) RoundTrip(r *http.Request) (*http.Response, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.Contains(l.blocked, l.from) || r.URL.String() != hookURL {
		return nil, syscall.ENETUNREACH
	}
	var body struct{ Firing, Resolved []api.Alert }
	err := json.NewDecoder(r.Body).Decode(&body)
	text := l.from.name + ":"
	for _, a := range body.Firing {
		text += " +" + a.About
	}
	for _, a := range body.Resolved {
		text += " -" + a.About
	}
	l.heard = append(l.heard, text)
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
}

func (h *hook) block(nodes ...*node) {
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
func (c *cluster) addHook() (h *hook, ranked []*node) {
	h = &hook{}
	c.reconfigure(func(n *node, cfg *peer.Config) { cfg.Webhooks = hookLink{h, n} })
	c.did(c.nodes[0].agent.AddReceiver(c.t.Context(), api.ReceiverRequest{URL: hookURL}))
	for _, id := range notify.Ranks(c.nodes[0].agent.State().View()) {
		ranked = append(ranked, c.byID(id))
	}
	return h, ranked
}

// With the times of the manual: what is planned or short sends nothing, and the death of the sender with its tasks is one message.
func TestClusterNotifications(t *testing.T) {
	inCluster(t, 3, api.Resources{CPUs: 64000, Memory: 64 << 30}, func(t *testing.T, c *cluster) {
		h, ranked := c.addHook()
		first, second, third := ranked[0], ranked[1], ranked[2]
		web := service("web", 12)
		c.run(time.Minute, web)
		h.hears(t, 2*time.Minute)

		web.Env = map[string]string{"VERSION": "2"}
		c.put(first, web, api.WriteOptions{})
		for _, n := range ranked {
			c.restart(n)
			h.hears(t, 20*time.Second)
		}
		c.crash(third)
		h.hears(t, 115*time.Second)
		third.start(false)
		h.hears(t, 3*time.Minute)

		c.crash(first)
		h.hears(t, 2*time.Minute)
		h.hears(t, time.Minute, fmt.Sprintf("%s: +node %s", second.name, first.name))

		// No node reaches the receiver at first, and then only one that does not send.
		h.block(ranked...)
		first.start(false)
		h.hears(t, 3*time.Minute)
		all, err := third.agent.Receivers(t.Context())
		if err != nil || all[0].Waiting != 1 || all[0].FailingSince == nil || !strings.Contains(all[0].Error, "unreachable") {
			t.Errorf("got %+v, %v, want a receiver that fails and misses one alert", all, err)
		}
		h.block(first, second)
		h.hears(t, 3*time.Minute, fmt.Sprintf("%s: -node %s", third.name, first.name))
		if all, err := first.agent.Receivers(t.Context()); err != nil || all[0].Error != "" || all[0].Sender != third.name {
			t.Errorf("got %+v, %v, want a receiver that %s reaches", all, err, third.name)
		}
	})
}

// A node with forty tasks, for which the others have no room, is cut off from them and from the receiver. That is one message, and when
// the partition has healed, the receiver knows that all is over.
func TestClusterNotificationsInPartition(t *testing.T) {
	inCluster(t, 3, api.Resources{CPUs: 40000, Memory: 64 << 30}, func(t *testing.T, c *cluster) {
		h, ranked := c.addHook()
		c.run(2*time.Minute, service("web", 60), service("api", 30), service("db", 30))
		h.hears(t, 3*time.Minute)
		h.block(ranked[0])
		c.split(ranked[:1])
		time.Sleep(5 * time.Minute)
		if got := h.all(); len(got) != 1 || !strings.Contains(got[0], "+node "+ranked[0].name) {
			t.Fatalf("the receiver has heard %q, want one message that %s is away", got, ranked[0].name)
		}
		h.block()
		c.heal()
		time.Sleep(5 * time.Minute)
		all := strings.Join(h.all(), "; ")
		t.Log(all)
		for _, about := range []string{"node n0", "node n1", "node n2", "job web", "job api", "job db"} {
			if strings.LastIndex(all, "+"+about) > strings.LastIndex(all, "-"+about) {
				t.Errorf("the receiver has heard %q, want that the alert about %s is over", all, about)
			}
		}
	})
}

// Receivers are added, switched and removed on any node. No table has a URL, and it outlasts the cluster's secret.
func TestClusterReceivers(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		r := &rekeys{c: c}
		r.listen()
		h, _ := c.addHook()
		ctx, n0, n1 := t.Context(), c.nodes[0], c.nodes[1]
		listed := func() (text string) {
			all, err := n1.agent.Receivers(ctx)
			testkit.Must(t, err)
			for _, r := range all {
				text += fmt.Sprintf("%s %s %s off=%t%s; ", r.Name, r.Format, r.Host, r.Off, r.Error)
			}
			return text
		}
		c.did(n1.agent.AddReceiver(ctx, api.ReceiverRequest{URL: hookURL + "/other"}))
		c.did(n1.agent.SwitchReceiver(ctx, "json", false))
		c.did(n1.agent.SwitchReceiver(ctx, "json-2", false))
		c.did(n1.agent.AddReceiver(ctx, api.ReceiverRequest{URL: hookURL + "/other", Format: api.ReceiverNtfy}))
		c.refused(api.Invalid, "another URL")(n1.agent.AddReceiver(ctx, api.ReceiverRequest{URL: hookURL + "/third", Name: "json"}))
		if got, want := listed(), "json json hook.example off=true; json-2 ntfy hook.example off=false; "; got != want {
			t.Errorf("the receivers are %q, want %q", got, want)
		}
		c.did(n0.agent.RemoveReceiver(ctx, "json-2"))
		c.refused(api.ReceiverNotFound)(n1.agent.TestReceiver(ctx, "json-2"))

		c.did(n0.agent.Rotate(ctx, api.Rotation{}))
		r.carryOut(time.Minute)
		c.restart(n0, n1) // they have forgotten the earlier secret by now
		c.settle(time.Minute, n0, n1)
		h.block(n1)
		if got, err := n1.agent.TestReceiver(ctx, "json"); err != nil || got != (api.ReceiverTest{Name: "json", Sender: n0.name}) {
			t.Errorf("got %+v, %v, want that n0 has sent the test", got, err)
		}
		h.hears(t, 0, "n0:")
		for _, n := range c.nodes {
			if bytes.Contains(n.copyDisk(), []byte("hunter2")) {
				t.Errorf("the table of %s has the URL", n.name)
			}
		}
	})
}
