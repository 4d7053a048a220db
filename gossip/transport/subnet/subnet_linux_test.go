package subnet

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// lan is the input of ip -batch for an interface on a LAN without other hosts.
const lan = `link add eth0 type veth peer name port
link set eth0 up
link set port arp off up
address add 192.0.2.2/24 dev eth0
address add 2001:db8::2/64 dev eth0 nodad
`

// uplink is the input of ip -batch for a second interface.
const uplink = `link add uplink type veth peer name wan
link set uplink up
link set wan up
address add 203.0.113.2/24 dev uplink
`

// ip runs commands of ip -batch, after the words of a prefix.
func ip(t *testing.T, commands string, prefix ...string) {
	t.Helper()
	args := append(prefix, "ip", "-batch", "-")
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(commands + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ip: %v: %s", err, out)
	}
}

// addRouter moves the far end of eth0 to a host that has the addresses 192.0.2.1 and fe80::1.
func addRouter(t *testing.T) {
	t.Helper()
	host := exec.Command("sleep", "60")
	host.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	testkit.Must(t, host.Start())
	t.Cleanup(func() {
		testkit.Must(t, host.Process.Kill())
		_ = host.Wait() // reports the kill
	})

	pid := strconv.Itoa(host.Process.Pid)
	ip(t, "link set port netns "+pid)
	const setup = "link set port arp on up\naddress add 192.0.2.1/24 dev port\naddress add fe80::1/64 dev port nodad"
	ip(t, setup, "nsenter", "--target", pid, "--net")
}

// wantMissing dials an address, and checks whether its host counts as missing.
func wantMissing(t *testing.T, to string, want bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
	defer cancel()

	_, err := Dial(ctx, new(net.Dialer).DialContext, netip.MustParseAddrPort(to), time.Now())
	if got := errors.Is(err, ErrMissing); got != want {
		t.Errorf("got %v, want missing: %v", err, want)
	}
}

// timers shortens the lookups to save time. A cached address still lasts longer than a dial.
const timers = "ntable change name arp_cache dev eth0 retrans 100\nntable change name ndisc_cache dev eth0 retrans 100\n"

func TestDialAsksTheRouter(t *testing.T) {
	testkit.Long(t)
	const (
		via    = "route add default via 192.0.2.1\n"
		cached = "neighbour add 192.0.2.1 lladdr 02:00:00:00:00:01 dev eth0 nud "
	)
	for name, tt := range map[string]struct {
		setup              string
		hasRouter, missing bool
	}{
		"the router answers":               {via, true, true},
		"an IPv6 router answers":           {"address add fe80::2/64 dev eth0 nodad\nroute add default via fe80::1 dev eth0", true, true},
		"one of two routers answers":       {"route add default nexthop via 192.0.2.3 nexthop via 192.0.2.1", true, true},
		"the router is in another table":   {"route add default via 192.0.2.1 table 7", true, true},
		"the router is the second choice":  {uplink + via + "route prepend default via 203.0.113.1", true, true},
		"a default route rejects all":      {"route add unreachable default", false, true},
		"this host is cut off":             {via, false, false},
		"the router's address is cached":   {via + cached + "stale", false, false},
		"the router has a static entry":    {via + cached + "permanent", false, false},
		"the router is on another network": {uplink + "route add default via 203.0.113.1", true, false},
		"the default route has no router":  {"route add default dev eth0", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testkit.EnterNetwork(t)
			testkit.NeedPrograms(t, "ip", "nsenter")

			ip(t, lan+timers)
			if tt.hasRouter {
				addRouter(t)
			}
			ip(t, "neighbour replace 192.0.2.9 lladdr 02:00:00:00:00:09 dev eth0 nud reachable\n"+tt.setup)

			// The second dial finds the router's address in the cache.
			wantMissing(t, "192.0.2.9:7072", tt.missing)
			wantMissing(t, "192.0.2.9:7072", tt.missing)
		})
	}
}

func TestDial(t *testing.T) {
	testkit.Long(t)
	const cached = " lladdr 02:00:00:00:00:09 dev eth0 nud "
	for name, tt := range map[string]struct {
		setup, to string
		missing   bool
	}{
		"a host has just lost power": {"neighbour add 192.0.2.9" + cached + "reachable", "192.0.2.9:7072", true},
		"the same with IPv6":         {"neighbour add 2001:db8::9" + cached + "reachable", "[2001:db8::9]:7072", true},
		"a static entry":             {"neighbour add 192.0.2.9" + cached + "permanent", "192.0.2.9:7072", false},
		"this host has no carrier":   {"link set port down", "192.0.2.9:7072", false},
		"this host's link is down":   {"link set eth0 down", "192.0.2.9:7072", false},
		"the router is missing":      {"route add default via 192.0.2.1", "198.51.100.9:7072", false},
		"a route rejects the host":   {"route add unreachable 192.0.2.9", "192.0.2.9:7072", false},
		"a tunnel is broken": {
			"link add vpn up type vxlan id 1 remote 192.0.2.9 dstport 4789\naddress add 198.51.100.2/24 dev vpn",
			"198.51.100.9:7072", false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testkit.EnterNetwork(t)
			testkit.NeedPrograms(t, "ip")

			ip(t, lan+timers+tt.setup)
			wantMissing(t, tt.to, tt.missing)
		})
	}
}
