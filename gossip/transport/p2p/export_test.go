package p2p

import (
	"net/netip"

	"github.com/libp2p/go-libp2p/core/network"
	"golang.org/x/sync/semaphore"
)

// Spans returns a function that returns the memory of a new stream. All windows together may grow by
// growth bytes.
func Spans(growth int64) func() (network.ResourceScopeSpan, error) {
	return growthScope{&network.NullScope{}, semaphore.NewWeighted(growth)}.BeginSpan
}

// NewFilterWithRoutes is like NewFilter on a machine that sends to each address from the one that sourceFor returns.
func NewFilterWithRoutes(advertised netip.Addr, sourceFor func(netip.Addr) netip.Addr) *Filter {
	f := NewFilter(advertised)
	f.sourceFor = sourceFor
	return f
}
