// Command pebble is a certificate authority and a DNS server for tests, in a network namespace of theirs. The authority is Pebble, the
// test server of Let's Encrypt.
//
//	pebble ADDRESS DIRECTORY [LIFETIME]
//
// It serves ACME at https://ADDRESS/dir, and DNS at port 53 of ADDRESS. These files in DIRECTORY are its interface:
//
//	hosts       lines of ADDRESS NAME, which it reads for each query. The addresses of a name take turns
//	refuse      if it exists, each order is refused with a rate limit of an hour
//	stall       if it exists, each order gets no answer
//	server.pem  it writes the certificate of its server here, last
//	root.pem    it writes the root of the certificates that it issues
//	log         it adds a line for each order and each revocation that it has taken
package main

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api/certs"
)

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: pebble ADDRESS DIRECTORY [LIFETIME]")
	}
	text := "2160h"
	if len(os.Args) > 3 {
		text = os.Args[3]
	}
	lifetime, err := time.ParseDuration(text)
	if err == nil {
		err = serve(os.Args[1], os.Args[2], lifetime)
	}
	log.Fatal(err)
}

// serve returns only after an error.
func serve(address, dir string, lifetime time.Duration) error {
	for _, setting := range []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0", "PEBBLE_WFE_NONCEREJECT=0"} {
		name, value, _ := strings.Cut(setting, "=")
		if err := os.Setenv(name, value); err != nil {
			return err
		}
	}
	failed := make(chan error)
	resolver := net.JoinHostPort(address, "53")
	for _, network := range []string{"udp", "tcp"} {
		go func() { failed <- dns.ListenAndServe(resolver, network, &hosts{path: filepath.Join(dir, "hosts")}) }()
	}
	logger := log.New(os.Stderr, "", log.Ltime|log.Lmicroseconds)
	store := db.NewMemoryStore()
	issuer := ca.New(logger, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {ValidityPeriod: uint64(lifetime.Seconds())}})
	front := wfe.New(logger, store, va.New(logger, 80, 443, false, resolver, store), issuer, []string{"pebble.test"}, false, false, 0, 0)
	own, err := certs.NewIssuer(bytes.Repeat([]byte{1}, 32), "pebble")
	if err != nil {
		return err
	}
	l, err := tls.Listen("tcp", net.JoinHostPort(address, "443"), &tls.Config{GetCertificate: own.Certificate, MinVersion: tls.VersionTLS12})
	if err != nil {
		return err
	}
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "root.pem"), issuer.GetRootCert(0).PEM(), 0o600),
		os.WriteFile(filepath.Join(dir, "server.pem"), own.Root(), 0o600)); err != nil {
		return err
	}
	go func() {
		failed <- (&http.Server{Handler: watched(front.Handler(), dir), ReadHeaderTimeout: time.Minute}).Serve(l)
	}()
	return <-failed
}

// watched returns acme with the files refuse, stall and log of dir.
func watched(acme http.Handler, dir string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		what := map[string]string{"/order-plz": "order", "/revoke-cert": "revocation"}[r.URL.Path]
		if _, err := os.Stat(filepath.Join(dir, "refuse")); err == nil && what == "order" {
			w.Header().Set("Retry-After", "3600")
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusTooManyRequests)
			_, _ = io.WriteString(w, `{"type":"urn:ietf:params:acme:error:rateLimited","detail":"too many certificates"}`)
			return
		}
		if _, err := os.Stat(filepath.Join(dir, "stall")); err == nil && what == "order" {
			<-r.Context().Done()
			return
		}
		acme.ServeHTTP(&noting{w, what, filepath.Join(dir, "log")}, r)
	})
}

// noting adds a line to a file if a request has succeeded.
type noting struct {
	http.ResponseWriter
	what, path string
}

func (w *noting) WriteHeader(status int) {
	if w.what != "" && status/100 == 2 {
		f, err := os.OpenFile(w.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err == nil {
			_, err = fmt.Fprintln(f, w.what)
			err = errors.Join(err, f.Close())
		}
		if err != nil {
			log.Fatal(err)
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// hosts answers queries for addresses of IPv4 from a file.
type hosts struct {
	path string
	turn atomic.Int64
}

func (h *hosts) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	m, ask := new(dns.Msg).SetReply(q), q.Question[0]
	m.Authoritative = true
	m.RecursionAvailable = true
	m.Rcode = dns.RcodeNameError
	text, _ := os.ReadFile(h.path) // without the file, no name exists
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) == 2 && strings.EqualFold(words[1]+".", ask.Name) {
			m.Rcode = dns.RcodeSuccess
			if ask.Qtype == dns.TypeA {
				m.Answer = append(m.Answer, &dns.A{Hdr: dns.RR_Header{Name: ask.Name, Rrtype: dns.TypeA, Class: dns.ClassINET},
					A: net.ParseIP(words[0])})
			}
		}
	}
	if len(m.Answer) > 0 {
		first := int(h.turn.Add(1)) % len(m.Answer)
		m.Answer = slices.Concat(m.Answer[first:], m.Answer[:first])
	}
	_ = w.WriteMsg(m) // the client asks again
}
