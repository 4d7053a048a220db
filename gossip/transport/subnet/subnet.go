// Package subnet finds out whether a host is missing from a subnet of this machine: whether the lookup of its address (ARP or NDP) fails.
// A firewall or a broken route leaves that lookup working, so its failure tells a host without power from one that is cut off.
// That holds only while this machine is still on the subnet, which its default router has to confirm.
package subnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// ErrMissing is the error of a dial to an address that no host on this machine's own subnet answers for.
var ErrMissing = fmt.Errorf("the address lookup has failed: %w", syscall.EHOSTUNREACH)

// Dial connects to a TCP port with dial, and returns ErrMissing if the host is missing. That takes about 3 s on Linux with CAP_NET_ADMIN.
// Otherwise dials time out until the kernel's cached address expires, which takes up to a minute.
//
// At the time lostAt, the host had already stopped responding. Earlier answers of the router do not count.
func Dial(ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), to netip.AddrPort,
	lostAt time.Time) (net.Conn, error) {
	repeatLookups(to.Addr())
	conn, err := dial(ctx, "tcp", to.String())
	if err != nil && lookupFailed(to.Addr(), err, lostAt) {
		return nil, ErrMissing
	}
	return conn, err
}
