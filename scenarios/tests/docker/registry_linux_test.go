package docker_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// This file asks for the newest image of a real registry, through a proxy that delays or limits it.

// A hubFront is a proxy for a registry, with the token flow and the pull limit of Docker Hub.
type hubFront struct {
	registry http.Handler
	slow     atomic.Bool
	limited  atomic.Bool // manifests cannot be downloaded
	down     atomic.Bool
	pulls    atomic.Int32 // requests that Docker Hub would count
}

func (f *hubFront) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	isPull := r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/manifests/")
	if isPull {
		f.pulls.Add(1)
	}
	if f.slow.Load() {
		timing.Sleep(r.Context(), 1500*time.Millisecond)
	}

	switch {
	case f.down.Load(), r.Method == http.MethodConnect:
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.URL.Path == "/token":
		fmt.Fprint(w, `{"token":"pass"}`)
	case r.Header.Get("Authorization") != "Bearer pass" && r.TLS == nil:
		w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+r.Host+`/token",service="test"`)
		w.WriteHeader(http.StatusUnauthorized)
	case isPull && f.limited.Load():
		w.WriteHeader(http.StatusTooManyRequests)
	default:
		f.registry.ServeHTTP(w, r)
	}
}

// serveHub starts a registry on port 5000 of m, and its front on port 5001. Port 5002 has the
// front with TLS, whose certificate only the engine trusts.
func serveHub(ctx context.Context, t *testing.T, m *rig.Machine) *hubFront {
	m.Must("cat >/run/registry.yml", "{version: 0.1, http: {addr: '127.0.0.1:5000'}, storage: {inmemory: {}}}")
	m.Must("docker-registry serve /run/registry.yml >/dev/null 2>&1 &")
	m.Shows(ctx, "curl -s 127.0.0.1:5000/v2/", "{}")

	quiet := log.New(io.Discard, "", 0)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "127.0.0.1:5000"})
	proxy.ErrorLog = quiet
	proxy.Transport = &http.Transport{DialContext: func(ctx context.Context, _, to string) (net.Conn, error) { return dial(m, ctx, to) }}
	front := &hubFront{registry: proxy}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.ParseIP("203.0.113.7")}}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	const dir = "/etc/docker/certs.d/203.0.113.7:5002"
	m.Must("mount -t tmpfs none /etc/docker && mkdir -p "+dir+" && cat >"+dir+"/ca.crt",
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})))

	listen := func(address string) (l net.Listener) {
		must(t, inNetwork(m, func() (err error) {
			l, err = net.Listen("tcp4", address)
			return err
		}))
		return l
	}
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}}
	server := &http.Server{Handler: front, ErrorLog: quiet}
	t.Cleanup(func() { server.Close() })
	for _, l := range []net.Listener{listen(":5001"), tls.NewListener(listen(":5002"), config)} {
		go func() { _ = server.Serve(l) }()
	}
	return front
}

func TestDockerNewestImage(t *testing.T) {
	needStoresFlag(t)
	rig.Parallel(t)
	if _, err := exec.LookPath("docker-registry"); err != nil {
		t.Skip("needs the package docker-registry")
	}
	ctx := rig.Deadline(t, 8*rig.Patience)
	m := rig.NewNetwork(t).MachineWith(dockertest.Current, "m1", "203.0.113.7/24")
	m.Stop()
	m.Configure(`{"insecure-registries": ["203.0.113.7:5001", "203.0.113.99:5001"], "registry-mirrors": ["http://127.0.0.1:5001"],
		"proxies": {"http-proxy": "http://127.0.0.1:5001", "https-proxy": "http://127.0.0.1:5001", "no-proxy": "203.0.113.7"}}`)
	m.Start()
	m.Agent(ctx, "orch start")
	hub := serveHub(ctx, t, m)

	const image = "127.0.0.1:5001/team/app:1"
	rig.HaveImage(t, m.Host(), "base:1")
	app := layeredApp{t, t.TempDir()}
	app.write("Dockerfile", "FROM base:1\nCOPY version /\n")
	app.write("compose.yaml", "name: shop\nservices:\n  web: {image: '"+image+"', command: [sleep], stop_grace_period: 1s, "+
		"deploy: {update_config: {monitor: 1s}}}\n")
	publish := func(version string) {
		app.write("version", version)
		m.Must(app.in("tag=127.0.0.1:5000/team/app:1; docker build -q -t $tag . && docker push -q $tag && docker rmi $tag"))
	}
	exits := func(line string, want int) {
		t.Helper()
		if got := m.Types(ctx, app.in(line)).Code; got != want {
			t.Errorf("%s: got the exit code %d, want %d", line, got, want)
		}
	}
	publish("1")
	exits("orch deploy --pull", 0)
	exits("orch exec -u nobody9 shop-web /tiny", 126)

	// An image that the node has costs no pull.
	hub.pulls.Store(0)
	hub.limited.Store(true)
	exits("orch deploy --pull && orch compose pull && orch run --rm "+image+" cat /version", 0)
	hub.slow.Store(true)
	exits("orch update shop-web --image "+image, 0)
	hub.slow.Store(false)
	if got := hub.pulls.Load(); got != 0 {
		t.Errorf("got %d downloads of manifests, want 0", got)
	}

	// A new image cannot be pulled, and then not even found.
	publish("2")
	exits("orch deploy --pull", 6)
	hub.limited.Store(false)
	hub.down.Store(true)
	exits("orch deploy --pull", 1)
	exits("orch update shop-web --image "+image, 1)
	exits("orch compose pull", 1)
	exits("orch image outdated", 5)
	runsVersion(m, ctx, "shop-web", "1")

	hub.down.Store(false)
	hub.slow.Store(true)
	exits("orch deploy --pull", 0)
	runsVersion(m, ctx, "shop-web", "2")
	publish("3")
	exits("orch compose pull && orch compose up -d", 0)
	runsVersion(m, ctx, "shop-web", "3")

	// A local build under the tag does not hide the registry's new image.
	hub.slow.Store(false)
	m.Must("docker tag base:1 " + image)
	publish("4")
	exits("orch deploy --pull", 0)
	runsVersion(m, ctx, "shop-web", "4")

	// These registries need the engine's settings: a mirror, plain HTTP, certs.d and a proxy.
	digest := strings.TrimSpace(m.Types(ctx, "orch jobs --format '{{.Digest}}'").Stdout)
	for _, registry := range []string{"docker.io", "203.0.113.7:5001", "203.0.113.7:5002", "203.0.113.99:5001"} {
		got := m.Types(ctx, "orch run --dry-run -o json --pull always "+registry+"/team/app:1")
		rig.Says(t, "the plan with "+registry, got.Stdout, digest, `"resolved"`)
	}
}

func TestDockerDataKeepsItsImage(t *testing.T) {
	needStoresFlag(t)
	t.Parallel()
	if _, err := exec.LookPath("docker-registry"); err != nil {
		t.Skip("needs the package docker-registry")
	}
	for name, flavor := range map[string]dockertest.Flavor{"containerd": dockertest.Current, "classic": dockertest.Classic} {
		t.Run(name, func(t *testing.T) {
			rig.Parallel(t)
			testDataKeepsItsImage(t, flavor)
		})
	}
}

func testDataKeepsItsImage(t *testing.T, flavor dockertest.Flavor) {
	ctx := rig.Deadline(t, 8*rig.Patience)
	m := rig.NewNetwork(t).MachineWith(flavor, "m1", "203.0.113.7/24")
	m.Agent(ctx, "orch start --allow host-mounts")
	hub := serveHub(ctx, t, m)

	const image = "127.0.0.1:5001/team/db:1"
	rig.HaveImage(t, m.Host(), "base:1")
	app := layeredApp{t, t.TempDir()}
	app.write("Dockerfile", "FROM base:1\nCOPY version /\nCOPY version /data/\n")
	const service = "image: '" + image + "', command: [sleep], stop_grace_period: 1s, deploy: {update_config: {monitor: 1s}}"
	app.write("compose.yaml", "name: shop\nvolumes: {data: }\nservices:\n"+
		"  db: {"+service+", volumes: ['data:/data']}\n  worker: {"+service+"}\n")
	publish := func(version string) {
		app.write("version", version)
		m.Must(app.in("tag=127.0.0.1:5000/team/db:1; docker build -q -t $tag . && docker push -q $tag && docker rmi $tag"))
	}
	deploys := func(line, version string, texts ...string) {
		t.Helper()
		got := m.Types(ctx, app.in(line))
		if got.Code != 0 {
			t.Fatalf("%s: got the exit code %d, want 0: %s", line, got.Code, got.Stderr)
		}
		rig.Says(t, line, got.Stderr, texts...)
		runsVersion(m, ctx, "shop-db", version)
		runsVersion(m, ctx, "shop-worker", version)
	}
	const downAndUp, kept = "orch compose down && orch compose up -d", "db keeps the image that last ran on its data"

	// Docker Compose leaves a volume, and an image with its tag.
	publish("1")
	m.Must("docker volume create --label com.docker.compose.project=shop --label com.docker.compose.volume=data shop_data")
	m.Must("docker run --rm --network none -v shop_data:/data " + image + " cat /version")
	publish("2")
	deploys("orch compose up -d", "1", kept, "a newer")
	deploys("orch compose down && orch compose pull && orch compose up -d", "2")

	// The second image has no tag, because it was pulled by its digest.
	publish("3")
	deploys(downAndUp, "2", kept, "a newer")
	hub.down.Store(true)
	deploys(downAndUp, "2", kept, "could not be checked")
	m.Shows(ctx, "orch run --rm "+image+" cat /version", "^2\n?$")

	// A pushed image upgrades.
	hub.down.Store(false)
	app.write("version", "4")
	deploys("docker build -q -t "+image+" . && orch image push "+image+" && "+downAndUp, "4")
}
