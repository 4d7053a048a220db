package rest_test

import (
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/api/rest"
)

// secure starts a server that answers TLS with certificates of the cluster of that seed.
func secure(t *testing.T, seed byte, cfg rest.Config) (address, fingerprint string) {
	t.Helper()
	issuer, err := certs.NewIssuer([]byte(strings.Repeat(string(rune(seed)), 32)), "abc")
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(nil)
	s.Config = rest.NewServer(cfg).HTTP()
	s.Config.TLSConfig = certs.Server(issuer.Certificate, nil)
	s.Listener = tls.NewListener(s.Listener, s.Config.TLSConfig)
	s.Start()
	t.Cleanup(s.Close)
	return "https://" + s.Listener.Addr().String(), issuer.Fingerprint()
}

// A client sends its token only to a server that has the key of the cluster, or knows the token of admins.
func TestClientChecksTheServer(t *testing.T) {
	cfg := rest.Config{Service: newFake(), View: testView, Log: silent(), Token: "secret"}
	_, fingerprint := secure(t, 'a', cfg)
	named := api.TokenPrefix + "READ-" + fingerprint
	cfg.Tokens = func(value string) (api.Token, bool) {
		return api.Token{Name: "viewer", Role: api.ReadRole}, value == named
	}
	right, _ := secure(t, 'a', cfg)
	cfg.Token = "another"
	wrong, _ := secure(t, 'b', cfg)
	for _, token := range []string{"secret", named} {
		_, err := dial(t, token, right).Jobs(t.Context())
		equal(t, "error from the right server", err, nil)
		_, err = dial(t, token, wrong).Jobs(t.Context())
		if !errors.Is(err, rest.ErrWithheld) {
			t.Errorf("a server of another cluster: %v, want ErrWithheld", err)
		}
	}
	_, err := dial(t, "secret", right).Exec(t.Context(), "web.0",
		api.Exec{Command: []string{"true"}}, api.ExecClient{Stdout: io.Discard, Stderr: io.Discard})
	equal(t, "a command over a WebSocket with TLS", err, nil)
}

func TestUntrustedServerDoesNotHideAnUnknownOutcome(t *testing.T) {
	hangsUp := answering(t, "")
	untrusted, _ := secure(t, 'b', rest.Config{Service: newFake(), View: testView, Log: silent(), Token: "another"})

	_, err := dial(t, "secret", hangsUp, untrusted).Stop(t.Context(), "web", api.WriteOptions{})
	if !errors.Is(err, rest.ErrOutcomeUnknown) || !errors.Is(err, rest.ErrWithheld) {
		t.Errorf("got %v, want both ErrOutcomeUnknown and ErrWithheld", err)
	}
}

func TestAddressWithoutASchemeUsesHTTPSUnlessItIsLocal(t *testing.T) {
	for given, want := range map[string]string{
		"10.0.0.5:7070":           "https://10.0.0.5:7070",
		"10.0.0.5:7070/":          "https://10.0.0.5:7070/",
		"first:7070":              "https://first:7070",
		"localhost.example:7070":  "https://localhost.example:7070",
		"[2001:db8::5]:7070":      "https://[2001:db8::5]:7070",
		"http://10.0.0.5:7070":    "http://10.0.0.5:7070",
		"localhost:7070":          "localhost:7070",
		"127.0.0.2:7070":          "127.0.0.2:7070",
		"[::1]:7070":              "[::1]:7070",
		"[::ffff:127.0.0.1]:7070": "[::ffff:127.0.0.1]:7070",
		"0.0.0.0:7070":            "0.0.0.0:7070",
		"unix:///run/orch.sock":   "unix:///run/orch.sock",
	} {
		equal(t, given, dial(t, "secret", given).Address(), want)
	}
}

func TestServerWithoutTLSGetsNoToken(t *testing.T) {
	plain := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("got a request for %s, want none", r.URL)
	}))
	defer plain.Close()

	_, err := dial(t, "secret", "https://"+plain.Listener.Addr().String()).Jobs(t.Context())
	var refusal *api.Error
	if !errors.Is(err, rest.ErrWithheld) || !errors.As(err, &refusal) || !strings.Contains(refusal.Hint, plain.URL) {
		t.Errorf("got %v, want ErrWithheld with a hint that names %s", err, plain.URL)
	}
}
