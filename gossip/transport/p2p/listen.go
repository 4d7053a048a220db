package p2p

import (
	"errors"
	"strconv"
	"syscall"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
)

// maxPortTries is how many ports are tried if any will do. One that is free for IPv4 may be taken
// for IPv6.
const maxPortTries = 10

func listenOn(n network.Network, addr string) error {
	listen, err := ma.NewMultiaddr(addr)
	if err != nil {
		return err
	}
	return n.Listen(listen)
}

// listenOnAll makes s listen on a TCP port at all addresses of this machine, both IPv4 and IPv6. If
// the machine has only one of the two, that is enough. Port 0 stands for any port that is free for
// both.
func listenOnAll(s *swarm.Swarm, port int) error {
	for tries := 1; ; tries++ {
		err := listenBoth(s, port)
		if err == nil || port != 0 || tries == maxPortTries {
			return err
		}
		s.ListenClose(s.ListenAddresses()...)
	}
}

// listenBoth makes one attempt. After an error, s may listen on some of the addresses.
func listenBoth(s *swarm.Swarm, port int) error {
	var failed error
	for _, addr := range []string{"/ip4/0.0.0.0/tcp/", "/ip6/::/tcp/"} {
		listen, err := ma.NewMultiaddr(addr + strconv.Itoa(port))
		if err == nil {
			err = s.AddListenAddr(listen)
		}
		if errors.Is(err, syscall.EADDRINUSE) {
			return err
		}
		failed = errors.Join(failed, err)
		if bound := s.ListenAddresses(); len(bound) > 0 && port == 0 {
			port, err = tcpPort(bound[0])
			if err != nil {
				return err
			}
		}
	}
	if len(s.ListenAddresses()) == 0 {
		return failed
	}
	return nil
}

func tcpPort(addr ma.Multiaddr) (int, error) {
	s, err := addr.ValueForProtocol(ma.P_TCP)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(s)
}
