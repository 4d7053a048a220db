package docker_test

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// TestGuest runs a task in the network of another one, which starts again and is then replaced.
func TestGuest(t *testing.T) {
	r := newNetRig(t)
	vpn := r.task("vpn", "listen", "9000")
	sidecar := r.task("web", "get", "127.0.0.1:9000", "lookup", "db", "sleep")
	sidecar.Options.NetworkMode, sidecar.Keep, sidecar.Writes = "job:vpn", true, true
	refused := func(when string) {
		t.Helper()
		if _, err := r.Start(t.Context(), sidecar, nil); !errors.Is(err, runtime.ErrNoNetworkOwner) {
			t.Errorf("Start %s: %v, want %v", when, err, runtime.ErrNoNetworkOwner)
		}
	}
	together := func(a, b string) bool {
		one, _ := drivertest.Find(t, r, a)
		other, _ := drivertest.Find(t, r, b)
		if one.Network == "" || other.Network == "" {
			t.Fatalf("the networks of %+v and %+v are not known", one, other)
		}
		return one.Network == other.Network
	}
	wants := func(id string, runs int) {
		t.Helper()
		want := slices.Repeat([]string{"hello", "db " + r.db.String()}, runs)
		testkit.Await(t, "the task reaches the other one and finds db", func() bool { return slices.Equal(r.texts(t, id), want) })
	}
	refused("without a network")
	owner := r.start(t, vpn)
	sidecar.Network = owner.ID
	first := r.start(t, sidecar)
	wants(first.ID, 1)
	if !together(owner.ID, first.ID) {
		t.Error("the task has another network")
	}

	for _, id := range []string{owner.ID, first.ID} {
		r.stop(t, id)
	}
	refused("while the other task does not run")
	r.start(t, vpn)
	if again := r.start(t, sidecar); again.ID != first.ID || !together(owner.ID, first.ID) {
		t.Errorf("after both have started again, the task runs as %+v, want %s in the same network", again, first.ID)
	}
	wants(first.ID, 2)
	r.stop(t, owner.ID)
	r.start(t, vpn)
	if together(owner.ID, first.ID) {
		t.Error("the task counts as in a network that was made after it had started")
	}

	vpn.Labels.Epoch++
	next := r.start(t, vpn)
	r.stop(t, first.ID)
	sidecar.Network = next.ID
	second := r.start(t, sidecar)
	if _, left := drivertest.Find(t, r, first.ID); left || second.ID == first.ID || !together(next.ID, second.ID) {
		t.Errorf("for the new network, the task runs as %+v (the old container is left: %t)", second, left)
	}
	wants(second.ID, 1)
}

// A VPN client names its own DNS server in resolv.conf, as it can with docker run. Other tasks do not see that.
func TestOwnResolvConf(t *testing.T) {
	r := newNetRig(t)
	r.cfg.Allow = []string{"capabilities"}
	r.restart(t)
	vpn := r.task("vpn", "touch", "/etc/resolv.conf", "cat", "/etc/resolv.conf", "sleep") // touch empties it
	vpn.Access.CapAdd = []string{"NET_ADMIN"}
	client := r.start(t, vpn)
	other := r.start(t, r.task("web", "cat", "/etc/resolv.conf", "sleep"))
	testkit.Await(t, "the client has emptied the file", func() bool { return slices.Equal(r.texts(t, client.ID), []string{""}) })
	testkit.Await(t, "the other task has its DNS server", func() bool {
		got := r.texts(t, other.ID)
		return len(got) > 1 && got[0] == "nameserver "+r.dns.String()
	})
	r.discard(t, client.ID)
	left, err := filepath.Glob(filepath.Join(r.cfg.Gateway, "resolv.*"))
	if err != nil || len(left) != 1 {
		t.Errorf("after the removal there are the files %v (%v), want one", left, err)
	}
}
