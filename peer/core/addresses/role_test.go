package addresses

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestCheck(t *testing.T) {
	holder := Role{Node: "n1", State: api.AddressHolds, MAC: "a"}
	hears := func(mac MAC) Role { return Role{Node: "n2", State: api.AddressStandsBy, MAC: "b", Announcer: mac} }
	for want, roles := range map[string]Roles{
		"<nil>":                                 {holder, hears("a"), {Node: "n3", State: api.AddressUnknown}},
		"its ARP packets do not reach n2":       {holder, hears("")},
		"another device (MAC address x)":        {hears("x")},
		"timed out waiting for a node to claim": {hears("")},
	} {
		if got := roles.Check(netip.MustParseAddr("192.0.2.50")); !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%+v: got %v, want %q", roles, got, want)
		}
	}
}
