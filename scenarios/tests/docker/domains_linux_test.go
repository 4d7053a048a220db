package docker_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

const (
	shopName = "shop.example.org"
	shopURL  = "https://" + shopName + "/"
	shopFile = `
services:
  web:
    image: "tiny:1"
    pull_policy: never
    command: [site, "8080"]
    x-orch-domains: [shop.example.org:8080, "www.shop.lan,redirect=shop.example.org,allow=all"]
    deploy: {replicas: 3, update_config: {monitor: 1s}}
`
	shopFileWithFront = `
services:
  web: &site {image: "tiny:1", pull_policy: never, command: [site, "8080"], deploy: {update_config: {monitor: 1s}}}
  front: {<<: *site, depends_on: [web], x-orch-domains: [shop.example.org:8080]}
`
)

// TestDockerDomainTraffic deploys a site on three machines, and has clients use it through all that a day brings.
func TestDockerDomainTraffic(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 10*rig.Patience)
	n := newInternet(ctx, t, 90*24*time.Hour)
	all, a, b, c := n.machines, n.machines[0], n.machines[1], n.machines[2]
	n.resolve(shopName, all...)
	if conn, err := n.dial(ctx, a, "80"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("before any job has a domain, port 80 gives %v and %v, want a refusal", conn, err)
	}

	a.Must("mkdir /var/lib/shop && cat >/var/lib/shop/compose.yaml", shopFile)
	began := time.Now()
	rig.Says(t, "the deployment", a.Types(ctx, "cd /var/lib/shop && orch deploy").Stderr, "serving https://"+shopName, "orch domain root")
	n.awaitCertificate(ctx, shopURL, "", all...)
	t.Logf("all three have a certificate %s after orch deploy began", time.Since(began))
	if got := n.count("order"); got != 1 {
		t.Errorf("the authority has taken %d orders, want 1", got)
	}
	n.roots.AppendCertsFromPEM([]byte(b.Types(ctx, "orch domain root").Stdout))
	for url, want := range map[string]string{
		shopURL: outsideAddress + " https", "http://" + shopName + "/cart?a=1;b": "308 Permanent Redirect: " + shopURL + "cart?a=1;b",
		"https://www.shop.lan/x": "308 Permanent Redirect: " + shopURL + "x", "http://other.example.org/": "404",
	} {
		body, _, err := browse(ctx, n.client(c, false), url)
		rig.Says(t, url, fmt.Sprint(body, err), want)
	}
	echoes(ctx, t, n, b)
	refuses(a, ctx, t, "orch run --pull never --name other --domain "+shopName+"/admin tiny:1 site 80", "already in use by project shop")
	refuses(a, ctx, t, "orch run --pull never --name other --ingress 443:80 tiny:1 site 80", "domains of job shop-web")

	n.noneFails(ctx, "during an update and a drain", 200, shopURL+"?wait=20ms", all, func() {
		a.Must("orch update shop-web -e VERSION=2 && orch node drain b && orch node resume b")
	})

	a.Must("orch volume create wiki --node a && orch run --pull never --name wiki -v wiki:/data --domain wiki.lan,allow=all" +
		" --ingress 8081:81 tiny:1 site 81")
	for _, m := range all { // each signs its own
		n.awaitCertificate(ctx, "https://wiki.lan/", "", m)
	}
	n.noneFails(ctx, "during the move of a task with a volume", 20, "https://wiki.lan/", all, func() { a.Must("orch move wiki.0 b") })

	var atIngress []string
	failed := n.under(ctx, 20, false, shopURL+"?wait=20ms", all, func() {
		atIngress = n.under(ctx, 20, false, "http://wiki.lan:8081/", all, func() {
			for _, m := range all {
				n.restart(ctx, m)
			}
		}).Failed
	}).Failed
	for _, failure := range append(failed, atIngress...) {
		if strings.Contains(failure, syscall.ECONNREFUSED.Error()) {
			t.Errorf("a connection was refused while an agent restarted: %s", failure)
		}
	}

	a.Shows(ctx, "orch ps shop-web", ` c +running`)
	n.noneFails(ctx, "when a machine is killed", 50, shopURL+"?wait=100ms", all[:2], func() {
		c.Must("ip link set eth0 down")
		c.Off()
		a.Shows(ctx, "orch nodes", `\nc .*unreachable`)
		prints(a, ctx, "orch ps shop-web | grep -v ' c '", 3, " running ")
	})
	a.Shows(ctx, "curl -s localhost:7070/v1/metrics/nodes/a", `orch_domain_requests_total\{job_name="shop-web",status="2xx"\} [1-9]`)

	n.noneFails(ctx, "when the domain passes to another service", 50, shopURL, all[:2], func() {
		a.Must("cd /var/lib/shop && cat >compose.yaml && orch deploy", shopFileWithFront)
	})
	a.Shows(ctx, "orch domain ls", `shop.example.org +shop-front:8080`)

	a.Must("orch stop wiki shop-web shop-front")
	rig.Eventually(ctx, t, "port 443 is free again", rig.EngineTime, func(ctx context.Context) error {
		conn, err := n.dial(ctx, a, "443")
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil
		}
		if err == nil {
			conn.Close()
		}
		return fmt.Errorf("it does not refuse: %v", err)
	})
}

// echoes fails the test unless a WebSocket through m gets back what it sends.
func echoes(ctx context.Context, t *testing.T, n *internet, m *rig.Machine) {
	t.Helper()
	client := n.client(m, true)
	client.Timeout = 0
	socket, _, err := websocket.Dial(ctx, shopURL+"socket", &websocket.DialOptions{HTTPClient: client})
	must(t, err)
	defer socket.CloseNow()
	must(t, socket.Write(ctx, websocket.MessageText, []byte("hello")))
	_, r, err := socket.Reader(ctx)
	must(t, err)
	if got, err := io.ReadAll(r); string(got) != "hello" {
		t.Errorf("the WebSocket has answered %q and %v, want hello", got, err)
	}
}

// TestDockerDomainCertificates has a certificate ordered in spite of faults, and renewed through partitions, deaths and new secrets.
func TestDockerDomainCertificates(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 12*rig.Patience)
	n := newInternet(ctx, t, 90*24*time.Hour)
	all, a, b, c := n.machines, n.machines[0], n.machines[1], n.machines[2]

	// Each fault is named, in the command that has met it and on other nodes.
	ran := a.Types(ctx, "orch run --pull never --type global --name shop --domain "+shopName+" tiny:1 site 8080")
	rig.Says(t, "a name without records", ran.Stderr, "has no valid certificate: no DNS address found for "+shopName)
	b.Shows(ctx, "orch status -o json || true", `"certificate_missing/`+shopName)
	n.resolve(shopName, &rig.Machine{Name: "i"})
	c.Types(ctx, "orch domain renew "+shopName)
	b.Shows(ctx, "orch domain ls --no-trunc", `uncertified .*port 80 of 203.0.113.9 is not responding`)
	n.resolve(shopName, all...)
	c.Must("orch domain renew " + shopName)
	serial := n.awaitCertificate(ctx, shopURL, "", all...)
	b.Shows(ctx, "orch status", "Nothing needs attention")

	// Staging needs a flag, and shows. These machines have no way to it, so the good certificate stays.
	const toStaging = "orch domain config --authority letsencrypt-staging"
	refusal := a.Types(ctx, toStaging).Stderr
	rig.Says(t, "the way to staging", refusal, "would replace the valid certificates of "+shopName)
	a.Must(toStaging + " " + regexp.MustCompile(`--\w+`).FindString(refusal))
	a.Shows(ctx, "orch domain ls", ` staging +authority`)
	a.Shows(ctx, "orch status || true", "orch domain config")
	a.Must(regexp.MustCompile(`orch domain config.*`).FindString(a.Types(ctx, "orch status").Stdout))
	a.Shows(ctx, "orch domain config", "https://acme-v02")
	n.useAuthority()
	b.Shows(ctx, "orch status", "Nothing needs attention")

	renew := func(at *rig.Machine, with ...*rig.Machine) {
		t.Helper()
		at.Must("orch domain renew " + shopName)
		serial = n.awaitCertificate(ctx, shopURL, serial, with...)
	}
	n.noneFails(ctx, "in a partition", 10, shopURL, all, func() {
		const cut = "for peer in 1 2; do iptables %s INPUT -s 203.0.113.$peer -j DROP; done"
		c.Must(fmt.Sprintf(cut, "-A"))
		a.Shows(ctx, "orch nodes", `\nc .*unreachable`)
		prints(c, ctx, "orch nodes", 2, "unreachable")
		before := serial
		renew(a, a, b) // c answers its part of the challenges
		serial = before
		renew(c, c)
		c.Must(fmt.Sprintf(cut, "-D"))
		serial = n.awaitCertificate(ctx, shopURL, before, all...)
		prints(a, ctx, "orch nodes", 3, "ready")

		// The rotation calls c, and that connection can return later than gossip.
		a.Shows(ctx, "curl -s localhost:7070/v1/metrics/nodes/c", "orch_domain_requests_total")
	})

	n.noneFails(ctx, "when the cluster gets another secret", 10, shopURL, all, func() {
		a.Must("orch token rotate --yes")
		for _, m := range all {
			prints(m, ctx, "orch nodes", 3, "ready")
		}
		renew(b, all...)
	})

	// The node that orders dies, while it waits for the authority.
	testkit.Write(t, filepath.Join(n.dir, "stall"), "")
	a.Must("curl -fsS -X POST localhost:7070/v1/domains/" + shopName + "/renew")
	a.Shows(ctx, "orch domain ls --no-trunc", `node [abc] is ordering`)
	ordering := regexp.MustCompile(`node ([abc]) is ordering`).FindStringSubmatch(a.Types(ctx, "orch domain ls --no-trunc").Stdout)
	if ordering == nil {
		t.Fatal("the order has ended before its node could be killed")
	}
	dead := all[ordering[1][0]-'a']
	rest := without(all, dead)
	n.noneFails(ctx, "when the node that orders dies", 10, shopURL, rest, func() {
		dead.Off()
		n.resolve(shopName, rest...)
		must(t, os.Remove(filepath.Join(n.dir, "stall")))
		serial = n.awaitCertificate(ctx, shopURL, serial, rest...)
	})

	// It may have been stolen, so what it has is replaced and revoked.
	n.noneFails(ctx, "when a member is put out", 10, shopURL, rest, func() {
		rest[0].Must("orch token rotate --yes --without " + dead.Name)
		serial = n.awaitCertificate(ctx, shopURL, serial, rest...)
		n.outside.Shows(ctx, "cat "+n.dir+"/log", "revocation")
	})

	testkit.Write(t, filepath.Join(n.dir, "refuse"), "")
	refuses(rest[0], ctx, t, "orch domain renew "+shopName, "rate limited by the certificate authority until", "too many certificates")
	must(t, os.Remove(filepath.Join(n.dir, "refuse")))
	rest[1].Shows(ctx, "orch domain renew "+shopName+" 2>&1; true", "the certificate authority's rate limit blocks orders")
}

// without returns the machines other than m.
func without(all []*rig.Machine, m *rig.Machine) (rest []*rig.Machine) {
	for _, other := range all {
		if other != m {
			rest = append(rest, other)
		}
	}
	return rest
}

// TestDockerDomainRenewal has certificates that last a minute renewed without anybody asking, and one restored from a backup.
func TestDockerDomainRenewal(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 6*rig.Patience)
	n := newInternet(ctx, t, 75*time.Second)
	all, a := n.machines, n.machines[0]
	n.resolve(shopName, all...)
	a.Must("orch run --pull never --name shop --domain " + shopName + " tiny:1 site 8080")
	serial := n.awaitCertificate(ctx, shopURL, "", all...)
	n.noneFails(ctx, "while it is renewed", 10, shopURL, all, func() { serial = n.awaitCertificate(ctx, shopURL, serial, all...) })
	if got := n.count("order"); got != 2 {
		t.Errorf("the authority has taken %d orders, want 2", got)
	}

	a.Must("orch stop shop && orch cluster backup /var/lib/backup && orch cluster restore /var/lib/backup --data-dir /var/lib/restored")
	a.Must("orch leave --force")
	ends(a, rig.EngineTime)
	n.resolve(shopName) // so that no other can be ordered
	a.Agent(ctx, "orch start --data-dir /var/lib/restored")
	listed := a.Types(ctx, "orch domain ls -o json").Stdout
	rig.Says(t, "the restored domain", strings.Join(strings.Fields(listed), ""), `"state":"idle"`, `"issuer":"Pebble`, `"expires_at"`)
}
