package scenarios_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestDockerNAT has a server and two machines with one address in two homes. Images, connections and volumes pass between the
// homes, and the server serves a site that runs in one of them.
func TestDockerNAT(t *testing.T) {
	idle := parallelLong(t)
	ctx := deadline(t, 5*patience)
	h := newTwoHomes(ctx, t, slowUplink)
	a, b := h.a, h.b
	a.shows(ctx, "orch nodes", `\nb .*via server`)

	haveImage(t, a.Host(), "tiny:1")
	a.must("orch image push tiny:1")
	b.must("docker image inspect -f '{{.Id}}' tiny:1")

	a.must("orch volume create data --node a")
	a.must("orch run --pull never --name db --constraint 'node.hostname!=server' -v data:/data tiny:1 count /data/runs sleep")
	b.shows(ctx, "orch logs --tail 1 db.0", `run 1\n$`)
	says(t, "the move", a.types(ctx, "orch move db.0 b").stderr, "copies its data to b")
	a.shows(ctx, "orch logs --tail 1 db.0", `run 2\n$`)
	a.must("orch update db --copies 1 --copy-every 10s --failover-after 1m")

	a.must("orch run --pull never --name web --ingress 8080:80 --constraint node.hostname==a tiny:1 listen 80")
	a.shows(ctx, "orch exec db -- /tiny get web:80", "hello")
	for _, at := range []string{"127.0.0.1", h.addr} {
		b.shows(ctx, tinyProgram(t)+" get "+at+":8080", "hello")
	}

	a.must("orch run --pull never --name shop --domain shop.lan,allow=all --constraint node.hostname==b tiny:1 site 8080")
	a.must("orch domain root >/var/lib/root.pem")
	a.shows(ctx, "curl -sS --noproxy '*' -m 10 --cacert /var/lib/root.pem --resolve shop.lan:443:"+h.addr+" https://shop.lan/",
		`shop\.0 `+h.homeOfA.Addr()+` https`)

	a.must("orch rm web shop")
	a.shows(ctx, "orch volume ls", `data +a .*copy, \d+s old`)
	b.must("ip link set eth0 down")
	b.off()
	idle()
	a.shows(ctx, "orch ps db", ` a +running`)
	a.shows(ctx, "orch logs --tail 1 db.0", `run 3\n$`)
}

// twoHomes is a cluster of three machines: a server, and a and b behind the routers of two homes. That of b is strict.
type twoHomes struct {
	server, a, b *machine
	addr         string // of the server
	homeOfA      *lab.Router
}

// silentDNSServer is a public address that no machine has. The server's engine looks up registries there. With the host's DNS server,
// which often has a private address, those queries would count as packets to private addresses.
const silentDNSServer = "203.0.113.253"

// newTwoHomes starts such a cluster. The test fails if the server sends to a private address.
func newTwoHomes(ctx context.Context, t testing.TB, uplink lab.Uplink) *twoHomes {
	t.Helper()
	needNetwork(t)
	in, err := lab.NewInternet(ctx)
	must(t, err)
	t.Cleanup(func() {
		nothingToPrivate(t, in)
		must(t, in.Close())
	})
	h := &twoHomes{}
	var pid int
	h.server, pid = unpluggedMachine(t, dockertest.DefaultFlavor(), "server")
	h.addr, err = in.AddServer(ctx, pid, "server")
	must(t, err)
	h.server.useDNSServer(silentDNSServer)
	h.server.agent(ctx, "orch start")
	atHome := func(name string, strict bool) (*machine, *lab.Router) {
		router, err := in.AddHome(ctx, "home-"+name, strict)
		must(t, err)
		must(t, router.SetUplink(ctx, uplink))
		m, pid := unpluggedMachine(t, dockertest.DefaultFlavor(), name)
		_, err = router.Connect(ctx, pid, name)
		must(t, err)
		m.agent(ctx, "orch join "+h.addr+" --token-file -", h.server.types(ctx, "orch token").stdout)
		return m, router
	}
	h.a, h.homeOfA = atHome("a", false)
	h.b, _ = atHome("b", true)
	return h
}
