package year

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

const floatingAddress = "10.0.9.50"

func (d dice) address() string {
	return "orch address " + d.of("add ", "add ", "add ", "rm ") + floatingAddress
}

// drawAddress adds or removes the floating address before some steps of each fourth year. Its dice change no other draw.
func (y *year) drawAddress(step uint64) {
	const stream = 2 << 32 // beyond those of the steps and the priorities
	if y.seed%4 == 0 && step%7 == 0 {
		y.play(dice{Rand: rand.New(rand.NewPCG(y.seed, stream+step))}.address())
	}
}

// addressDiffers says how the machines differ from what a command about a floating address has asked for, or "".
func (y *year) addressDiffers(c *call) string {
	holders := y.nodes.LAN.Holders(netip.MustParseAddr(c.operand(0)))
	listed, err := c.on.Agent.FloatingAddresses(y.t.Context())
	has := slices.ContainsFunc(listed, func(a api.FloatingAddress) bool { return a.Address == c.operand(0) })
	added := c.verb == "address add" && has && len(holders) == 1
	informed := where(holders, func(n *peertest.Node) bool { return !y.named(n.Name).troubledSince(c.began) })
	removed := c.verb == "address rm" && !has && (len(informed) == 0 || c.on.troubledSince(c.began))
	if err == nil && (added || removed) {
		return ""
	}
	return fmt.Sprintf("it is on %v, and the list is %+v, %v", peertest.Names(holders), listed, err)
}

func TestAddressOutlivesItsHolders(t *testing.T) {
	inYear(t, setup{machines: 4}, func(y *year) {
		holder := func() string {
			names := peertest.Names(y.nodes.LAN.Holders(netip.MustParseAddr(floatingAddress)))
			if len(names) != 1 {
				y.report(checkDone, "the address is on %v, want one machine", names)
			}
			return names[0]
		}
		y.play("orch run --name a -v va:/va --copies 1 a:1\norch address add " + floatingAddress)
		for _, step := range []string{"orch node drain %s", "%s: orch leave", "crash %s\nwait 10s"} {
			before := holder()
			y.play(fmt.Sprintf(step, before) + "\nwait 1s")
			if holder() == before {
				y.report(checkDone, "%s still has the address after %q", before, step)
			}
		}
		y.play("orch address rm " + floatingAddress)
	})
}
