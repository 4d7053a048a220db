package peertest

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"syscall"

	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// keepInside keeps an agent that runs the mesh and orders certificates away from the real network.
func (n *Node) keepInside(cfg *peer.Config) {
	cfg.NoDomains = true
	cfg.NoRealPorts = true
	cfg.PublishOn = netip.MustParseAddr("127.0.0.1")
	cfg.Authority = OutsideService(http.NotFound)
	cfg.LookupIP = func(context.Context, string, string) ([]netip.Addr, error) {
		return nil, &net.DNSError{IsNotFound: true}
	}

	// A goroutine that accepts on a real socket stops virtual time, so the test would hang. The mesh retries, but one report is enough.
	var report sync.Once
	cfg.Listen = func(_, address string) (net.Listener, error) {
		report.Do(func() {
			n.Cluster.T.Errorf("%s cannot listen on %s: a real socket would stop virtual time. "+
				"Remove the job's --ingress or --needs, or run the test without Options.Tunnels and Options.Volumes", n.Name, address)
		})
		return nil, errors.New("tests in virtual time have no real sockets")
	}
}

// roomAt measures a disk that the test has mounted, and reports any other as empty. A node erases deleted volumes when its disk runs low,
// so a test would otherwise depend on what other programs write to this computer.
func (c *Cluster) roomAt(path string) (disk.Room, error) {
	var own, shared syscall.Stat_t
	if err := errors.Join(syscall.Stat(path, &own), syscall.Stat(c.Dir, &shared)); err != nil {
		return disk.Room{}, err
	}
	if own.Dev != shared.Dev && strings.HasPrefix(path, c.Dir) {
		return disk.RoomAt(path)
	}

	const size = 100 << 30
	return disk.Room{Free: size, Size: size}, nil
}

// An OutsideService answers requests in place of the network.
type OutsideService http.HandlerFunc

// RoundTrip implements [http.RoundTripper].
func (serve OutsideService) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	serve(w, r)
	return w.Result(), r.Context().Err()
}
