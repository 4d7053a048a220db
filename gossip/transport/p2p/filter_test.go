package p2p_test

import (
	"net/netip"
	"testing"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

func TestFilter(t *testing.T) {
	tests := []struct {
		machine    string
		advertised string
		addresses  []string // of its interfaces; the first has the default route
		blocked    []string
		open       []string
	}{
		{"a server", "203.0.113.7", []string{"203.0.113.7/32"},
			[]string{"192.168.1.10", "10.0.0.5", "172.16.0.1", "100.64.0.1", "::ffff:10.0.0.6"}, []string{"198.51.100.1", "127.0.0.1"}},
		{"a server with a private network", "203.0.113.7", []string{"203.0.113.7/32", "10.0.0.2/24"},
			[]string{"10.0.1.5"}, []string{"10.0.0.5"}},
		{"a server with IPv6", "2001:db8::7", []string{"2001:db8::7/64"}, []string{"fd00::5"}, []string{"2001:db8:1::1", "::1"}},
		{"a server in a cloud, with a VPN", "203.0.113.7", []string{"10.0.0.2/24", "100.64.0.2/10"},
			[]string{"192.168.1.10"}, []string{"10.0.0.5", "10.9.0.5", "100.64.0.9", "198.51.100.1"}},
		{"a machine at home", "192.168.1.10", []string{"192.168.1.10/24"}, nil, []string{"192.168.1.11", "10.0.0.5", "203.0.113.7"}},
	}
	for _, tt := range tests {
		f := p2p.NewFilterWithRoutes(netip.MustParseAddr(tt.advertised), func(to netip.Addr) netip.Addr {
			for _, a := range tt.addresses {
				if own := netip.MustParsePrefix(a); own.Contains(to) {
					return own.Addr()
				}
			}
			return netip.MustParsePrefix(tt.addresses[0]).Addr()
		})
		for want, addrs := range map[bool][]string{true: tt.blocked, false: tt.open} {
			for _, a := range addrs {
				addr := netip.MustParseAddr(a)
				if got := f.Blocks(addr); got != want {
					t.Errorf("%s: Blocks(%s) = %t, want %t", tt.machine, a, got, want)
				}
				f.Allow(addr)
				if f.Blocks(addr) {
					t.Errorf("%s: %s is blocked after Allow, want it open", tt.machine, a)
				}
			}
		}
	}
}
