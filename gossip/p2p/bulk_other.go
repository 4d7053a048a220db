//go:build !linux

package p2p

import (
	"syscall"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/transport"
)

type sockets struct{ transport.Upgrader }

func newSockets(u transport.Upgrader) *sockets { return &sockets{u} }

func (s *sockets) makeBulk(network.Conn) {}

// SetBulkPriority does nothing: only Linux has priorities of sockets.
func SetBulkPriority(syscall.Conn) {}
