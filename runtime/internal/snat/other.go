//go:build !linux

package snat

import (
	"context"
	"errors"
	"net"
	"net/netip"
)

// Dial fails on this system.
func (*Dialer) Dial(context.Context, netip.AddrPort, netip.AddrPort) (net.Conn, error) {
	return nil, errors.New("preserving the client's address requires Linux")
}
