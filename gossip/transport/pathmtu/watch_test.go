package pathmtu

import (
	"net"
	"net/netip"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// TestProbeOldest checks which paths are due in a turn. Nothing is sent to their addresses.
func TestProbeOldest(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer listener.Close()
	socket, err := dial(t.Context(), netip.MustParseAddrPort(listener.Addr().String()), fullSize)
	testkit.Must(t, err)
	defer socket.Close()

	for _, tt := range []struct {
		name, to         string
		fits             mss
		includeLAN, want bool
	}{
		{"a LAN in most turns", "10.0.0.2", fullSize, false, false},
		{"a LAN in its turn", "10.0.0.2", fullSize, true, true},
		{"a narrow LAN", "10.0.0.2", fullSize - 100, false, true},
		{"the internet", "203.0.113.1", fullSize, false, true},
	} {
		d := NewDialer(netip.MustParseAddr("10.0.0.1"))
		p := d.pathTo(netip.MustParseAddr(tt.to))
		p.fits = tt.fits
		p.sockets[socket] = tt.fits

		d.probeOldest(tt.includeLAN)
		if p.due != tt.want {
			t.Errorf("%s: got due=%t, want %t", tt.name, p.due, tt.want)
		}
	}
}
