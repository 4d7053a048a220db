package subnet

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os/exec"
	"strings"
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

			// Short lookups save time. A cached address still lasts longer than the dial.
			const timers = "ntable change name arp_cache dev eth0 retrans 100\nntable change name ndisc_cache dev eth0 retrans 100\n"
			setup := exec.Command("ip", "-batch", "-")
			setup.Stdin = strings.NewReader(lan + timers + tt.setup + "\n")
			if out, err := setup.CombinedOutput(); err != nil {
				t.Fatalf("ip: %v: %s", err, out)
			}

			ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
			defer cancel()
			_, err := Dial(ctx, new(net.Dialer).DialContext, netip.MustParseAddrPort(tt.to))
			if got := errors.Is(err, ErrMissing); got != tt.missing {
				t.Errorf("got %v, want missing: %v", err, tt.missing)
			}
		})
	}
}
