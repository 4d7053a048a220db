package nodes_test

import (
	"context"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// The tests of NAT prove something only if the lab's internet stops and counts what it should. No agent runs here, so a host that
// is reached refuses the connection.
func TestInternet(t *testing.T) {
	rig.Parallel(t)
	rig.NeedNetwork(t)
	ctx, l := rig.NewLab(t, lab.Config{Places: []lab.Place{lab.Public, lab.Cloud, lab.Home1, lab.Home1, lab.Home2}})
	for range 5 {
		_, err := l.AddStopped(ctx)
		must(t, err)
	}
	n := l.Nodes()
	server, cloud, first, second, other := n[0], n[1], n[2], n[3], n[4]
	check := func(from *lab.Node, to string, want bool) time.Duration {
		t.Helper()
		limit := 300 * time.Millisecond
		if want {
			limit = rig.Patience
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		began := time.Now()
		out, _ := from.Command(ctx, "env", "LC_ALL=C", "bash", "-c", "exec 3<>/dev/tcp/"+to+"/9").CombinedOutput() // it always fails
		if got := strings.Contains(string(out), "refused"); got != want {
			t.Errorf("%s reaches %s: got %t, want %t\n%s", from.Name, to, got, want, out)
		}
		return time.Since(began)
	}
	if first.Addr() != other.Addr() {
		t.Errorf("the first nodes of the homes have %s and %s, want one address", first.Addr(), other.Addr())
	}
	check(first, server.Addr(), true)
	check(first, second.Addr(), true)
	check(other, cloud.PublicAddr(), true)
	check(cloud, server.Addr(), true)
	check(server, first.PublicAddr(), false)
	check(other, second.Addr(), false)
	must(t, l.Home(lab.Home2).AddStranger(ctx, second.Addr()))
	check(other, second.Addr(), true)

	must(t, l.Cut(ctx, &lab.Cut{From: []*lab.Node{first}, To: []*lab.Node{server}, Loss: lab.Silence}))
	check(first, server.Addr(), false)
	check(second, server.Addr(), true)
	must(t, l.Mend(ctx))
	check(first, server.Addr(), true)
	if err := l.Cut(ctx, &lab.Cut{From: []*lab.Node{first}, To: []*lab.Node{other}, Loss: lab.Silence}); err == nil {
		t.Error("a cut between two homes succeeded, want an error")
	}

	home, before := l.Home(lab.Home2), other.PublicAddr()
	must(t, home.ChangeAddr(ctx))
	if other.PublicAddr() == before {
		t.Errorf("the home still has %s, want another address", before)
	}
	uplink := lab.Uplink{RoundTrip: 200 * time.Millisecond, Rate: 1e6, Queue: time.Second, NoUDP: true}
	must(t, home.SetUplink(ctx, uplink))
	if took := check(other, server.Addr(), true); took < uplink.RoundTrip {
		t.Errorf("a round trip took %s, want at least %s", took, uplink.RoundTrip)
	}
	must(t, home.SetUplink(ctx, lab.Uplink{Loss: 1}))
	check(other, server.Addr(), false)

	for _, from := range []*lab.Node{server, cloud} {
		must(t, from.Command(ctx, "bash", "-c", "echo >/dev/udp/"+first.Addr()+"/9").Run())
		check(from, other.PublicAddr(), false) // also lets the packet arrive
	}
	got, err := l.Internet().PacketsToPrivate(ctx)
	must(t, err)
	if want := map[string]int{server.PublicAddr(): 1, cloud.PublicAddr(): 1}; !maps.Equal(got, want) {
		t.Errorf("packets to private addresses: got %v, want %v", got, want)
	}
}
