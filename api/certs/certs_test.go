package certs_test

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/api/testkit"
)

func issuer(t *testing.T, seed byte) *certs.Issuer {
	t.Helper()
	i, err := certs.NewIssuer(bytes.Repeat([]byte{seed}, 32), "abc")
	testkit.Must(t, err)
	return i
}

func TestNodesMakeTheSameRoot(t *testing.T) {
	a, b, other := issuer(t, 1), issuer(t, 1), issuer(t, 2)
	if !bytes.Equal(a.Root(), b.Root()) || a.Fingerprint() != b.Fingerprint() {
		t.Error("two nodes with one seed have different root certificates")
	}
	if a.Fingerprint() == other.Fingerprint() {
		t.Error("two clusters have the same fingerprint")
	}
	issuer(t, 0xff) // no key by itself
}

// serve answers HTTP with and without TLS on one port, and returns its address.
func serve(t *testing.T, cfg *tls.Config) string {
	t.Helper()
	l := testkit.Listen(t)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "got %d bytes", len(b))
	})}
	go func() { _ = server.Serve(certs.Listen(l, cfg)) }()
	t.Cleanup(func() { _ = server.Close() })
	return l.Addr().String()
}

func TestOnePortForBoth(t *testing.T) {
	i := issuer(t, 1)
	addr := serve(t, certs.Server(i.Certificate, nil))
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(i.Root()) {
		t.Fatal("the root certificate cannot be read")
	}
	strict := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}}}
	_, port, _ := net.SplitHostPort(addr)
	for _, url := range []string{"http://" + addr, "https://" + addr, "https://localhost:" + port} {
		res, err := strict.Post(url, "text/plain", bytes.NewReader(make([]byte, 100_000)))
		if err != nil {
			t.Errorf("%s: %v", url, err)
			continue
		}
		body, err := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if string(body) != "got 100000 bytes" || err != nil {
			t.Errorf("%s: %q, %v", url, body, err)
		}
	}
}

// The owner's certificate is for browsers and curl. Orch asks for that of the cluster.
func TestCertificateOfTheOwner(t *testing.T) {
	cluster, own := issuer(t, 1), issuer(t, 2)
	addr := serve(t, certs.Server(cluster.Certificate, own.Certificate))
	for protocol, want := range map[string]string{"http/1.1": own.Fingerprint(), certs.ClusterProtocol: cluster.Fingerprint()} {
		conn, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{protocol, "http/1.1"}})
		testkit.Must(t, err)
		if got := certs.Fingerprint(conn.ConnectionState().PeerCertificates[0]); got != want {
			t.Errorf("a client that offers %s gets the certificate %s, want %s", protocol, got, want)
		}
		fmt.Fprintf(conn, "GET / HTTP/1.0\r\n\r\n")
		if line, err := bufio.NewReader(conn).ReadString('\n'); err != nil || line != "HTTP/1.0 200 OK\r\n" {
			t.Errorf("the answer begins with %q, %v", line, err)
		}
		_ = conn.Close()
	}
}
