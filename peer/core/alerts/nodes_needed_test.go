package alerts_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestWhichDrainedNodeIsOffOnPurpose(t *testing.T) {
	for name, tt := range map[string]struct {
		edit func(alerts.Input, *world.Node)
		want string
	}{
		"shut down": {func(alerts.Input, *world.Node) {}, ""},
		"unplugged": {func(_ alerts.Input, n *world.Node) { n.Contact.RestartingBoot = "" }, "is unreachable"},
		"had clients": {func(in alerts.Input, n *world.Node) {
			in.Reports[n.ID] = []alerts.Condition{{Fact: alerts.HasClients{}}}
		}, "domains and ingress ports are unavailable"},
		"the only public one": {func(_ alerts.Input, n *world.Node) {
			n.Address = netip.MustParseAddrPort("203.0.113.1:7946")
		}, "domains and ingress ports are unavailable"},
		"a relay": {func(in alerts.Input, n *world.Node) {
			home := in.World.Nodes[nodetest.ID("n3")]
			home.Alive, home.Relay = false, n.ID
		}, "no longer relays traffic to n3"},
	} {
		c := newShop(t)
		in := alerts.Input{World: c.World(c.Now), Reports: map[api.NodeID][]alerts.Condition{}}
		n := &world.Node{
			ID: idOf("vps"), Name: "vps", Member: true, Boot: "b", Record: &record.Member{Draining: true},
			Contact: world.Contact{Seen: true, RestartingBoot: "b"},
		}
		in.World.Nodes[n.ID] = n
		tt.edit(in, n)
		got := ""
		for _, a := range alerts.List(in) {
			if a.Node == n.Name {
				got += a.Message
			}
		}
		if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
