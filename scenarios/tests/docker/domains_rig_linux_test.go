package docker_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage/loadgen"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// outsideAddress is that of the machine with the authority, the DNS server and the clients.
const outsideAddress = "203.0.113.99"

// An internet is three machines that form a cluster, and one outside with a certificate authority, a DNS server and clients.
type internet struct {
	t        *testing.T
	machines []*rig.Machine
	outside  *rig.Machine
	dir      string // with the files of the authority
	roots    *x509.CertPool
}

// newInternet returns an internet whose authority issues certificates with that lifetime.
func newInternet(ctx context.Context, t *testing.T, lifetime time.Duration) *internet {
	t.Helper()
	return newInternetWith(ctx, t, lifetime, "orch")
}

// newInternetWith is like newInternet, but starts the agents with that command in place of orch.
func newInternetWith(ctx context.Context, t *testing.T, lifetime time.Duration, orch string) *internet {
	t.Helper()
	pebble, err := rig.PebbleBinary()
	must(t, err)
	network := rig.NewNetwork(t)
	n := &internet{t: t, outside: network.Machine("outside", outsideAddress+"/24"), dir: t.TempDir(), roots: x509.NewCertPool()}
	n.outside.Stop() // it needs no engine
	n.outside.Begin(ctx, fmt.Sprint(pebble, " ", outsideAddress, " ", n.dir, " ", lifetime))
	for i, name := range []string{"a", "b", "c"} {
		m := network.Machine(name, fmt.Sprintf("203.0.113.%d/24", i+1))
		rig.HaveImage(t, m.Host(), "tiny:1")
		useDNSServer(m, outsideAddress)
		n.machines = append(n.machines, m)
		if i == 0 {
			m.Agent(ctx, orch+" start")
		} else {
			m.Agent(ctx, orch+" join 203.0.113.1 --token-file -", n.machines[0].Types(ctx, "orch token").Stdout)
		}
	}
	n.outside.Shows(ctx, "cat "+n.dir+"/server.pem", "END CERTIFICATE")
	n.roots.AppendCertsFromPEM([]byte(testkit.Read(t, filepath.Join(n.dir, "root.pem"))))
	n.useAuthority()
	return n
}

// useAuthority has the cluster order from the authority outside.
func (n *internet) useAuthority() {
	n.machines[0].Must("orch domain config --authority https://" + outsideAddress + "/dir --authority-root " + n.dir + "/server.pem")
}

// address returns that of the machine m.
func (n *internet) address(m *rig.Machine) string { return fmt.Sprint("203.0.113.", m.Name[0]-'a'+1) }

// resolve has the DNS server give a name the addresses of these machines, and no other name any.
func (n *internet) resolve(name string, to ...*rig.Machine) {
	var hosts strings.Builder
	for _, m := range to {
		fmt.Fprintln(&hosts, n.address(m), name)
	}
	testkit.Write(n.t, filepath.Join(n.dir, "hosts.new"), hosts.String())
	must(n.t, os.Rename(filepath.Join(n.dir, "hosts.new"), filepath.Join(n.dir, "hosts")))
}

// count returns how many orders or revocations the authority has taken.
func (n *internet) count(what string) int {
	log, _ := os.ReadFile(filepath.Join(n.dir, "log")) // it comes with the first
	return strings.Count(string(log), what+"\n")
}

// dial connects from outside to a port of m.
func (n *internet) dial(ctx context.Context, m *rig.Machine, port string) (net.Conn, error) {
	return dial(n.outside, ctx, net.JoinHostPort(n.address(m), port))
}

// dial connects from m to an IP address and port.
func dial(m *rig.Machine, ctx context.Context, address string) (c net.Conn, err error) {
	err = inNetwork(m, func() (err error) {
		c, err = new(net.Dialer).DialContext(ctx, "tcp", address)
		return err
	})
	return c, err
}

// inNetwork calls do in the network namespace of m. The sockets that do opens stay there.
func inNetwork(m *rig.Machine, do func() error) error {
	return rig.InNamespace("/proc/"+m.PID()+"/ns/net", do)
}

// client returns a client that finds all names at m, follows no redirect, and opens a connection for each request unless reuse is set.
func (n *internet) client(m *rig.Machine, reuse bool) *http.Client {
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: n.roots, MinVersion: tls.VersionTLS12}, ForceAttemptHTTP2: true, DisableKeepAlives: !reuse,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(address)
			return n.dial(ctx, m, port)
		},
	}
	n.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: rig.EngineTime,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// browse returns the answer to a GET, and the serial number of the certificate, if any. Any other status than 200 is an error.
func browse(ctx context.Context, c *http.Client, url string) (body, serial string, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", "", err
	}
	resp, err := c.Do(r)
	if err != nil {
		return "", "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.TLS != nil {
		serial = resp.TLS.PeerCertificates[0].SerialNumber.String()
	}
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s%s", resp.Status, text, resp.Header.Get("Location"))
	}
	return string(text), serial, err
}

// awaitCertificate waits until the machines serve url with one valid certificate that is not old, and returns its serial number.
func (n *internet) awaitCertificate(ctx context.Context, url, old string, machines ...*rig.Machine) (serial string) {
	n.t.Helper()
	rig.Eventually(ctx, n.t, "all have a new certificate for "+url, 2*rig.EngineTime, func(ctx context.Context) error {
		for i, m := range machines {
			_, got, err := browse(ctx, n.client(m, false), url)
			if err != nil || got == old || i > 0 && got != serial {
				return fmt.Errorf("%s has %q, and another machine %q: %w", m.Name, got, serial, err)
			}
			serial = got
		}
		return nil
	})
	return serial
}

// under calls do while clients send requests for url to the machines in turn, and returns how these have ended.
func (n *internet) under(ctx context.Context, perSecond int, reuse bool, url string, to []*rig.Machine, do func()) (r loadgen.Result) {
	var clients []*http.Client
	for _, m := range to {
		clients = append(clients, n.client(m, reuse))
	}
	sending, stop := context.WithCancel(ctx)
	var requests sync.WaitGroup
	requests.Go(func() {
		r = loadgen.Run(sending, perSecond, func(number int) error {
			at := number % len(to)
			if _, _, err := browse(ctx, clients[at], url); err != nil {
				return fmt.Errorf("at %s: %w", to[at].Name, err)
			}
			return nil
		})
	})
	func() {
		defer requests.Wait() // also if do ends the test
		defer stop()
		do()
	}()
	n.t.Log(r)
	return r
}

// noneFails is under, and fails the test if a request does.
func (n *internet) noneFails(ctx context.Context, when string, perSecond int, url string, to []*rig.Machine, do func()) {
	n.t.Helper()
	if got := n.under(ctx, perSecond, perSecond > 50, url, to, do); len(got.Failed) > 0 {
		n.t.Errorf("%s, no request should fail, but %v", when, got)
	}
}

// restart stops the agent of m, and starts another.
func (n *internet) restart(ctx context.Context, m *rig.Machine) {
	m.Must("kill -TERM $(cat /run/agent)")
	ends(m, rig.EngineTime)
	m.Agent(ctx, "orch start")
}
