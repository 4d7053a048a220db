package scenarios_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"slices"
	"testing"

	"github.com/coder/websocket"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/scenarios/releasetest"
)

// startSite starts a cluster of one machine with a program, and has it serve web.lan. It returns a client that finds all names there.
func startSite(ctx context.Context, t testing.TB, n *network, orch, name, address string) (*machine, *http.Client) {
	m := n.machine(name, address+"/24")
	haveImage(t, m.Host(), "tiny:1")
	m.agent(ctx, orch+" start")
	m.must(orch + " run --pull never --name web --domain web.lan:8080 tiny:1 site 8080")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(m.types(ctx, "orch domain root").stdout))
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, MaxIdleConnsPerHost: 100,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return m.dial(ctx, address+":443") },
	}}
	t.Cleanup(client.CloseIdleConnections)
	eventually(ctx, t, "web.lan answers", engineTime, func(ctx context.Context) error {
		_, _, err := browse(ctx, client, "https://web.lan/")
		return err
	})
	return m, client
}

// TestDockerRequestLog reads the requests of a cluster whose second machine runs 0.4.0 at first.
func TestDockerRequestLog(t *testing.T) {
	parallel(t)
	old := releasetest.V04.Binary(t)
	ctx, n := deadline(t, 5*patience), newNetwork(t)
	a, client := startSite(ctx, t, n, "orch", "a", "203.0.113.7")
	b := n.machine("b", "203.0.113.8/24")
	b.agent(ctx, old+" join 203.0.113.7 --token-file -", a.types(ctx, "orch token").stdout)
	const atA, atB = "curl -skm 30 --connect-to ::203.0.113.7: ", "curl -skm 30 --connect-to ::203.0.113.8: "
	const logs = "orch logs --requests web"

	b.shows(ctx, atA+"https://web.lan/bytes/7?key=secret; "+atA+"http://web.lan/plain; "+atA+"http://other.lan/", "no site")
	a.shows(ctx, logs, `Z 203.0.113.8 200 GET https://web.lan/bytes/7 \S+s 7B a web.0@\d+\n`)
	a.shows(ctx, logs, ` 308 GET http://web.lan/plain \S+ 0B a -\n`)
	a.shows(ctx, "orch logs --requests", ` 404 GET http://other.lan/ .* no site has this name\n`)
	socket, _, err := websocket.Dial(ctx, "https://web.lan/socket", &websocket.DialOptions{HTTPClient: client})
	must(t, err)
	_ = socket.Close(websocket.StatusNormalClosure, "") // a busy task may confirm it too late
	a.shows(ctx, logs, ` 101 GET https://web.lan/socket `)

	a.shows(ctx, logs+" 2>&1", `log of node b is incomplete \(the node runs an older version of orch`)
	b.shows(ctx, logs+" 2>&1", "error: cannot read the request log: the node runs an older version of orch")
	a.must("orch domain logging with-queries")
	b.must(old + " domain config --trusted-proxy 203.0.113.7")
	b.must("kill -TERM $(cat /run/agent)")
	b.ends(engineTime)
	b.agent(ctx, "orch start")
	a.shows(ctx, atB+"-H 'X-Forwarded-For: 192.0.2.1' https://web.lan/?page=2; "+logs, ` 192.0.2.1 200 GET \S+page=2 .* b web.0@`)

	b.must("test -d /var/lib/orch/requests && orch leave")
	b.ends(engineTime)
	b.must("test ! -e /var/lib/orch/requests")

	a.must("mount -t tmpfs -o size=4k full /var/lib/orch/requests && { cat /dev/zero >/var/lib/orch/requests/filler; true; }")
	a.shows(ctx, atA+"https://web.lan/; "+logs+" 2>&1", `(?s)^web.0.*log of node a is incomplete .*no space left on device`)
	a.must("umount -l /var/lib/orch/requests")
}

// BenchmarkRequestBesideRelease compares the CPU time that an agent takes for a request, log included, with that of 0.4.0. The requests
// come from 32 clients over HTTPS, for 1 KiB from a task on the same machine, where the log has its greatest share. Both agents are
// under load at once, so that whatever else the machine does slows them alike.
func BenchmarkRequestBesideRelease(b *testing.B) {
	const rounds, clients, requests = 5, 32, 12_000
	program := releasetest.V04.Binary(b)
	ctx, n := deadline(b, 10*patience), newNetwork(b)
	current, toCurrent := startSite(ctx, b, n, "orch", "a", "203.0.113.7")
	released, toReleased := startSite(ctx, b, n, program, "b", "203.0.113.8")
	measure := func(mode string) (ratio float64) {
		current.must("orch domain logging " + mode)
		own, other := cpuSeconds(ctx, "/run/agent", current), cpuSeconds(ctx, "/run/agent", released)
		var all errgroup.Group
		all.SetLimit(clients)
		for _, client := range slices.Repeat([]*http.Client{toCurrent, toReleased}, requests) {
			all.Go(func() error {
				_, _, err := browse(ctx, client, "https://web.lan/bytes/1024")
				return err
			})
		}
		must(b, all.Wait())
		return (cpuSeconds(ctx, "/run/agent", current) - own) / (cpuSeconds(ctx, "/run/agent", released) - other)
	}
	var on, off []float64
	for b.Loop() {
		for range rounds {
			off = append(off, measure("off"))
			on = append(on, measure("on"))
		}
	}
	current.prints(ctx, "orch logs --requests web", 100, "/bytes/1024")
	slices.Sort(on)
	slices.Sort(off)
	b.Logf("the ratios of the rounds: %.2f, and with the log off %.2f", on, off)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(on[len(on)/2], "x-0.4.0")
	b.ReportMetric(off[len(off)/2], "log-off-x-0.4.0")
}
