package peertest

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"

	"github.com/exitae337/orchestergo/peer"
)

// keepInside keeps an agent that runs the mesh and orders certificates away from the real network.
func keepInside(cfg *peer.Config) {
	cfg.NoDomains = true
	cfg.NoRealPorts = true
	cfg.PublishOn = netip.MustParseAddr("127.0.0.1")
	cfg.Authority = OutsideService(http.NotFound)
	cfg.LookupIP = func(context.Context, string, string) ([]netip.Addr, error) {
		return nil, &net.DNSError{IsNotFound: true}
	}
}

// An OutsideService answers requests in place of the network.
type OutsideService http.HandlerFunc

// RoundTrip implements [http.RoundTripper].
func (serve OutsideService) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	serve(w, r)
	return w.Result(), r.Context().Err()
}
