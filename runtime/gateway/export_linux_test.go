package gateway

import (
	"context"
	"net/netip"
	"time"
)

// Pace says when the program acts by itself.
type Pace struct {
	TakeOver, Absence time.Duration
	DNS               netip.AddrPort // the server for queries that come while there is no agent
	Queries           uint16         // the port to which they come
}

// ServeHere is Serve for addresses that this machine has.
func ServeHere(ctx context.Context, path string, addresses netip.Prefix, p Pace) error {
	return serve(ctx, path, &server{addresses: addresses, claimTime: p.TakeOver, absence: p.Absence, dns: p.DNS, dnsPort: p.Queries})
}
