package nodes_test

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

func newLoopbackHook(t *testing.T) *rig.Webhook { return rig.NewHookOn(t, testkit.Listen(t)) }

func setDown(h *rig.Webhook, down bool) {
	h.Mu.Lock()
	defer h.Mu.Unlock()
	h.Down = down
}

// awaitBeats waits for that many more heartbeats.
func awaitBeats(h *rig.Webhook, ctx context.Context, t *testing.T, more int) {
	t.Helper()
	_, before := h.Got()
	rig.Eventually(ctx, t, "heartbeats arrive", rig.Patience, func(context.Context) error {
		if _, beats := h.Got(); beats < before+more {
			return fmt.Errorf("%d of %d have", beats-before, more)
		}
		return nil
	})
}

// awaitMessage returns the message with that number, counted from 1, once it has arrived.
func awaitMessage(h *rig.Webhook, ctx context.Context, t *testing.T, number int) rig.HookMessage {
	t.Helper()
	var all []rig.HookMessage
	rig.Eventually(ctx, t, "a message arrives", rig.Patience, func(context.Context) error {
		all, _ = h.Got()
		if len(all) < number {
			return fmt.Errorf("the receiver has %+v", all)
		}
		return nil
	})
	return all[number-1]
}

// notifyTypist returns a function that runs orch notify against a node, checks its exit code, and that it prints no URL.
func notifyTypist(ctx context.Context, t *testing.T, l *lab.Lab, n *lab.Node) func(code int, args ...string) string {
	return func(code int, args ...string) string {
		t.Helper()
		out := rig.Typist(ctx, t, l, n)(code, append([]string{"notify"}, args...)...)
		if strings.Contains(out.Stdout+out.Stderr, rig.HookPassword) {
			t.Errorf("orch notify %s prints the URL", args[0])
		}
		return out.Stdout + out.Stderr
	}
}

// awaitReceiver returns the named receiver as a node shows it, once ok holds for it.
func awaitReceiver(ctx context.Context, t *testing.T, n *lab.Node, name string, ok func(api.Receiver) bool) (r api.Receiver) {
	t.Helper()
	rig.Eventually(ctx, t, "receiver "+name+" is as wanted", rig.Patience, func(ctx context.Context) error {
		all, err := n.Service().(api.Notifier).Receivers(ctx)
		if i := slices.IndexFunc(all, func(r api.Receiver) bool { return r.Name == name && ok(r) }); i >= 0 {
			r = all[i]
			return nil
		}
		return fmt.Errorf("got %+v, %w", all, err)
	})
	return r
}

// TestNotifications has a receiver hear nothing of a good update and a rolling restart, and then of the death of the node that sends,
// and of its return. The profile fast says an alert after 20 s.
func TestNotifications(t *testing.T) {
	idle := rig.ParallelLong(t)
	h := newLoopbackHook(t)
	_, l := rig.StartLab(t, 3, lab.Config{})
	ctx, n1 := t.Context(), l.Nodes()[0] // each wait has its own limit
	notify := notifyTypist(ctx, t, l, n1)
	rig.Says(t, "a test without receivers", notify(3, "test"), "hint: to add a receiver, run: orch --api ", " notify add URL")
	rig.Says(t, "orch notify add",
		notify(0, "add", h.MessageURL, "--cluster-name", "home", "--heartbeat", h.HeartbeatURL), "json\nheartbeat\n")
	notify(0, "test", "json")
	if m := awaitMessage(h, ctx, t, 1); !m.Test || m.Node != n1.Name || !strings.Contains(m.Message, "cluster home") {
		t.Errorf("got %+v, want a test from %s of cluster home", m, n1.Name)
	}
	web := rig.Sleeper("web", 3)
	rig.Place(ctx, t, l, n1, web, rig.Patience)
	rig.Typist(ctx, t, l, n1)(0, "update", "web", "-e", "VERSION=2") // it takes 30 s
	for _, n := range l.Nodes() {
		must(t, l.Terminate(ctx, n))
		rig.BringBack(ctx, t, l, n)
	}
	idle()
	awaitBeats(h, ctx, t, 3) // all nodes have watched for 20 s, so the first in rank sends

	name := awaitReceiver(ctx, t, n1, "heartbeat", func(r api.Receiver) bool { return r.Sender != "" }).Sender
	at := slices.IndexFunc(l.Nodes(), func(n *lab.Node) bool { return n.Name == name })
	sender, other := l.Nodes()[at], l.Nodes()[(at+1)%3]
	isAway := func(alerts []api.Alert) bool {
		return len(alerts) == 1 && alerts[0].Kind == api.AlertNodeAway && alerts[0].Node == sender.Name
	}
	must(t, l.KillHost(ctx, sender))
	awaitBeats(h, ctx, t, 1)
	if m := awaitMessage(h, ctx, t, 2); !isAway(m.Firing) || len(m.Resolved) > 0 {
		t.Fatalf("the first message after the test is %+v, want that %s is away", m, sender.Name)
	}

	setDown(h, true)
	rig.BringBack(ctx, t, l, sender)
	awaitReceiver(ctx, t, other, "json", func(r api.Receiver) bool { return r.Error != "" && r.Waiting == 1 })
	notify = notifyTypist(ctx, t, l, other)
	rig.Says(t, "orch notify ls", notify(0, "ls"), "failing", "the server responded 503")
	rig.Says(t, "a test that fails", notify(6, "test"), "the server responded 503")
	setDown(h, false)
	if m := awaitMessage(h, ctx, t, 3); !isAway(m.Resolved) || len(m.Firing) > 0 {
		t.Errorf("the next message is %+v, want that %s is back", m, sender.Name)
	}

	notify(0, "off")
	rig.Says(t, "a test when all are off", notify(3, "test"), "turn all receivers on: orch --api ", " notify on")
	notify(0, "on", "json")
	notify(3, "rm", "heartbeat", "nosuch")
	rig.Says(t, "orch events", rig.Typist(ctx, t, l, other)(0, "events", "--since", "1h", "--follow=false").Stdout,
		"receiver json added", "receiver json turned off", "receiver heartbeat removed")
	must(t, filepath.WalkDir(l.Dir(), func(path string, d fs.DirEntry, _ error) error {
		if d == nil || !d.Type().IsRegular() {
			return nil
		}
		if b, _ := os.ReadFile(path); strings.Contains(string(b), rig.HookPassword) { // a file may have gone meanwhile
			t.Errorf("%s has the URL", path)
		}
		return nil
	}))
}

// TestNotificationsFromAFullDisk has the only node say once that its disk is full, although it cannot store that it has.
func TestNotificationsFromAFullDisk(t *testing.T) {
	idle := rig.ParallelLong(t)
	h := newLoopbackHook(t)
	_, l := diskLab(t, 1)
	ctx, n := t.Context(), l.Nodes()[0]
	notifyTypist(ctx, t, l, n)(0, "add", h.MessageURL, "--heartbeat", h.HeartbeatURL)
	must(t, l.FillDisk(n, 0))
	idle()
	if m := awaitMessage(h, ctx, t, 1); len(m.Firing) != 1 || m.Firing[0].Kind != api.AlertDiskLow {
		t.Errorf("got %+v, want that the disk is full", m)
	}
	awaitBeats(h, ctx, t, 2)
	must(t, l.FreeDisk(n))
	if m := awaitMessage(h, ctx, t, 2); len(m.Firing) > 0 || len(m.Resolved) != 1 {
		t.Errorf("the next message is %+v, want the all-clear", m)
	}
}
