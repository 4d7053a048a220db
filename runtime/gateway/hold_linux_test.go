package gateway_test

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
)

// inNamespace reports whether the test has a network namespace of its own. If not, it runs the test again in one, and without the
// capabilities that the systemd unit withholds.
func inNamespace(t *testing.T) bool {
	t.Helper()
	const inside = "ORCH_TEST_IN_NETWORK"
	if os.Getenv(inside) == t.Name() {
		return true
	}
	testkit.NeedNetwork(t)
	testkit.NeedPrograms(t, "unshare", "setpriv", "ip")

	t.Parallel()
	const script = `ip link set lo up && exec setpriv --bounding-set=-sys_module,-sys_boot,-sys_time "$@"`
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "sh", "-c", script, "sh", os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), inside+"="+t.Name())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("in its own namespace: %v\n%s", err, out)
	}
	return false
}

// greet accepts a client, and sends it a text.
func greet(t *testing.T, client runtime.HeldClient, text string) {
	c, err := client.Accept(t.Context())
	if err != nil {
		t.Errorf("Accept: %v", err)
		return
	}
	defer c.Close()
	_, _ = io.WriteString(c, text) // the client checks it
}

// wantGreeting checks what a client of address reads, or that it is "refused". All clients of a port have the same source port, so they
// meet the TIME_WAIT state of the previous one.
func wantGreeting(t *testing.T, address, want string) {
	t.Helper()
	source := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 10000 + int(netip.MustParseAddrPort(address).Port())}
	c, err := (&net.Dialer{LocalAddr: source, Timeout: 10 * time.Second}).Dial("tcp", address)
	if errors.Is(err, syscall.ECONNREFUSED) && want == "refused" {
		return
	}
	var got []byte
	if err == nil {
		defer c.Close()
		got, err = io.ReadAll(c)
	}
	if err != nil || string(got) != want {
		t.Errorf("%s: got %q, %v, want %q", address, got, err, want)
	}
}

func TestHold(t *testing.T) {
	if !inNamespace(t) {
		return
	}
	g := open(t, serve(t, time.Minute))
	var isOpen atomic.Bool
	var held atomic.Int32
	holder, err := g.Hold(func(client runtime.HeldClient) {
		held.Add(1)
		if isOpen.Load() {
			greet(t, client, client.To.String())
		}
	})
	testkit.Must(t, err)

	const port = "127.77.0.2:2000"
	for _, want := range []string{"refused", port, port, "refused", port} {
		isOpen.Store(want == port)
		wantGreeting(t, port, want)
	}

	// Neither a port with a listener nor another address is held, and nothing is once the agent has gone.
	held.Store(0)
	_, err = g.Listen(netip.MustParseAddrPort(port))
	testkit.Must(t, err)
	c, err := net.Dial("tcp", port)
	testkit.Must(t, err)
	c.Close()
	wantGreeting(t, "127.78.0.2:2001", "refused")
	testkit.Must(t, holder.Close())
	wantGreeting(t, "127.77.0.2:2002", "refused")
	if got, want := held.Load(), int32(0); got != want {
		t.Errorf("got %d held clients, want %d", got, want)
	}
}

// TestHoldDuringReload has a second agent take over while the first one holds a client.
func TestHoldDuringReload(t *testing.T) {
	if !inNamespace(t) {
		return
	}
	path := serve(t, time.Minute)
	first, second := open(t, path), open(t, path)
	holder, err := first.Hold(func(client runtime.HeldClient) {
		if _, err := second.Hold(func(client runtime.HeldClient) { greet(t, client, "second") }); err != nil {
			t.Errorf("Hold of the second agent: %v", err)
		}
		greet(t, client, "first")
	})
	testkit.Must(t, err)

	wantGreeting(t, "127.77.0.2:2000", "first")
	wantGreeting(t, "127.77.0.2:2001", "second")
	testkit.Must(t, holder.Close())
	wantGreeting(t, "127.77.0.2:2002", "second")
}

func TestHoldOfAFrozenAgent(t *testing.T) {
	testkit.Long(t)
	if !inNamespace(t) {
		return
	}
	var held atomic.Int32
	_, err := open(t, serve(t, time.Minute)).Hold(func(runtime.HeldClient) {
		held.Add(1)
		<-t.Context().Done()
	})
	testkit.Must(t, err)

	began := time.Now()
	wantGreeting(t, "127.77.0.2:2000", "refused")
	if took := time.Since(began); took < runtime.HoldTime || held.Load() != 1 {
		t.Errorf("got %d held clients and a refusal after %s, want 1 and at least %s", held.Load(), took, runtime.HoldTime)
	}
}
