package nodes_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestNAT has two servers and three machines in two homes, two of them with one address. All reach each other, also after the
// homes get other public addresses. The tasks of a machine at home that dies are replaced.
func TestNAT(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, l := newNATLab(t, rig.SlowUplink, lab.Config{Places: lab.Places(5)})
	must(t, l.Start(ctx, 5))
	began, n := time.Now(), l.Nodes()
	server, first, neighbour, other := n[0], n[2], n[3], n[4]
	if relay := relayOf(ctx, t, l, first, other); relay.Place != lab.Public {
		t.Errorf("the homes meet through %s, want a server", relay.Name)
	}
	for _, pair := range [][2]*lab.Node{{first, neighbour}, {first, server}, {server, first}} {
		rig.Eventually(ctx, t, pair[0].Name+" reaches "+pair[1].Name+" without a relay", rig.Patience, func(ctx context.Context) error {
			return direct(ctx, pair[0], pair[1])
		})
	}
	onFirst, onOther := greeter(ctx, t, l, first), greeter(ctx, t, l, other)
	for _, from := range n {
		awaitTraffic(ctx, t, l, from, onFirst)
		awaitTraffic(ctx, t, l, from, onOther)
	}
	placeEvenly(ctx, t, l, other, rig.Sleeper("web", 10))
	web := copiesOf(t, l, "web")
	idle()

	for _, home := range []lab.Place{lab.Home2, lab.Home1} {
		t.Logf("%s gets another address", home)
		must(t, l.Home(home).ChangeAddr(ctx))
		awaitTraffic(ctx, t, l, first, onOther)
		awaitTraffic(ctx, t, l, other, onFirst)
		nobodyDies(ctx, t, l, began)
		must(t, unmoved(t, l, "web", web))
	}

	if got := rig.On(ctx, t, server, "web")[other.ID()]; got == 0 {
		t.Fatalf("%s has no task of web, want some", other.Name)
	}
	silence(ctx, t, l, other) // a machine without power closes no connection
	must(t, l.KillHost(ctx, other))
	awaitFailed(ctx, t, l, other)
	rig.Settle(ctx, t, l, "web", 10, rig.Patience)
	must(t, falseDeaths(ctx, l, began, other))
	must(t, l.Mend(ctx))
	rig.BringBack(ctx, t, l, other)
	awaitTraffic(ctx, t, l, first, onOther)
}

// TestNATRelayIsLost kills the relay between two homes, and makes the next one silent. The homes meet through the other server
// each time. Meanwhile a stranger in each home refuses connections at each address of the other home, which is no sign of death.
func TestNATRelayIsLost(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, l := newNATLab(t, rig.SlowUplink, lab.Config{Places: lab.Places(5)})
	must(t, l.Home(lab.Home2).AddStranger(ctx, "192.168.1.10"))
	must(t, l.Home(lab.Home2).AddStranger(ctx, "192.168.1.11"))
	must(t, l.Home(lab.Home1).AddStranger(ctx, "192.168.1.12"))
	must(t, l.Start(ctx, 5))
	first, other := l.Nodes()[2], l.Nodes()[4]
	onFirst, onOther := greeter(ctx, t, l, first), greeter(ctx, t, l, other)
	idle()
	lose := func(how func(*lab.Node)) *lab.Node {
		t.Helper()
		began, relay := time.Now(), relayOf(ctx, t, l, first, other)
		how(relay)
		awaitFailed(ctx, t, l, relay)
		awaitTraffic(ctx, t, l, first, onOther)
		awaitTraffic(ctx, t, l, other, onFirst)
		nobodyDies(ctx, t, l, began, relay)
		return relay
	}
	rig.BringBack(ctx, t, l, lose(func(relay *lab.Node) { must(t, l.KillHost(ctx, relay)) }))
	lose(func(relay *lab.Node) { silence(ctx, t, l, relay) })
}

// TestNATOneRelay has one server between two homes. Its agent is stopped for longer than the homes would need to take each other for
// dead, and no task starts twice. Then the cluster gets another secret, and the server may not leave.
func TestNATOneRelay(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, l := newNATLab(t, rig.SlowUplink, lab.Config{Places: lab.Places(3)})
	must(t, l.Start(ctx, 3))
	server, first, other := l.Nodes()[0], l.Nodes()[1], l.Nodes()[2]
	onOther := greeter(ctx, t, l, other)
	placeEvenly(ctx, t, l, first, rig.Sleeper("web", 6))
	web := copiesOf(t, l, "web")
	same := func() error { return unmoved(t, l, "web", web) }
	idle()

	awaitTraffic(ctx, t, l, first, onOther)
	stopped := time.Now()
	must(t, l.Terminate(ctx, server))
	if got, want := time.Since(stopped), 3*time.Second; got < want {
		t.Errorf("the relay has given its connections %s, want %s", got, want)
	}
	must(t, lab.Throughout(ctx, 40*time.Second, same))
	rig.BringBack(ctx, t, l, server)
	awaitTraffic(ctx, t, l, first, onOther)
	must(t, lab.Throughout(ctx, deathTime, same))

	rotated := rig.Typist(ctx, t, l, first)(0, "token", "rotate", "--yes")
	rig.Says(t, "the rotation", rotated.Stderr, "Nodes with the new secret: 3")
	must(t, l.AwaitReady(ctx))
	awaitTraffic(ctx, t, l, first, onOther)
	must(t, lab.Throughout(ctx, deathTime, same))
	rig.Settle(ctx, t, l, "web", 6, rig.Patience)

	rig.Eventually(ctx, t, "the server knows for whom it relays", rig.Patience, func(ctx context.Context) error {
		all, err := server.Service().Nodes(ctx)
		if err == nil && !slices.ContainsFunc(all, func(n api.Node) bool { return len(n.RelayFor) == 2 }) {
			err = fmt.Errorf("got %+v", all)
		}
		return err
	})
	rig.Says(t, "the refusal", rig.Typist(ctx, t, l, server)(4, "leave").Stderr, "only relay between n2, n3", "--force")
	rig.Says(t, "the warning", rig.Typist(ctx, t, l, server)(0, "node", "drain", "-d", "self").Stderr, "only relay between n2, n3")
	rig.Typist(ctx, t, l, server)(0, "node", "resume", "self")
}

// TestNATWithoutUDP has homes whose routers pass only TCP.
func TestNATWithoutUDP(t *testing.T) {
	idle := rig.ParallelLong(t)
	uplink := rig.SlowUplink
	uplink.NoUDP = true
	ctx, l := newNATLab(t, uplink, lab.Config{Places: lab.Places(3)})
	must(t, l.Start(ctx, 3))
	began, first, other := time.Now(), l.Nodes()[1], l.Nodes()[2]
	awaitTraffic(ctx, t, l, first, greeter(ctx, t, l, other))
	idle()
	nobodyDies(ctx, t, l, began)
	must(t, l.KillHost(ctx, other))
	awaitFailed(ctx, t, l, other)
	must(t, falseDeaths(ctx, l, began, other))
}

// TestNATServerComesLater adds a server to a cluster at home, which it cannot dial, and then a machine in another home.
func TestNATServerComesLater(t *testing.T) {
	rig.Parallel(t)
	ctx, l := newNATLab(t, rig.SlowUplink, lab.Config{Places: []lab.Place{lab.Home1, lab.Home1, lab.Public, lab.Home2}})
	must(t, l.Start(ctx, 2))
	began, first, neighbour := time.Now(), l.Nodes()[0], l.Nodes()[1]
	onNeighbour := greeter(ctx, t, l, neighbour)
	token, err := l.TokenFile(ctx)
	must(t, err)

	server := addStopped(ctx, t, l)
	must(t, server.Run(ctx, "start", "--join", first.PublicAddr(), "--token-file", token))
	rig.Eventually(ctx, t, "the server listens", rig.Patience, func(ctx context.Context) error {
		_, err := lab.Connect(ctx, first, server)
		return err
	})
	rig.Typist(ctx, t, l, first)(0, "join", server.PublicAddr())
	must(t, l.AwaitReady(ctx))
	must(t, reaches(ctx, l, server, onNeighbour))

	other := addStopped(ctx, t, l)
	joinThrough(ctx, t, l, other, server)
	awaitTraffic(ctx, t, l, other, onNeighbour)
	must(t, falseDeaths(ctx, l, began))
}

// TestNATCloudServer joins a server that has only a private address on its interface. The error says what to set there, and with
// that the server relays between two homes.
func TestNATCloudServer(t *testing.T) {
	rig.Parallel(t)
	ctx, l := newNATLab(t, rig.SlowUplink, lab.Config{Places: []lab.Place{lab.Cloud, lab.Home1, lab.Home2}})
	must(t, l.Start(ctx, 1))
	server, first := l.Nodes()[0], addStopped(ctx, t, l)
	rig.Says(t, "the error", failsToJoin(ctx, t, l, first, server), "ORCH_ADVERTISE="+server.PublicAddr())

	must(t, l.Terminate(ctx, server))
	must(t, l.Internet().ForgetPackets(ctx, server.PublicAddr())) // so far it could not know that it is on the internet
	must(t, server.Run(ctx, "start", "--advertise", server.PublicAddr()))
	must(t, server.AwaitReady(ctx))
	joinThrough(ctx, t, l, first, server)
	other := addStopped(ctx, t, l)
	joinThrough(ctx, t, l, other, server)
	awaitTraffic(ctx, t, l, first, greeter(ctx, t, l, other))
}
