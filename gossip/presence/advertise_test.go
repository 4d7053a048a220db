package presence_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/gossip/presence"
)

func TestPickAdvertise(t *testing.T) {
	ip := netip.MustParseAddr
	ifaces := []presence.NetInterface{
		{Name: "lo", Addrs: []netip.Addr{ip("127.0.0.1")}},
		{Name: "docker0", Addrs: []netip.Addr{ip("172.17.0.1")}},
		{Name: "eth0", Addrs: []netip.Addr{ip("203.0.113.7"), ip("2001:db8::7")}},
		{Name: "wg0", Addrs: []netip.Addr{ip("10.8.0.2")}},
	}
	engines := ifaces[:2]
	tests := []struct {
		name, flag, peer, source string
		ifaces                   []presence.NetInterface
		want, note, err          string
	}{
		{"default route", "", "", "203.0.113.7", ifaces, "203.0.113.7", "eth0, the default route", ""},
		{"toward a peer", "", "10.8.0.1", "10.8.0.2", ifaces, "10.8.0.2", "wg0, the way to 10.8.0.1", ""},
		{"toward this machine", "", "127.0.0.1", "127.0.0.1", ifaces, "127.0.0.1", "lo, the way to 127.0.0.1", ""},
		{"the engine's route", "", "", "172.17.0.1", ifaces, "203.0.113.7", "eth0, the first address; there is no default route", ""},
		{"no route", "", "", "", ifaces, "203.0.113.7", "eth0, the first address; there is no default route", ""},
		{"only engines", "", "", "", engines, "127.0.0.1", "lo, no other address: reachable only from this host", ""},
		{"an address", "198.51.100.9", "", "203.0.113.7", ifaces, "198.51.100.9", "--advertise", ""},
		{"an address and a port", "198.51.100.9:8000", "", "203.0.113.7", ifaces, "198.51.100.9", "--advertise", ""},
		{"an IPv6 address", "2001:db8::7", "", "", ifaces, "2001:db8::7", "eth0, --advertise", ""},
		{"an interface", "wg0", "203.0.113.1", "203.0.113.7", ifaces, "10.8.0.2", "wg0, --advertise", ""},
		{"an interface and a port", "wg0:8000", "", "", ifaces, "10.8.0.2", "wg0, --advertise", ""},
		{"an engine on demand", "docker0", "", "", ifaces, "172.17.0.1", "docker0, --advertise", ""},
		{"no such interface", "tun9", "", "", ifaces, "", "", "available: lo, docker0, eth0, wg0"},
		{"any address", "0.0.0.0", "", "", ifaces, "", "", "no other node can reach"},
		{"bad port", "wg0:x", "", "", ifaces, "", "", "with an optional :PORT"},
	}
	for _, tt := range tests {
		var source netip.Addr
		if tt.source != "" {
			source = ip(tt.source)
		}
		got, err := presence.PickAdvertise(presence.AdvertiseConfig{Flag: tt.flag, Peer: tt.peer}, source, tt.ifaces)
		if tt.err != "" {
			if err == nil || !strings.Contains(err.Error(), tt.err) {
				t.Errorf("%s: got error %v, want %q", tt.name, err, tt.err)
			}
			continue
		}
		if err != nil || got.Addr.String() != tt.want || got.Note != tt.note {
			t.Errorf("%s: got %v (%s) %v, want %s (%s)", tt.name, got.Addr, got.Note, err, tt.want, tt.note)
		}
		for _, o := range got.Others {
			if strings.HasPrefix(o, tt.want+" ") || strings.Contains(o, "docker") || strings.Contains(o, "127.") {
				t.Errorf("%s: %s is offered as another address", tt.name, o)
			}
		}
	}
	got, _ := presence.PickAdvertise(presence.AdvertiseConfig{}, ip("203.0.113.7"), ifaces)
	if want := []string{"2001:db8::7 (eth0)", "10.8.0.2 (wg0)"}; !slices.Equal(got.Others, want) {
		t.Errorf("others: got %q, want %q", got.Others, want)
	}
}

func TestChooseAdvertiseTowardLoopback(t *testing.T) {
	got, err := presence.ChooseAdvertise(t.Context(), presence.AdvertiseConfig{Peer: "127.0.0.1:7071"})
	if err != nil || got.Addr.String() != "127.0.0.1" {
		t.Errorf("got %v (%s) %v, want 127.0.0.1", got.Addr, got.Note, err)
	}
}

// TestAddressIsKept starts a machine with several interfaces again after an address was stored,
// with the same or other flags and interfaces.
func TestAddressIsKept(t *testing.T) {
	ip := netip.MustParseAddr
	iface := func(name string, addrs ...string) presence.NetInterface {
		i := presence.NetInterface{Name: name}
		for _, a := range addrs {
			i.Addrs = append(i.Addrs, ip(a))
		}
		return i
	}
	lo, eth, vpn := iface("lo", "127.0.0.1"), iface("eth0", "192.168.1.9"), iface("wg0", "100.64.0.2")
	joined := presence.Advertised{Addr: ip("100.64.0.2"), Interface: "wg0", Peer: "100.64.0.1", Reason: "the way to 100.64.0.1"}
	router := presence.Advertised{Addr: ip("198.51.100.9"), Port: 8000, Reason: "--advertise"}
	tests := []struct {
		name    string
		cfg     presence.AdvertiseConfig
		ifaces  []presence.NetInterface
		want    string
		note    string
		standIn bool
	}{
		{"a plain start", presence.AdvertiseConfig{Stored: joined}, []presence.NetInterface{lo, eth, vpn},
			"100.64.0.2", "wg0, as before: the way to 100.64.0.1", false},
		{"the same peer", presence.AdvertiseConfig{Stored: joined, Peer: "100.64.0.1"}, []presence.NetInterface{lo, eth, vpn},
			"100.64.0.2", "wg0, as before: the way to 100.64.0.1", false},
		{"another peer", presence.AdvertiseConfig{Stored: joined, Peer: "192.168.1.1"}, []presence.NetInterface{lo, eth, vpn},
			"192.168.1.9", "eth0, the way to 192.168.1.1", false},
		{"a flag", presence.AdvertiseConfig{Stored: joined, Flag: "eth0"}, []presence.NetInterface{lo, eth, vpn},
			"192.168.1.9", "eth0, --advertise", false},
		{"bound to one address", presence.AdvertiseConfig{Stored: joined, Bind: "192.168.1.9"}, []presence.NetInterface{lo, eth, vpn},
			"192.168.1.9", "eth0, --bind", false},
		{"bound to all addresses", presence.AdvertiseConfig{Stored: joined, Bind: "0.0.0.0"}, []presence.NetInterface{lo, eth, vpn},
			"100.64.0.2", "wg0, as before: the way to 100.64.0.1", false},
		{"another address of the interface", presence.AdvertiseConfig{Stored: joined},
			[]presence.NetInterface{lo, eth, iface("wg0", "100.64.0.77", "2001:db8::77")},
			"100.64.0.77", "wg0, previously 100.64.0.2: the way to 100.64.0.1", false},
		{"another name of the interface", presence.AdvertiseConfig{Stored: joined},
			[]presence.NetInterface{lo, eth, iface("wg1", "100.64.0.2")},
			"100.64.0.2", "wg1, as before: the way to 100.64.0.1", false},
		{"the interface is not up yet", presence.AdvertiseConfig{Stored: joined}, []presence.NetInterface{lo, eth},
			"192.168.1.9", "eth0, the default route, until wg0 is available again", true},
		{"no interface is", presence.AdvertiseConfig{Stored: joined}, []presence.NetInterface{lo},
			"100.64.0.2", "as before, though wg0 is currently unavailable", true},
		{"a router in front", presence.AdvertiseConfig{Stored: router}, []presence.NetInterface{lo, eth},
			"198.51.100.9", "as before: --advertise", false},
		{"of an older release", presence.AdvertiseConfig{Stored: presence.Advertised{Addr: ip("100.64.0.2")}},
			[]presence.NetInterface{lo, eth, vpn},
			"100.64.0.2", "wg0, as before", false},
		{"of an older release, and gone", presence.AdvertiseConfig{Stored: presence.Advertised{Addr: ip("100.64.0.3")}},
			[]presence.NetInterface{lo, eth, vpn},
			"192.168.1.9", "eth0, the default route, until 100.64.0.3 is available again", true},
	}
	for _, tt := range tests {
		source := ip("192.168.1.9") // of the default route, and on the way to every other host of the LAN
		if len(tt.ifaces) == 1 {
			source = netip.Addr{}
		}
		got, err := presence.PickAdvertise(tt.cfg, source, tt.ifaces)
		if err != nil || got.Addr.String() != tt.want || got.Note != tt.note || got.Temporary != tt.standIn {
			t.Errorf("%s: got %v (%s), stand-in %v, %v; want %s (%s), %v",
				tt.name, got.Addr, got.Note, got.Temporary, err, tt.want, tt.note, tt.standIn)
		}
		if tt.cfg.Bind == "192.168.1.9" && len(got.Others) > 0 {
			t.Errorf("%s: %q are offered, where nothing listens", tt.name, got.Others)
		}
	}
	got, err := presence.PickAdvertise(presence.AdvertiseConfig{Stored: router}, netip.Addr{}, []presence.NetInterface{lo, eth})
	if err != nil || got.Port != router.Port {
		t.Errorf("the port in front of a router: got %d, %v, want %d", got.Port, err, router.Port)
	}
}
