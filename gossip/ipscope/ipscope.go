// Package ipscope tells public IP addresses from private ones.
package ipscope

import "net/netip"

// privateBlocks are the networks that the internet does not route: those of RFC 1918, of carrier-grade NAT, and their counterpart in IPv6.
var privateBlocks = []netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("fc00::/7"),
}

// PrivateBlock returns the private network of which addr is a part. It is invalid if there is none.
func PrivateBlock(addr netip.Addr) netip.Prefix {
	for _, block := range privateBlocks {
		if block.Contains(addr.Unmap().WithZone("")) {
			return block
		}
	}
	return netip.Prefix{}
}

// IsPrivate reports whether addr is in a private network. Loopback is not.
func IsPrivate(addr netip.Addr) bool { return PrivateBlock(addr).IsValid() }

// IsPublic reports whether addr can be reached from the internet, firewalls aside.
func IsPublic(addr netip.Addr) bool { return addr.IsGlobalUnicast() && !IsPrivate(addr) }
