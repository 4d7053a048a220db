package docker_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"path/filepath"
	"regexp"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// mirrorConfig has nginx answer with what it has got, and be a login service on port 9091. Its argument is a directory with own.pem.
const mirrorConfig = `daemon off; master_process off; pid %[1]s/pid; error_log stderr; events {}
http {
	access_log off;
	server {
		listen 8080; listen 8443 ssl; ssl_certificate %[1]s/own.pem; ssl_certificate_key %[1]s/own.pem;
		return 200 "got $scheme $request_uri prefix=$http_x_forwarded_prefix user=$http_remote_user;";
	}
	server {
		listen 9091;
		location /login { return 200 "the form"; }
		location = /check {
			if ($cookie_session != good) { return 401; }
			add_header Remote-User admin;
			return 200;
		}
	}
}`

// selfSignedPEM returns a certificate for no name, and its key.
func selfSignedPEM(t *testing.T) string {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	cert, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), private.Public(), private)
	must(t, err)
	key, err := x509.MarshalECPrivateKey(private)
	must(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: key}))
}

// TestDockerDomainOptions uses each option of a domain with curl at machine a, while all tasks run on machine b.
func TestDockerDomainOptions(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 5*rig.Patience)
	network := rig.NewNetwork(t)
	a, b := network.Machine("a", "203.0.113.1/24"), network.Machine("b", "203.0.113.2/24")
	rig.HaveImage(t, b.Host(), "tiny:1")
	a.Agent(ctx, "orch start")
	b.Agent(ctx, "orch join 203.0.113.1 --drivers docker,process --token-file -", a.Types(ctx, "orch token").Stdout)
	b.Must("mkdir -p /var/lib/nginx")
	dir := t.TempDir()
	testkit.Write(t, filepath.Join(dir, "own.pem"), selfSignedPEM(t))
	testkit.Write(t, filepath.Join(dir, "nginx.conf"), fmt.Sprintf(mirrorConfig, dir))
	a.Must("orch domain root >" + dir + "/root.pem")
	curl := func(at, args string) string {
		return fmt.Sprintf("curl -si --noproxy '*' --cacert %s/root.pem --connect-to ::%s: %s", dir, at, args)
	}
	gets := func(args, pattern string) {
		t.Helper()
		a.Shows(ctx, curl("203.0.113.1", args), pattern)
	}
	setPassword := func(password string) {
		hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
		must(t, err)
		a.Must("orch secret set users -", "admin:"+string(hash))
	}

	a.Must("orch secret create users -", "admin:not hashed")
	run := "orch run --name web --driver process --constraint node.hostname==b"
	for _, domain := range []string{
		"web.lan:8080,allow=all,header=Strict-Transport-Security:max-age=60",
		"web.lan/inside:8080,allow=private",
		"web.lan/admin:8080,auth=users",
		"web.lan/app:8080,strip",
		"web.lan/.well-known/caldav,redirect=/dav/",
		"tls.lan:8443,tls,allow=all",
		"login.lan:9091",
		"sso.lan:8080,forward-auth=web:9091/check,auth-prefix=/login,auth-signin=/login/start",
	} {
		run += " --domain " + domain
	}
	a.Must(run + " -- $(command -v nginx) -e stderr -c " + dir + "/nginx.conf")
	a.Must("orch run --name nas --domain nas.lan,to=https://203.0.113.2:8443,tls,allow=all")
	a.Must("orch run --name cart --pull never --replicas 2 --constraint node.hostname==b --domain cart.lan:8080,sticky,allow=all" +
		" --domain till.lan:8080,forward-auth=web:9091/check tiny:1 site 8080")

	gets("https://web.lan/", "(?s)strict-transport-security: max-age=60.*got http / ")
	gets("https://web.lan/app/x", "got http /x prefix=/app ")
	gets("-L https://web.lan/.well-known/caldav", "got http /dav/ ")
	gets("https://tls.lan/", "got https / ")
	gets("https://nas.lan/share", "got https /share ")

	gets("https://login.lan/", "(?s)^HTTP/2 403.*only to private networks")
	a.Shows(ctx, curl("127.0.0.1", "https://login.lan/login/start"), "the form")
	gets("https://web.lan/inside", "^HTTP/2 403")
	gets("--path-as-is https://web.lan/x/../inside", "^HTTP/2 400")
	a.Shows(ctx, curl("127.0.0.1", "https://web.lan/inside"), "got http /inside ")

	gets("-L https://sso.lan/", "the form")
	gets("-b session=good -H 'Remote-User: forged' https://sso.lan/", "user=admin;")
	gets("-b session=good https://till.lan/", "^HTTP/2 200")

	gets("-u 'admin:not hashed' https://web.lan/admin", "^HTTP/2 503")
	a.Shows(ctx, "orch status -o json", "web.lan/admin rejects all requests.*line 1 has no bcrypt hash")
	setPassword("first")
	gets("-u admin:first https://web.lan/admin", "got http /admin ")
	setPassword("second")
	gets("-u admin:first https://web.lan/admin", "^HTTP/2 401")
	rig.Says(t, "a bad value", a.Types(ctx, "orch secret set users -", "admin:third").Stderr, "was not changed")
	gets("-u admin:second https://web.lan/admin", "got http /admin ")
	prints(a, ctx, "orch status -o name || true", 0, "domain_locked")

	for _, task := range []string{`cart\.0`, `cart\.1`} { // the cookie is from the other machine
		gets("https://cart.lan/", task)
		a.Shows(ctx, curl("203.0.113.2", "-c "+dir+"/cookies https://cart.lan/"), task)
		got := a.Types(ctx, curl("203.0.113.1", "-b "+dir+"/cookies 'https://cart.lan/[1-20]'")).Stdout
		if n := len(regexp.MustCompile(task).FindAllString(got, -1)); n != 20 {
			t.Errorf("got %d answers from %s, want 20:\n%s", n, task, got)
		}
	}

	a.Must("orch stop web")
	gets("-H 'Accept: text/html' https://web.lan/", "(?s)^HTTP/2 503.*retry-after: 10.*temporarily unavailable")
	gets("-b session=good https://till.lan/", "^HTTP/2 503")
	gets("https://nas.lan/", "^HTTP/2 502")
	a.Shows(ctx, "orch status -o name", "domain_locked/till.lan")
}
