package httpproxy

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/api/testkit"
)

// asProxy names the variable that makes the test program a proxy for the benchmark: "ADDRESS UPSTREAM DIRECTORY".
const asProxy = "ORCH_TEST_PROXY"

func TestMain(m *testing.M) {
	if words := strings.Fields(os.Getenv(asProxy)); len(words) == 3 {
		fmt.Fprintln(os.Stderr, beProxy(words[0], words[1], words[2]))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// beProxy serves shop.test until it fails.
func beProxy(address, upstream, dir string) error {
	cert, err := tls.LoadX509KeyPair(filepath.Join(dir, "site.pem"), filepath.Join(dir, "site.pem"))
	if err != nil {
		return err
	}
	p := New(Config{
		MaxConnections: 1000, Log: testkit.Quiet(), Certificate: func(string) *tls.Certificate { return &cert },
		Challenge: func(_, _ string) (string, bool) { return "", false },
		Dial:      func(context.Context, Task) (io.ReadWriteCloser, error) { return net.Dial("tcp", upstream) },
	})
	p.Set(Table{Sites: []Site{{Name: "shop.test", Routes: []Route{to("", "web")}}}})
	l, err := net.Listen("tcp", address)
	for err == nil {
		var c net.Conn
		c, err = l.Accept()
		if err == nil {
			p.Serve(c, true)
		}
	}
	return err
}

// The configurations of the other proxies. The facts are the port, the upstream and the directory.
const (
	caddyConfig = `{
	admin off
	auto_https off
	servers {
		protocols h1 h2
	}
}
https://shop.test:%d {
	bind 127.0.0.1
	tls %[3]s/site.pem %[3]s/site.pem
	reverse_proxy %[2]s
}
`
	nginxConfig = `daemon off; master_process off; pid %[3]s/pid; error_log stderr; events {}
http {
	access_log off; keepalive_requests 1000000;
	client_body_temp_path %[3]s; proxy_temp_path %[3]s; fastcgi_temp_path %[3]s; uwsgi_temp_path %[3]s; scgi_temp_path %[3]s;
	upstream web { server %[2]s; keepalive 64; keepalive_requests 1000000; }
	server {
		listen 127.0.0.1:%[1]d ssl http2; ssl_protocols TLSv1.3; ssl_certificate %[3]s/site.pem; ssl_certificate_key %[3]s/site.pem;
		location / {
			proxy_pass http://web; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host;
			proxy_set_header X-Forwarded-For $remote_addr; proxy_set_header X-Forwarded-Proto $scheme;
		}
	}
}
`
)

// BenchmarkRequestCPU measures the CPU time that a proxy takes for one request over HTTPS, with an answer of 1 KiB and 32 clients. It
// compares it with that of caddy and nginx, if these are installed.
func BenchmarkRequestCPU(b *testing.B) {
	b.Run("HTTP1", func(b *testing.B) { requestCPU(b, false) })
	b.Run("HTTP2", func(b *testing.B) { requestCPU(b, true) })
}

func requestCPU(b *testing.B, http2 bool) {
	dir, answer := b.TempDir(), bytes.Repeat([]byte("x"), 1024)
	task := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(answer) }))
	defer task.Close()
	upstream, roots := task.Listener.Addr().String(), writeCertificate(b, dir)
	measure := func(config, program string, args ...string) time.Duration {
		port := testkit.FreePort(b)
		address := "127.0.0.1:" + strconv.Itoa(port)
		testkit.Write(b, filepath.Join(dir, "config"), fmt.Sprintf(config, port, upstream, dir))
		cmd := exec.Command(program, args...)
		cmd.Env = []string{"HOME=" + dir, asProxy + "=" + address + " " + upstream + " " + dir}
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		testkit.Must(b, cmd.Start())
		count := load(b, address, roots, http2)
		testkit.Must(b, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
		return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()) / time.Duration(count)
	}
	for b.Loop() {
		own, config := measure("%[3]s", os.Args[0]), filepath.Join(dir, "config")
		b.ReportMetric(float64(own.Microseconds()), "µs/request")
		if _, err := exec.LookPath("caddy"); err == nil {
			b.ReportMetric(float64(own)/float64(measure(caddyConfig, "caddy", "run", "--adapter", "caddyfile", "--config", config)), "x-caddy")
		}
		if _, err := exec.LookPath("nginx"); err == nil {
			b.ReportMetric(float64(own)/float64(measure(nginxConfig, "nginx", "-e", "stderr", "-c", config)), "x-nginx")
		}
	}
}

// writeCertificate writes a certificate for shop.test with its key to site.pem in dir, and returns its root.
func writeCertificate(b *testing.B, dir string) *x509.CertPool {
	issuer, err := certs.NewIssuer(bytes.Repeat([]byte{1}, 32), "test")
	testkit.Must(b, err)
	cert, err := issuer.Certificate(&tls.ClientHelloInfo{ServerName: "shop.test"})
	testkit.Must(b, err)
	key, err := x509.MarshalECPrivateKey(cert.PrivateKey.(*ecdsa.PrivateKey))
	testkit.Must(b, err)
	testkit.Write(b, filepath.Join(dir, "site.pem"), append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}),
		pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: key})...))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(issuer.Root())
	return roots
}

// load sends requests to the proxy at address once that answers, and returns how many.
func load(b *testing.B, address string, roots *x509.CertPool, http2 bool) int {
	const clients, each = 32, 2000
	c := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots}, MaxIdleConnsPerHost: clients, ForceAttemptHTTP2: http2,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", address) },
	}}
	defer c.CloseIdleConnections()
	works := func() bool {
		resp, err := c.Get("https://shop.test/")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		n, _ := io.Copy(io.Discard, resp.Body)
		return n == 1024
	}
	testkit.Await(b, "the proxy answers", works)
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for range each {
				if !works() {
					b.Error("a request has failed")
					return
				}
			}
		})
	}
	all.Wait()
	return clients * each
}

// BenchmarkHandshake compares the time of a handshake on a node with 1,000 domains with that on a node with one.
func BenchmarkHandshake(b *testing.B) {
	rigs, took := map[int]*rig{1: newRig(b, 100), 1000: newRig(b, 100)}, map[int]time.Duration{}
	shake := func(r *rig, site int) {
		c := r.dial(stranger, true)
		defer c.Close()
		testkit.Must(b, tls.Client(c, &tls.Config{RootCAs: r.roots, ServerName: fmt.Sprintf("site-%d.test", site)}).Handshake())
	}
	for count, r := range rigs {
		var sites []Site
		for i := range count {
			sites = append(sites, Site{Name: fmt.Sprintf("site-%d.test", i)})
		}
		r.set(sites...)
		for i := range count {
			shake(r, i) // the first one makes the certificate
		}
	}
	for i := 0; b.Loop(); i++ {
		for count, r := range rigs {
			began := time.Now()
			shake(r, i%count)
			took[count] += time.Since(began)
		}
	}
	b.ReportMetric(float64(took[1000])/float64(took[1]), "x-one-domain")
}
