package lab

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/subnet"
)

// A node with an uplink has its default route on a second interface, and must still notice a power cut on the switch.
func TestStandbyRouterShowsPowerCuts(t *testing.T) {
	testkit.Long(t)
	testkit.EnterNetwork(t)
	testkit.NeedPrograms(t, "ip", "nsenter", "unshare")
	ctx, thread := t.Context(), syscall.Gettid()

	sw, err := NewSwitch()
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, sw.Close()) })
	testkit.Must(t, sw.Connect(ctx, thread, "n1", "eth0", "10.77.0.2/16"))
	testkit.Must(t, runIn(ctx, thread, "", "sh", "-ec", `ip link add uplink up type veth peer name wan
		ip addr add 192.0.2.2/24 dev uplink
		ip route add default via 192.0.2.1`))

	isMissing := func() bool {
		_, err := subnet.Dial(ctx, new(net.Dialer).DialContext, netip.MustParseAddrPort("10.77.0.3:7072"), time.Now())
		return errors.Is(err, subnet.ErrMissing)
	}
	if isMissing() {
		t.Error("without the router: got a missing host, want no verdict")
	}
	testkit.Must(t, sw.AddStandbyRouter(ctx, thread))
	if !isMissing() {
		t.Error("with the router: got no verdict, want a missing host")
	}
}
