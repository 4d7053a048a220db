package acme

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/api/testkit"
)

func account(t testing.TB, seed byte) Account {
	key, err := certs.KeyOf(bytes.Repeat([]byte{seed}, 32))
	testkit.Must(t, err)
	a, err := NewAccount(key)
	testkit.Must(t, err)
	return a
}

func FuzzAnswer(f *testing.F) {
	for _, token := range []string{strings.Repeat("a", 21), strings.Repeat("a-_", 8), strings.Repeat("a", 129), "<script>alert(1)</script>"} {
		f.Add(challengePath + token)
	}
	a, valid := account(f, 1), regexp.MustCompile(`^/\.well-known/acme-challenge/([\w-]{22,128})$`)
	f.Fuzz(func(t *testing.T, path string) {
		got, ok := a.Answer(path)
		if token := valid.FindStringSubmatch(path); ok != (token != nil) || ok && got != token[1]+"."+a.Thumbprint {
			t.Errorf("%q: got %q and %t", path, got, ok)
		}
	})
}

func FuzzParseBundle(f *testing.F) {
	f.Add([]byte("-----BEGIN ACME ACCOUNT-----\nAAAA\n-----END ACME ACCOUNT-----\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		(&Bundle{PEM: text}).account()
		if b, err := ParseBundle(text); err == nil && b.Leaf == nil {
			t.Error("a bundle has no leaf")
		}
	})
}

func TestCheck(t *testing.T) {
	ours := account(t, 1)
	serve := func(h http.HandlerFunc) string {
		s := httptest.NewServer(h)
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	answering := func(a Account) string {
		return serve(func(w http.ResponseWriter, r *http.Request) { text, _ := a.Answer(r.URL.Path); fmt.Fprint(w, text) })
	}
	servers := map[string]string{
		"192.0.2.1:80": answering(ours), "10.0.0.1:80": answering(ours), "192.0.2.2:80": answering(account(t, 2)),
		"192.0.2.3:80": serve(http.RedirectHandler("https://shop.test/", http.StatusFound).ServeHTTP),
	}
	for records, want := range map[string]string{
		"192.0.2.1":           "",
		"":                    "no DNS address found for shop.test",
		"10.0.0.1":            "only private addresses",
		"192.0.2.1 192.0.2.2": "a server outside this cluster responds on port 80 of 192.0.2.2",
		"192.0.2.3":           "redirects",
		"192.0.2.1 192.0.2.4": "port 80 of 192.0.2.4 is closed",
		"192.0.2.1 192.0.2.5": "port 80 of 192.0.2.5 is not responding",
	} {
		c := Checker{
			Account: ours,
			Lookup: func(context.Context, string, string) (all []netip.Addr, err error) {
				for word := range strings.FieldsSeq(records) {
					all = append(all, netip.MustParseAddr(word))
				}
				if all == nil {
					err = &net.DNSError{IsNotFound: true}
				}
				return all, err
			},
			Dial: func(ctx context.Context, network, at string) (net.Conn, error) {
				if servers[at] != "" {
					return new(net.Dialer).DialContext(ctx, network, servers[at])
				}
				return nil, map[string]error{"192.0.2.4:80": syscall.ECONNREFUSED, "192.0.2.5:80": syscall.EHOSTUNREACH}[at]
			},
		}
		if got := c.Check(t.Context(), "shop.test", true); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", records, got, want)
		}
	}
}
