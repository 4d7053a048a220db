package network_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// domainNode starts a node with one domain and those settings, and returns a function that runs a command line against it.
func domainNode(t *testing.T, d api.DomainStatus, s *api.DomainSettings) func(line string) clitest.Result {
	t.Helper()
	mux := http.NewServeMux()
	answer := func(w http.ResponseWriter, v any) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Orch-Node", "n1;id=8Qm3vT4k")
		if err := json.NewEncoder(w).Encode(v); err != nil {
			t.Error(err)
		}
	}
	mux.HandleFunc("GET /v1/domains", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, []api.DomainStatus{d})
	})
	mux.HandleFunc("POST /v1/domains/"+d.Name+"/renew", func(w http.ResponseWriter, _ *http.Request) { answer(w, d) })
	mux.HandleFunc("/v1/domain-settings", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			*s = api.DomainSettings{}
			if err := json.NewDecoder(r.Body).Decode(s); err != nil {
				t.Error(err)
			}
		}
		answer(w, s)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return func(line string) clitest.Result {
		return clitest.Call(nil, clitest.Setup{Args: strings.Fields(line), Env: map[string]string{"ORCH_API": server.URL}})
	}
}

func TestDomainListAndRenew(t *testing.T) {
	shop := api.DomainStatus{
		Name: "shop.example.org", State: api.DomainReady, Source: api.SourceAuthority, ExpiresAt: new(clitest.Base.Add(72 * time.Hour)),
		Routes: []api.DomainRoute{{Job: "web"}, {Job: "api", Domain: api.Domain{Path: "/api", Port: 8080}}},
	}
	run := domainNode(t, shop, nil)
	if got, want := run("domain ls").Out, "web, /api=api:8080"; !strings.Contains(got, want) || !strings.Contains(got, "in 3d") {
		t.Errorf("got\n%swant %q, which expires in 3d", got, want)
	}
	run("domain renew shop.example.org").Want(t, exit.Done, "serving https://shop.example.org")

	shop.State, shop.Order, shop.Reason = api.DomainUncertified, api.OrderFailed, "the DNS has no address"
	domainNode(t, shop, nil)("domain renew shop.example.org").Want(t, exit.Failed, "no valid certificate: the DNS has no address")
}

func TestDomainConfigChangesOnlyWhatItNames(t *testing.T) {
	s := api.DomainSettings{Authority: "https://ca.test/dir", AuthorityRoot: "root"}
	run := domainNode(t, api.DomainStatus{Name: "any"}, &s)
	run("domain config --trusted-proxy 192.0.2.0/24").Want(t, exit.Done)
	if s.Authority != "https://ca.test/dir" || s.AuthorityRoot != "root" || len(s.TrustedProxies) != 1 {
		t.Errorf("got %+v, want the same authority and one proxy", s)
	}
	run("domain config --authority letsencrypt").Want(t, exit.Done)
	if s.Authority != "" || s.AuthorityRoot != "" || len(s.TrustedProxies) != 1 {
		t.Errorf("got %+v, want the default authority without the root of the other, and one proxy", s)
	}
}
