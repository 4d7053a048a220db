package addresses_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/peertest"
)

var ip = netip.MustParseAddr("10.0.9.50")

// A home is a cluster in one LAN.
type home struct{ *peertest.Cluster }

func atHome(t *testing.T, nodes int, test func(h home)) {
	peertest.Test(t, peertest.Options{Nodes: nodes, LAN: true}, func(_ *testing.T, c *peertest.Cluster) { test(home{c}) })
}

func (h home) add(address string) (api.FloatingAddress, error) {
	return h.Live()[0].Agent.AddAddress(h.T.Context(), api.AddressRequest{Address: address})
}

func (h home) holder() *peertest.Node {
	h.T.Helper()
	all := h.LAN.Holders(ip)
	if len(all) != 1 {
		h.T.Fatalf("got the holders %v, want one", peertest.Names(all))
	}
	return all[0]
}

// moves checks that the address is on another node, that long after the fault of its holder has begun.
func (h home) moves(limit time.Duration, fault func(*peertest.Node)) (from *peertest.Node) {
	h.T.Helper()
	from = h.holder()
	end := time.Now().Add(limit)
	fault(from)
	h.Pass(time.Until(end))
	if h.holder() == from || time.Now().After(end) {
		h.T.Fatalf("the address has not left %s within %s", from.Name, limit)
	}
	return from
}

// stays checks that the address is on n for that long.
func (h home) stays(n *peertest.Node, d time.Duration) {
	h.T.Helper()
	const step = 100 * time.Millisecond
	for range d / step {
		if got := h.holder(); got != n {
			h.T.Fatalf("got the holder %s, want %s", got.Name, n.Name)
		}
		h.Pass(step)
	}
}

// isCalm checks that there is no alert about an address for two minutes.
func (h home) isCalm() {
	h.T.Helper()
	for range 120 {
		if got := h.alerts(); got != "" {
			h.T.Fatalf("got %s, want no alert", got)
		}
		h.Pass(time.Second)
	}
}

func (h home) alerts() (text string) {
	all, err := h.Live()[0].Agent.Alerts(h.T.Context())
	if api.CodeOf(err) != api.NotReady {
		h.Did(all, err)
	}
	for _, a := range all {
		if strings.HasPrefix(a.About, "address") {
			text += fmt.Sprintf("%s: %s (%s)", a.Kind, a.Message, a.Command)
		}
	}
	return text
}

func (h home) awaitAlert(limit time.Duration, kind api.AlertKind, words string) {
	h.T.Helper()
	h.Within(limit, string(kind)+" with "+words, func() string {
		if got := h.alerts(); !strings.HasPrefix(got, string(kind)) || !strings.Contains(got, words) {
			return "got " + got
		}
		return ""
	})
}

func (h home) wantList(want string) {
	h.T.Helper()
	all, err := h.Live()[0].Agent.FloatingAddresses(h.T.Context())
	var rows []string
	for _, a := range all {
		for _, n := range a.Nodes {
			rows = append(rows, strings.TrimSpace(fmt.Sprintf("%s %s %s", n.Node, n.State, n.Reason)))
		}
	}
	if got := strings.Join(rows, "; "); err != nil || got != want {
		h.T.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestFailover(t *testing.T) {
	atHome(t, 3, func(h home) {
		h.Did(h.add(ip.String()))
		h.isCalm()
		for _, c := range []struct {
			limit time.Duration
			fault func(*peertest.Node)
		}{
			{500 * time.Millisecond, (*peertest.Node).Stop},
			{5 * time.Second, func(n *peertest.Node) { h.Kill(n) }},
		} {
			former := h.moves(c.limit, c.fault)
			next := h.holder()
			h.isCalm()
			former.Start()
			h.stays(next, 5*time.Second)
			h.isCalm()
		}
		h.Did(h.Nodes[0].Agent.RemoveAddress(h.T.Context(), ip.String()))
		if got := h.LAN.Holders(ip); len(got) > 0 {
			h.T.Errorf("got the holders %v after the removal, want none", peertest.Names(got))
		}
		h.Refused(api.AddressNotFound)(h.Nodes[0].Agent.RemoveAddress(h.T.Context(), ip.String()))
		h.Holds("the first event", peertest.HasEvent(h.Nodes[2:], api.EventAddressAdded))
		h.Holds("the last event", peertest.HasEvent(h.Nodes[2:], api.EventAddressRemoved))
	})
}

func TestBothSidesOfCutGossipAddIt(t *testing.T) {
	atHome(t, 3, func(h home) {
		h.Split(h.Nodes[:1], h.Nodes[1:])
		h.Pass(time.Minute)
		h.Did(h.Nodes[1].Agent.AddAddress(h.T.Context(), api.AddressRequest{Address: ip.String()}))
		holder := h.holder()
		h.Pass(time.Minute)
		h.Refused(api.NodeUnreachable, "was added, but")(h.add(ip.String()))
		h.Heal()
		h.stays(holder, time.Minute)
	})
}

func TestCutGossipMovesNothing(t *testing.T) {
	atHome(t, 3, func(h home) {
		h.Did(h.add(ip.String()))
		holder := h.holder()
		h.Split([]*peertest.Node{holder}, h.Rest(holder))
		h.stays(holder, time.Minute)
		h.Heal()
		h.stays(holder, time.Minute)
	})
}

func TestOnlyHolderRestarts(t *testing.T) {
	atHome(t, 1, func(h home) {
		h.Did(h.add(ip.String()))
		n := h.holder()
		n.Stop()
		h.stays(n, 2*time.Second)
		n.Start()
		h.stays(n, time.Minute)
	})
}

func TestAddSaysWhyNot(t *testing.T) {
	atHome(t, 2, func(h home) {
		own, _, _ := strings.Cut(h.Nodes[1].Address(), ":")
		h.LAN.AddDevice(ip.Next())
		for _, c := range [][2]string{
			{own, "already the address of node " + h.Nodes[1].Name},
			{ip.Next().String(), peertest.DeviceMAC},
			{"192.0.2.50", "not in the address's subnet"},
			{"2001:db8::1", "IPv4"},
			{"10.0.9.50/24", "prefix"},
			{"224.0.0.1", "usable on a LAN"},
		} {
			h.Refused(api.Invalid, c[1])(h.add(c[0]))
			h.wantList("")
		}
		h.LAN.Split(h.Nodes[0])
		h.Refused(api.Invalid, "do not receive each other's ARP packets")(h.add(ip.String()))
		h.wantList("")
		h.Within(time.Second, "no holder", peertest.Is(func() int { return len(h.LAN.Holders(ip)) }, 0))
	})
}

func TestNodesThatCannot(t *testing.T) {
	atHome(t, 4, func(h home) {
		h.Nodes[0].Configure = func(c *peer.Config) { c.NoDomains = true }
		h.Nodes[1].Configure = func(c *peer.Config) { c.PublishOn = netip.MustParseAddr("127.0.0.1") }
		h.Nodes[2].Configure = func(c *peer.Config) { c.LAN = nil }
		h.Restart(h.Nodes[:3]...)
		h.Pass(time.Minute)
		h.Did(h.add(ip.String()))
		const others = "n0 cannot runs with --no-domains; n1 cannot runs with --publish-on; " +
			"n2 cannot is a lab node, which does not change the host's interfaces"
		h.wantList("n3 holds; " + others)

		h.isCalm()
		h.Crash(h.Nodes[3])
		h.awaitAlert(time.Minute, api.AlertAddressUnheld, "orch address ls")
		h.Refused(api.Invalid, "no node can hold")(h.add(ip.String()))
		h.wantList(others + "; n3 unknown is unreachable")
		h.Nodes[3].Start()
		h.Within(time.Minute, "no alert", peertest.Is(h.alerts, ""))
	})
}

func TestNewFlagsEndAnInheritedAddress(t *testing.T) {
	atHome(t, 1, func(h home) {
		h.Did(h.add(ip.String()))
		n := h.holder()
		n.Configure = func(c *peer.Config) { c.NoDomains = true }
		n.Stop()
		n.Start()
		h.Within(time.Second, "no holder", peertest.Is(func() int { return len(h.LAN.Holders(ip)) }, 0))
	})
}

func TestConflicts(t *testing.T) {
	atHome(t, 2, func(h home) {
		h.Did(h.add(ip.String()))
		h.LAN.Split(h.Nodes[0])
		h.awaitAlert(90*time.Second, api.AlertAddressConflict, "do not receive each other's ARP packets")
		h.LAN.Split()
		h.Within(time.Minute, "no alert", peertest.Is(h.alerts, ""))
		h.LAN.AddDevice(ip)
		h.Crash(h.holder())
		h.awaitAlert(30*time.Second, api.AlertAddressConflict, peertest.DeviceMAC)
		h.awaitAlert(time.Minute, api.AlertAddressConflict, "instead of a node")
	})
}

func TestRestoredAddressWaitsForItsUser(t *testing.T) {
	atHome(t, 2, func(h home) {
		h.Did(h.Nodes[0].Agent.State().WriteRecord(h.T.Context(), "it", func(c *core.Core, now time.Time) (*gossip.Record, error) {
			r, err := (&record.Address{IP: ip, Disabled: true, Stamp: c.Editor().Writer.FirstStamp(uint64(now.UnixMilli()))}).Record(now)
			return &r, err
		}))
		h.LAN.Split(h.Nodes[0])
		h.Refused(api.Invalid)(h.add(ip.String()))
		h.LAN.Split()
		h.Pass(time.Minute)
		h.awaitAlert(time.Second, api.AlertAddressUnheld, "orch address add "+ip.String())
		if got := h.LAN.Holders(ip); len(got) > 0 {
			h.T.Errorf("got the holders %v, want none", peertest.Names(got))
		}
		h.Did(h.add(ip.String()))
		h.isCalm()
	})
}
