package lan

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/peer/core/addresses"
)

var (
	floating = netip.MustParseAddr("192.0.2.50")
	router   = netip.MustParseAddr("192.0.2.1")
)

func TestFind(t *testing.T) {
	const wired = net.FlagBroadcast | net.FlagRunning
	v := inventory{routers: []netip.Addr{router}, isWireless: func(name string) bool { return name == "wlan0" }}
	add := func(name string, flags net.Flags, prefixes ...string) {
		index := len(v.interfaces) + 1
		v.interfaces = append(v.interfaces, net.Interface{Index: index, Name: name, Flags: flags, HardwareAddr: make([]byte, macSize)})
		for _, p := range prefixes {
			p, floats := strings.CutSuffix(p, " floats")
			v.addresses = append(v.addresses, ownAddress{netip.MustParsePrefix(p), index, floats})
		}
	}
	add("wlan0", wired, "192.0.2.2/24", "10.1.0.2/24")
	add("eth0", wired, "192.0.2.3/24", "192.0.2.60/32", "10.5.0.2/24")
	add("eth1", wired, "192.0.2.51/32 floats", "192.0.2.4/24", "10.6.0.50/32 floats")
	add("eth2", net.FlagBroadcast, "10.2.0.2/24")
	add("wg0", net.FlagRunning, "10.3.0.2/24")
	add("docker0", wired, "10.4.0.1/24")
	for ip, want := range map[string]string{
		"192.0.2.50":  "eth0 192.0.2.1 false",
		"192.0.2.51":  "eth1 192.0.2.1 true",
		"10.5.0.50":   "eth0 invalid IP false",
		"192.0.2.4":   "already uses this address as its own",
		"192.0.2.60":  "already uses this address as its own",
		"192.0.2.1":   "uses this address as its router",
		"192.0.2.0":   "this is the network or broadcast address of 192.0.2.0/24",
		"192.0.2.255": "this is the network or broadcast address of 192.0.2.0/24",
		"10.1.0.50":   "wlan0 is on Wi-Fi, which loses broadcasts",
		"10.2.0.50":   "eth2 has no carrier",
		"10.3.0.50":   "wg0 is not a LAN interface",
		"10.4.0.50":   "docker0 is not a LAN interface",
		"10.6.0.50":   "not in the address's subnet",
	} {
		l, err := v.find(netip.MustParseAddr(ip))
		got := fmt.Sprintf("%s %s %t", l.Name, l.Router, l.Assigned)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", ip, got, want)
		}
	}
}

func TestAnswers(t *testing.T) {
	for rest, want := range map[string]addresses.Signal{
		"c0000201 020000000007 c0000232": addresses.RouterAnswer,
		"c0000232 020000000007 00000000": addresses.Use,
		"c0000209 020000000007 c0000232": 0,
	} {
		b, err := hex.DecodeString(strings.ReplaceAll("0001 0800 06 04 0002 020000000001 "+rest, " ", ""))
		if got, _ := decode(b, floating, router); err != nil || got.Signal != want {
			t.Errorf("%s: got the signal %d, %v, want %d", rest, got.Signal, err, want)
		}
	}
}

// Nodes of different releases hear each other, so these bytes stay.
func TestPackets(t *testing.T) {
	const head = "0001 0800 06 04 0001 020000000007 "
	for _, c := range []struct {
		sent, heard addresses.Signal
		want        string
	}{
		{sent: addresses.Probe, want: "00000000 000000000000 c0000232"},
		{sent: addresses.Release, want: "00000000 020000000007 c0000232"},
		{sent: addresses.Announce, want: "c0000232 000000000000 c0000232"},
		{sent: addresses.Offer, want: "c0000232 020000000007 c0000232"},
		{sent: addresses.AskRouter, heard: addresses.Use, want: "c0000232 000000000000 c0000201"},
	} {
		b, err := encode(c.sent, [macSize]byte{0: 2, 5: 7}, floating, router)
		if err != nil || hex.EncodeToString(b) != strings.ReplaceAll(head+c.want, " ", "") {
			t.Errorf("signal %d: got %x, %v, want %s", c.sent, b, err, head+c.want)
		}
		want := addresses.Packet{Signal: cmp.Or(c.heard, c.sent), From: "02:00:00:00:00:07"}
		if got, _ := decode(b, floating, router); got != want {
			t.Errorf("%x: got %v, want %v", b, got, want)
		}
		if got, ok := decode(b, floating.Next(), router); ok {
			t.Errorf("%x for another address: got %v, want nothing", b, got)
		}
		for n := range b {
			if got, ok := decode(b[:n], floating, router); ok {
				t.Errorf("%x: got %v, want nothing", b[:n], got)
			}
		}
	}
}
