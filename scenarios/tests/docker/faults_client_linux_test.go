package docker_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/docker/tinyimage/loadgen"
	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

const (
	siteDomain  = "site.lan"
	siteRate    = 20 // requests a second
	siteTimeout = 5 * time.Second

	// The site has recovered when it has responded for steadyTime without a gap of outageGap.
	steadyTime = 5 * time.Second
	outageGap  = time.Second
)

// A siteClient sends requests from outside the cluster, and times the gaps between good responses.
type siteClient struct {
	http              *http.Client
	entry, port, path string

	mu          sync.Mutex // guards the fields below
	lastGood    time.Time
	steadySince time.Time
	longestGap  time.Duration
}

// newSiteClient returns a client in a network namespace, which enters the cluster at an IP address.
func newSiteClient(b *testing.B, f siteFault, namespace, entry string) *siteClient {
	transport := &http.Transport{DisableKeepAlives: !f.pooled}
	transport.DialContext = func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = rig.InNamespace(namespace, func() (err error) {
			conn, err = (&net.Dialer{Timeout: siteTimeout}).DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}
	b.Cleanup(transport.CloseIdleConnections)

	c := &siteClient{http: &http.Client{Transport: transport, Timeout: siteTimeout}, entry: entry, port: "8080", path: "/"}
	if f.pooled {
		transport.MaxConnsPerHost = 1
		c.http.Timeout = 0
	}
	if f.domain {
		c.port = "80"
	}
	if f.siblings {
		c.path = "/?wait=300ms"
	}
	return c
}

// get requests a path of the site at an IP address, and fails unless the status is 200.
func (c *siteClient) get(ctx context.Context, addr, path string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(addr, c.port)+path, nil)
	if err != nil {
		return err
	}
	req.Host = siteDomain

	resp, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("got status %d, want 200", resp.StatusCode)
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

func (c *siteClient) awaitSite(b *testing.B, addr string) {
	b.Helper()
	rig.Eventually(b.Context(), b, addr+" serves the site", rig.EngineTime, func(ctx context.Context) error {
		return c.get(ctx, addr, c.path)
	})
}

// start checks that the site responds, and then sends requests until stop is called.
func (c *siteClient) start(b *testing.B) (stop func() loadgen.Result) {
	must(b, c.get(b.Context(), c.entry, c.path))
	c.lastGood = time.Now()
	fmt.Fprintln(b.Output(), "the client starts at", c.lastGood.Format(time.StampMilli))

	sending, stopSending := context.WithCancel(b.Context())
	waiting, stopWaiting := context.WithCancel(b.Context())
	result := make(chan loadgen.Result, 1)
	go func() {
		result <- loadgen.Run(sending, siteRate, func(int) error {
			err := c.get(waiting, c.entry, c.path)
			if err == nil {
				c.noteGood()
			}
			return err
		})
	}()

	return func() loadgen.Result {
		stopSending()
		time.AfterFunc(siteTimeout, stopWaiting) // requests on a pooled connection have no timeout
		load := <-result
		fmt.Fprintln(b.Output(), load)
		return load
	}
}

func (c *siteClient) noteGood() {
	c.mu.Lock()
	defer c.mu.Unlock()

	gap := time.Since(c.lastGood)
	c.lastGood = time.Now()
	c.longestGap = max(c.longestGap, gap)
	if gap >= outageGap {
		c.steadySince = c.lastGood
	}
}

// awaitRecovery waits until the site responds steadily after a fault, and returns its longest
// outage. It gives up if that does not begin within faultLimit.
func (c *siteClient) awaitRecovery(ctx context.Context, injected time.Time) (outage time.Duration, recovered bool) {
	for timing.Sleep(ctx, rig.SwarmPoll) {
		c.mu.Lock()
		outage = c.longestGap
		steadyFor := min(c.lastGood.Sub(c.steadySince), c.lastGood.Sub(injected))
		recovered = steadyFor >= steadyTime && time.Since(c.lastGood) < outageGap
		c.mu.Unlock()

		if recovered || time.Since(injected) > faultLimit+steadyTime {
			break
		}
	}
	return outage, recovered
}
