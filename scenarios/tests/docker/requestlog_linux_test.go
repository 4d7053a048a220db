package docker_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"testing"

	"github.com/coder/websocket"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// startSite starts a cluster of one machine with a program, and has it serve web.lan. It returns a client that finds all names there.
func startSite(ctx context.Context, t testing.TB, n *rig.Network, orch, name, address string) (*rig.Machine, *http.Client) {
	m := n.Machine(name, address+"/24")
	rig.HaveImage(t, m.Host(), "tiny:1")
	m.Agent(ctx, orch+" start")
	m.Must(orch + " run --pull never --name web --domain web.lan:8080,allow=all tiny:1 site 8080")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(m.Types(ctx, "orch domain root").Stdout))
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, MaxIdleConnsPerHost: 100,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(m, ctx, address+":443") },
	}}
	t.Cleanup(client.CloseIdleConnections)
	rig.Eventually(ctx, t, "web.lan answers", rig.EngineTime, func(ctx context.Context) error {
		_, _, err := browse(ctx, client, "https://web.lan/")
		return err
	})
	return m, client
}

// TestDockerRequestLog reads the requests of a cluster of two machines.
func TestDockerRequestLog(t *testing.T) {
	rig.Parallel(t)
	ctx, n := rig.Deadline(t, 5*rig.Patience), rig.NewNetwork(t)
	a, client := startSite(ctx, t, n, "orch", "a", "203.0.113.7")
	b := n.Machine("b", "203.0.113.8/24")
	b.Agent(ctx, "orch join 203.0.113.7 --token-file -", a.Types(ctx, "orch token").Stdout)
	const atA, atB = "curl -skm 30 --connect-to ::203.0.113.7: ", "curl -skm 30 --connect-to ::203.0.113.8: "
	const logs = "orch logs --requests web"

	b.Shows(ctx, atA+"https://web.lan/bytes/7?key=secret; "+atA+"http://web.lan/plain; "+atA+"http://other.lan/", "no site")
	a.Shows(ctx, logs, `Z 203.0.113.8 200 GET https://web.lan/bytes/7 \S+s 7B a web.0@\d+\n`)
	a.Shows(ctx, logs, ` 308 GET http://web.lan/plain \S+ 0B a -\n`)
	a.Shows(ctx, "orch logs --requests", ` 404 GET http://other.lan/ .* no site has this name\n`)
	socket, _, err := websocket.Dial(ctx, "https://web.lan/socket", &websocket.DialOptions{HTTPClient: client})
	must(t, err)
	_ = socket.Close(websocket.StatusNormalClosure, "") // a busy task may confirm it too late
	a.Shows(ctx, logs, ` 101 GET https://web.lan/socket `)

	a.Must("orch domain logging with-queries")
	b.Must("orch domain config --trusted-proxy 203.0.113.7")
	a.Shows(ctx, atB+"-H 'X-Forwarded-For: 192.0.2.1' https://web.lan/?page=2; "+logs, ` 192.0.2.1 200 GET \S+page=2 .* b web.0@`)

	b.Must("test -d /var/lib/orch/requests && orch leave")
	ends(b, rig.EngineTime)
	b.Must("test ! -e /var/lib/orch/requests")

	a.Must("mount -t tmpfs -o size=4k full /var/lib/orch/requests && { cat /dev/zero >/var/lib/orch/requests/filler; true; }")
	a.Shows(ctx, atA+"https://web.lan/; "+logs+" 2>&1", `(?s)^web.0.*log of node a is incomplete .*no space left on device`)
	a.Must("umount -l /var/lib/orch/requests")
}
