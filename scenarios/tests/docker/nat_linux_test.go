package docker_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerNAT has a server and two machines with one address in two homes. Images, connections and volumes pass between the
// homes, and the server serves a site that runs in one of them.
func TestDockerNAT(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx := rig.Deadline(t, 5*rig.Patience)
	h := newTwoHomes(ctx, t, rig.SlowUplink)
	a, b := h.a, h.b
	a.Shows(ctx, "orch nodes", `\nb .*via server`)

	rig.HaveImage(t, a.Host(), "tiny:1")
	a.Must("orch image push tiny:1")
	b.Must("docker image inspect -f '{{.Id}}' tiny:1")

	a.Must("orch volume create data --node a")
	a.Must("orch run --pull never --name db --constraint 'node.hostname!=server' -v data:/data tiny:1 count /data/runs sleep")
	b.Shows(ctx, "orch logs --tail 1 db.0", `run 1\n$`)
	rig.Says(t, "the move", a.Types(ctx, "orch move db.0 b").Stderr, "copies its data to b")
	a.Shows(ctx, "orch logs --tail 1 db.0", `run 2\n$`)
	a.Must("orch update db --copies 1 --copy-every 10s --failover-after 1m")

	a.Must("orch run --pull never --name web --ingress 8080:80 --constraint node.hostname==a tiny:1 listen 80")
	a.Shows(ctx, "orch exec db -- /tiny get web:80", "hello")
	for _, at := range []string{"127.0.0.1", h.addr} {
		b.Shows(ctx, rig.TinyProgram(t)+" get "+at+":8080", "hello")
	}

	a.Must("orch run --pull never --name shop --domain shop.lan,allow=all --constraint node.hostname==b tiny:1 site 8080")
	a.Must("orch domain root >/var/lib/root.pem")
	a.Shows(ctx, "curl -sS --noproxy '*' -m 10 --cacert /var/lib/root.pem --resolve shop.lan:443:"+h.addr+" https://shop.lan/",
		`shop\.0 `+h.homeOfA.Addr()+` https`)

	a.Must("orch rm web shop")
	a.Shows(ctx, "orch volume ls", `data +a .*copy, \d+s old`)
	b.Must("ip link set eth0 down")
	b.Off()
	idle()
	a.Shows(ctx, "orch ps db", ` a +running`)
	a.Shows(ctx, "orch logs --tail 1 db.0", `run 3\n$`)
}

// twoHomes is a cluster of three machines: a server, and a and b behind the routers of two homes. That of b is strict.
type twoHomes struct {
	server, a, b *rig.Machine
	addr         string // of the server
	homeOfA      *lab.Router
}

// silentDNSServer is a public address that no machine has. The server's engine looks up registries there. With the host's DNS server,
// which often has a private address, those queries would count as packets to private addresses.
const silentDNSServer = "203.0.113.253"

// newTwoHomes starts such a cluster. The test fails if the server sends to a private address.
func newTwoHomes(ctx context.Context, t testing.TB, uplink lab.Uplink) *twoHomes {
	t.Helper()
	rig.NeedNetwork(t)
	in, err := lab.NewInternet(ctx)
	must(t, err)
	t.Cleanup(func() {
		rig.NothingToPrivate(t, in)
		must(t, in.Close())
	})
	h := &twoHomes{}
	var pid int
	h.server, pid = rig.UnpluggedMachine(t, dockertest.DefaultFlavor(), "server")
	h.addr, err = in.AddServer(ctx, pid, "server")
	must(t, err)
	useDNSServer(h.server, silentDNSServer)
	h.server.Agent(ctx, "orch start")
	atHome := func(name string, strict bool) (*rig.Machine, *lab.Router) {
		router, err := in.AddHome(ctx, "home-"+name, strict)
		must(t, err)
		must(t, router.SetUplink(ctx, uplink))
		m, pid := rig.UnpluggedMachine(t, dockertest.DefaultFlavor(), name)
		_, err = router.Connect(ctx, pid, name)
		must(t, err)
		m.Agent(ctx, "orch join "+h.addr+" --token-file -", h.server.Types(ctx, "orch token").Stdout)
		return m, router
	}
	h.a, h.homeOfA = atHome("a", false)
	h.b, _ = atHome("b", true)
	return h
}
