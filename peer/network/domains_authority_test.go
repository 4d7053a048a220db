package network_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/peertest"
)

const shopDomain = "shop.example.org"

// A fakeAuthority answers ACME in memory, for any host. It checks neither signatures nor names.
type fakeAuthority struct {
	t *testing.T

	mu     sync.Mutex     // guards what follows
	chain  []byte         // the last certificate
	counts map[string]int // of requests, by the first element of the path
}

// addAuthority restarts the agents with a way to a new authority, and without one to the DNS, and runs a job with a domain. Trouble, if
// not nil, may answer a request in place of the authority, and reports whether it has.
func addAuthority(c *peertest.Cluster, trouble func(*peertest.Node, http.ResponseWriter, *http.Request) bool) *fakeAuthority {
	a := &fakeAuthority{t: c.T, counts: map[string]int{}}
	c.Reconfigure(func(n *peertest.Node, cfg *peer.Config) {
		cfg.LookupIP = func(context.Context, string, string) ([]netip.Addr, error) {
			return nil, &net.DNSError{IsNotFound: true}
		}
		cfg.Authority = peertest.OutsideService(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Replay-Nonce", rand.Text())
			if trouble == nil || !trouble(n, w, r) {
				a.serve(w, r)
			}
		})
	})
	job := peertest.Container("shop", "shop", 1)
	job.Domains = []api.Domain{{Name: shopDomain}}
	c.Submit(c.Nodes[0], job)
	time.Sleep(time.Second)
	return a
}

func (a *fakeAuthority) serve(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	what := strings.Split(r.URL.Path, "/")[1]
	a.counts[what]++
	const base = "https://ca.example"
	w.Header().Set("Location", base+r.URL.Path)
	switch what {
	case "directory":
		fmt.Fprintf(w, `{"newNonce":"%s/nonce","newAccount":"%[1]s/account","newOrder":"%[1]s/order","renewalInfo":"%[1]s/advice"}`, base)
	case "account":
		fmt.Fprint(w, `{"status":"valid"}`)
	case "order":
		fmt.Fprintf(w, `{"status":"ready","finalize":"%s/finalize"}`, base)
	case "finalize":
		if err := a.issue(r); err != nil {
			a.t.Error(err)
		}
		fmt.Fprintf(w, `{"status":"valid","certificate":"%s/chain"}`, base)
	case "chain":
		w.Header().Set("Content-Type", "application/pem-certificate-chain")
		_, _ = w.Write(a.chain)
	case "advice": // a window in the past, as after a revocation
		fmt.Fprint(w, `{"suggestedWindow":{"start":"1999-01-01T00:00:00Z","end":"1999-01-02T00:00:00Z"}}`)
	}
}

// issue signs the certificate that r asks for.
func (a *fakeAuthority) issue(r *http.Request) error {
	var body struct{ Payload, CSR string }
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return err
	}
	if err := json.NewDecoder(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(body.Payload))).Decode(&body); err != nil {
		return err
	}
	der, err := base64.RawURLEncoding.DecodeString(body.CSR)
	if err != nil {
		return err
	}
	request, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return err
	}
	leaf := &x509.Certificate{
		DNSNames: request.DNSNames, NotBefore: time.Now(), NotAfter: time.Now().AddDate(0, 3, 0), AuthorityKeyId: []byte{1},
	}
	der, err = x509.CreateCertificate(rand.Reader, leaf, leaf, request.PublicKey, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	a.chain = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return err
}

func (a *fakeAuthority) count(what string) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.counts[what]
}

// shopIs fails the test unless the domain is in that state after d.
func shopIs(c *peertest.Cluster, d time.Duration, want api.DomainState) api.DomainStatus {
	c.T.Helper()
	time.Sleep(d)
	all, err := c.Nodes[0].Agent.Domains(c.T.Context())
	if err != nil || len(all) != 1 || all[0].State != want {
		c.T.Fatalf("after %s got %+v and %v, want one domain that is %s", d, all, err, want)
	}
	return all[0]
}

func TestClusterGoesToStagingAndBack(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker", Tunnels: true}, func(t *testing.T, c *peertest.Cluster) {
		addAuthority(c, nil)
		shopIs(c, 10*time.Second, api.DomainReady)
		agent := c.Nodes[1].Agent
		staging := api.DomainSettings{Authority: "https://acme-staging-v02.api.letsencrypt.org/directory"}
		c.Refused(api.Invalid, shopDomain, "no browser trusts")(agent.SetDomainSettings(t.Context(), staging))
		shopIs(c, 10*time.Second, api.DomainReady)

		staging.Force = true
		if stored, err := agent.SetDomainSettings(t.Context(), staging); err != nil || stored.Force {
			t.Fatalf("got %+v and %v, want settings without Force", stored, err)
		}
		if got := shopIs(c, 10*time.Second, api.DomainStaging).Authority; got != staging.Authority {
			t.Errorf("the certificate is from %s, want %s", got, staging.Authority)
		}
		alerts, err := agent.Alerts(t.Context())
		testkit.Must(t, err)
		if got := fmt.Sprint(alerts); !strings.Contains(got, "certificate_staging/"+shopDomain) {
			t.Errorf("the alerts are %s, want one about staging", got)
		}
		c.Did(agent.SetDomainSettings(t.Context(), api.DomainSettings{}))
		shopIs(c, 10*time.Second, api.DomainReady)
	})
}

func TestClusterOrdersSoonAfterAnOutage(t *testing.T) {
	for name, tt := range map[string]struct {
		retryAfter     string // "" is no answer at all
		outage, within time.Duration
	}{
		"short pause": {"5", 5 * time.Second, 15 * time.Second},
		"long pause":  {"120", 2 * time.Minute, 140 * time.Second},
		"stall":       {"", 80 * time.Second, 3 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker", Tunnels: true}, func(t *testing.T, c *peertest.Cluster) {
				began := sync.OnceValue(time.Now)
				addAuthority(c, func(_ *peertest.Node, w http.ResponseWriter, r *http.Request) bool {
					switch {
					case r.URL.Path != "/order" || time.Since(began()) >= tt.outage-time.Millisecond:
						return false
					case tt.retryAfter == "":
						<-r.Context().Done()
					case time.Since(began()) > 0:
						t.Errorf("the order is repeated after %s, want %s", time.Since(began()), tt.outage)
					}
					w.Header().Set("Retry-After", tt.retryAfter)
					w.WriteHeader(http.StatusServiceUnavailable)
					return true
				})
				shopIs(c, tt.within, api.DomainReady)
			})
		})
	}
}

func TestClusterLearnsOfARevocationThroughAnotherNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker", Tunnels: true}, func(t *testing.T, c *peertest.Cluster) {
		first := c.ByID(world.Ranks(record.CertificatePrefix+shopDomain, api.FormatFour, c.Nodes[0].Agent.State().View().Nodes)[0])
		a := addAuthority(c, func(from *peertest.Node, w http.ResponseWriter, r *http.Request) bool {
			blocked := from == first && strings.HasPrefix(r.URL.Path, "/advice")
			if blocked {
				w.WriteHeader(http.StatusBadGateway)
			}
			return blocked
		})
		next := time.Until(*shopIs(c, 2*time.Minute, api.DomainReady).OrderAt)
		if asked := a.count("advice"); asked != 1 || next > 24*time.Hour {
			t.Errorf("%d other nodes have asked, and the next order is in %s; want 1, and within a day", asked, next)
		}
	})
}
