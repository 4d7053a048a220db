package gateway

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
)

// This file has both halves of limiting whose DNS queries the program forwards in place of an agent.

// A taskSet has one bit for each of the 2048 consecutive addresses that containers can have. Unlike a list, it fits into one message.
type taskSet [256]byte

// bit returns the byte and the mask that stand for an address.
func (s *taskSet) bit(a netip.Addr) (*byte, byte) {
	b := a.As16()
	n := int(binary.BigEndian.Uint16(b[14:]))
	return &s[n/8%len(s)], 1 << (n % 8)
}

// LimitForwarding implements [runtime.Gateway]. It fails with ErrOther if the program does not know the request.
func (g *client) LimitForwarding(limited bool, to []netip.Addr) error {
	whom := "all"
	if limited {
		var tasks taskSet
		for _, a := range to {
			b, mask := tasks.bit(a)
			*b |= mask
		}
		whom = base64.StdEncoding.EncodeToString(tasks[:])
	}
	_, err := g.request("forward " + whom)
	if err != nil && !errors.Is(err, errEnded) {
		return fmt.Errorf("%w: %w", ErrOther, err)
	}
	return err
}

// limitForwarding executes the request "forward".
func (s *server) limitForwarding(whom string) error {
	if whom == "all" {
		s.forwarded.Store(nil)
		return nil
	}
	b, err := base64.StdEncoding.DecodeString(whom)
	if err != nil || len(b) != len(taskSet{}) {
		return fmt.Errorf("invalid set of tasks %.80q", whom)
	}
	s.forwarded.Store((*taskSet)(b))
	return nil
}

// forwardsFor reports whether the queries from a UDP address may be forwarded.
func (s *server) forwardsFor(from net.Addr) bool {
	tasks := s.forwarded.Load()
	if tasks == nil {
		return true
	}
	b, mask := tasks.bit(from.(*net.UDPAddr).AddrPort().Addr())
	return *b&mask != 0
}
